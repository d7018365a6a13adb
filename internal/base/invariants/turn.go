package invariants

import "sync/atomic"

// Turn is a lock that may be held while its holder waits for a disk or a peer. The zero value is unlocked.
//
// Its callers wait on a channel, because under testing/synctest time stands still while a goroutine waits for a sync.Mutex.
type Turn struct {
	callers atomic.Int32 // the holder and those that wait
	next    atomic.Pointer[chan struct{}]
}

// Lock waits for the turn. The caller must hold no mutex.
func (t *Turn) Lock() {
	blocking(nil, "a turn")
	if t.callers.Add(1) > 1 {
		<-t.handoff()
	}
}

// TryLock takes the turn if it is free.
func (t *Turn) TryLock() bool { return t.callers.CompareAndSwap(0, 1) }

// Unlock passes the turn to a waiting caller, if there is one.
func (t *Turn) Unlock() {
	switch waiting := t.callers.Add(-1); {
	case waiting > 0:
		t.handoff() <- struct{}{}
	case waiting < 0:
		panic("unlock of an unlocked Turn")
	}
}

// handoff returns the channel on which callers wait. Most turns never need one.
func (t *Turn) handoff() chan struct{} {
	if t.next.Load() == nil {
		t.next.CompareAndSwap(nil, new(make(chan struct{}, 1)))
	}
	return *t.next.Load()
}
