package channel

import (
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// status is the current status of an agent.
type status struct {
	endpoint
	progress
	state    State
	started  time.Time
	failures int // in a row
	lastErr  error
	retryAt  time.Time // the latest time of the next attempt, while it is Retrying
	ignored  bool      // by the partner's cluster repository
	refused  bool      // see Change.Refused
	session  *session  // nil while not connected; readers use only what negotiation fixed, and the link's counters

	startedWith *objdef.Def // the definition of the latest connection or attempt; nil for a cluster sender
	calls       bool        // this end has made that
}

// progress counts what a session has transferred.
type progress struct {
	open                          batchMark
	messages, batches, bytes      int64
	lastMessage                   time.Time
	netTime, queueTime, batchSize indicator
}

// recovered resets the retry counts.
func (st *status) recovered() { st.failures, st.lastErr = 0, nil }

// indicator is a pair of moving averages, over a short and a long period.
type indicator struct {
	short, long float64
	samples     int
}

func (i *indicator) add(v int64) {
	i.samples++
	i.short += (float64(v) - i.short) / float64(min(i.samples, 8))
	i.long += (float64(v) - i.long) / float64(min(i.samples, 64))
}

func (i indicator) String() string {
	const largest = 999_999_999
	return fmt.Sprintf("%.0f%s%.0f", min(i.short, largest), attr.ListSep, min(i.long, largest))
}

func (s *session) countMessage(open batchMark, size int) {
	s.agent.update(func(st *status) { st.open, st.messages, st.bytes = open, st.messages+1, st.bytes+int64(size) })
}

// uncountMessages takes back the messages of a batch that will be sent again.
func (s *session) uncountMessages(n int) {
	s.agent.update(func(st *status) { st.open, st.messages = batchMark{}, st.messages-int64(n) })
}

func (s *session) countBatch(messages int) {
	if messages == 0 {
		return
	}
	s.agent.ch.totals.messages.Add(int64(messages))
	s.agent.ch.totals.batches.Add(1)
	now := s.e.clk.Now()
	s.agent.update(func(st *status) {
		st.open, st.batches, st.lastMessage = batchMark{}, st.batches+1, now
		st.batchSize.add(int64(messages))
	})
}

// instance is a current channel instance. agent is nil for a stopped channel.
type instance struct {
	status
	agent *agent
}

func (e *Engine) instances(ch *channel) (list []instance) {
	for _, a := range e.agentsOf(ch) {
		if st := a.snapshot(); st.state != Inactive {
			if a.stopping.Err() != nil {
				st.state = Stopping
			}
			list = append(list, instance{st, a})
		}
	}
	if len(list) == 0 && e.controlOf(ch).Stopped {
		list = append(list, instance{status: status{state: Stopped}})
	}
	return list
}

// Metrics describe one channel. The counters run from the start of the queue manager.
type Metrics struct {
	Name, Type                               string
	State                                    State // of an instance that is not running, if there is one
	Messages, Batches, DeadLetters, Failures int64
	LastError                                error // of that instance, until it recovers
}

// Metrics returns the metrics of each channel that has been used.
func (e *Engine) Metrics() (list []Metrics) {
	for _, ch := range e.all() {
		d := e.commandTarget(ch.name)
		if d == nil {
			continue
		}
		state, lastErr := e.worstState(ch)
		t := &ch.totals
		m := Metrics{ch.name, string(d.typ), state, t.messages.Load(), t.batches.Load(), t.deadLetters.Load(), t.failures.Load(), lastErr}
		list = append(list, m)
	}
	return list
}

// InDoubtWith implements diagnosis.Channels.
func (e *Engine) InDoubtWith(name string) (partner string, found bool) {
	ch := e.known(name)
	if ch == nil {
		return "", false
	}
	record, found := e.inDoubt(ch)
	return record.Partner, found
}

// worstState returns the state and last error of an instance that is not running, if there is one.
func (e *Engine) worstState(ch *channel) (state State, lastErr error) {
	state = Inactive
	for _, i := range e.instances(ch) {
		if state == Inactive || i.state != Running {
			state, lastErr = i.state, i.lastErr
		}
	}
	return state, lastErr
}

// known returns the state of a channel, or nil if it has none.
func (e *Engine) known(name string) (ch *channel) {
	e.locked(func() { ch = e.channels[name] })
	return ch
}

// ChannelStatus is worstState by name, for package diagnosis.
func (e *Engine) ChannelStatus(name string) (status string, lastError error) {
	ch := e.known(name)
	if ch == nil {
		return string(Inactive), nil
	}
	state, lastError := e.worstState(ch)
	return string(state), lastError
}

// NextRetry returns when a channel that is RETRYING makes its next attempt, or the zero time.
func (e *Engine) NextRetry(name string) time.Time {
	if ch := e.known(name); ch != nil {
		for _, i := range e.instances(ch) {
			if i.state == Retrying {
				return i.retryAt
			}
		}
	}
	return time.Time{}
}

// PartnerOf returns the queue manager that a sender is connected to, and its address. They are blank if it is not running.
func (e *Engine) PartnerOf(name string) (manager, connName string) {
	if ch := e.known(name); ch != nil {
		for _, i := range e.instances(ch) {
			if i.state == Running {
				return i.partner.QMgr, i.connName
			}
		}
	}
	return "", ""
}

// StalledSenders returns the channels of a transmission queue that are neither running nor inactive.
func (e *Engine) StalledSenders(queue string) (names []string) {
	for _, ch := range e.all() {
		if state, _ := e.worstState(ch); state == Running || state == Inactive {
			continue
		}
		if d := e.commandTarget(ch.name); d != nil && d.xmitQ == queue {
			names = append(names, ch.name)
		}
	}
	return names
}

// StateTowards reports whether a channel to a queue manager is running, and whether one is stopped or retrying. Those are its
// cluster-senders, and the channels of its transmission queue.
func (e *Engine) StateTowards(queue, manager string) (running, down bool) {
	for _, ch := range e.all() {
		d := e.commandTarget(ch.name)
		if d == nil || d.typ == typeClusterSender && d.partner != manager || d.typ != typeClusterSender && d.xmitQ != queue {
			continue
		}
		state, _ := e.worstState(ch)
		running, down = running || state == Running, down || state == Stopped || state == Retrying
	}
	return running, down
}

// PendingReset returns the value of RESETSEQ.
func (e *Engine) PendingReset(name string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if ch := e.channels[name]; ch != nil && ch.control.Reset != 0 {
		return decimal(ch.control.Reset)
	}
	return "NO"
}
