package commit

// Busy reports whether a goroutine is leading.
func (q *Queue[T]) Busy() bool { return len(q.leader) > 0 }

func (q *Queue[T]) wakeGoroutine() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// run is the queue's goroutine. It writes the requests that no caller is waiting for.
func (q *Queue[T]) run() {
	defer close(q.ended)
	for {
		q.leader <- struct{}{}
		n, more := q.writeNext()
		<-q.leader
		if !more {
			return
		}
		if n == 0 {
			q.handOver()
			<-q.wake
		}
	}
}

// waitOrLead returns when r is complete. It writes batches meanwhile unless another goroutine does.
func (q *Queue[T]) waitOrLead(r *Request) {
	q.waiters.Add(1)
	leads := false
	select {
	case <-r.done:
	case q.leader <- struct{}{}:
		leads = true
	}
	if leads && q.beginDelay(r) {
		<-q.leader
		<-r.done // the next leader writes it, or endDelay wakes the queue's goroutine
		leads = false
	}
	q.waiters.Add(-1)
	if leads {
		q.writeUntil(r)
		<-q.leader
	}
	q.handOver()
}

// handOver wakes the queue's goroutine if requests remain that neither a waiting caller nor the delay's timer will attend to.
func (q *Queue[T]) handOver() {
	q.mu.Lock()
	unattended := len(q.entries) > 0 && q.waiters.Load() == 0 && q.entries[0].backoff == nil
	q.mu.Unlock()
	if unattended {
		q.wakeGoroutine()
	}
}

// writeUntil leads until r is complete. A panic ends the process even if the caller would recover, because the log's state is unknown.
func (q *Queue[T]) writeUntil(r *Request) {
	defer func() {
		if p := recover(); p != nil {
			go panic(p)
			select {}
		}
	}()
	for !r.isComplete() {
		q.writeNext()
	}
}

// writeNext completes the next batch and returns its length. The caller is the leader. more is as in take.
func (q *Queue[T]) writeNext() (n int, more bool) {
	b, more := q.take()
	switch {
	case b.between != nil:
		if b.dropErr == nil {
			b.between.run()
		}
		b.between.Complete(b.dropErr)
	case b.dropErr != nil:
		for _, work := range b.work {
			q.cfg.Drop(work, b.dropErr)
		}
	case len(b.work) > 0:
		q.cfg.Write(b.work)
	}
	return b.len(), more
}
