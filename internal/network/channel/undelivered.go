package channel

import "time"

// noteUndelivered records that the partner has confirmed a batch, but has not put all its messages on their queues.
func (s *sender) noteUndelivered() {
	s.agent.ch.totals.lastUndelivered.Store(new(s.e.clk.Now()))
	s.e.logf(s.endpoint, "AMQ9544W", "sent messages that the partner could not deliver. They are on its dead-letter queue, "+
		"unless its error log says that they were dropped")
}

// LastUndelivered returns, for each sender that has had such a batch, when its partner last dead-lettered or dropped a message.
func (e *Engine) LastUndelivered() map[string]time.Time {
	times := map[string]time.Time{}
	for _, ch := range e.all() {
		if last := ch.totals.lastUndelivered.Load(); last != nil {
			times[ch.name] = *last
		}
	}
	return times
}
