package qmgr

import "slices"

// Crowds reports whether a mover's unit of work has grown large enough to harm others: it has more than MAXUMSGS puts,
// copies included, or the work since a mark has nearly filled a queue. Consumers cannot make room by getting uncommitted messages.
// batch is the number of messages that the mover has moved in the unit.
func (c *Conn) Crowds(since Mark, batch int) bool {
	if c.begin("crowds", "") != nil {
		return false
	}
	defer c.verb.Unlock()
	u := c.work
	if u == nil {
		return false
	}
	for _, p := range u.puts[min(since.puts, len(u.puts)):] {
		if p.q.nearlyFull(0, batch) {
			return true
		}
	}
	for _, f := range u.fired[min(since.fired, len(u.fired)):] { // the commit puts the trigger messages
		if o := c.m.Lookup(ClassQueue, f.initq); o != nil && o.Queue != nil && o.Queue.nearlyFull(len(u.fired), batch) {
			return true
		}
	}
	return len(u.puts) > c.m.limits().maxUMsgs
}

// CanDouble reports whether a unit of work has ample room to grow. Each queue that it puts to must be at most half full, and have
// room for spare more messages. It is for a mover that cannot take back a put to a full queue, so it is stricter than Crowds.
func (c *Conn) CanDouble(spare int) bool {
	if c.begin("can double", "") != nil {
		return false
	}
	defer c.verb.Unlock()
	u := c.work
	if u == nil {
		return true
	}
	if len(u.fired) > 0 || 2*len(u.puts) > c.m.limits().maxUMsgs { // trigger messages would reach their queue all at once
		return false
	}
	return !slices.ContainsFunc(u.puts, func(p putRef) bool { return !p.q.canDouble(spare) })
}

// canDouble is false for a shared queue, which other members fill too.
func (q *Queue) canDouble(spare int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	cfg, depth := q.cfg.Load(), q.depthLocked()
	return q.shared == nil && cfg.maxDepth-depth >= max(depth, spare) && q.freeBytes(cfg) >= q.msgs.Bytes()
}

// nearlyFull reports whether the queue, with the coming messages, is over three quarters full and has no room for another batch.
func (q *Queue) nearlyFull(coming, batch int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	cfg := q.cfg.Load()
	average := q.msgs.Bytes() / int64(max(q.msgs.Len(), 1))
	return cfg.maxDepth-q.depthLocked()-coming < min(batch, cfg.maxDepth/4) ||
		q.freeBytes(cfg)-int64(coming)*average < min(int64(batch)*average, cfg.maxBytes/4)
}
