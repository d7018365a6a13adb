package qmgr

// checkQueue verifies what must hold of a queue's memory between any two operations.
func checkQueue(t fataler, q *Queue) {
	t.Helper()
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.msgs.Check(); err != nil {
		t.Fatalf("%s: %v", q.obj.Name, err)
	}
}
