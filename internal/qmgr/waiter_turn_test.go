package qmgr

import (
	"slices"
	"testing"
)

func TestAWaiterThatKeepsItsTurnGoesBeforeThoseServedLater(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	plain := r.c.handles[r.openQ(r.c, "Q", inOut)]
	q, keeps := plain.queue, &Conn{opt: ConnectOptions{Caller: keepsWaitTurn}}
	a, b := &handle{conn: keeps}, &handle{conn: keeps}
	// serve makes the handles wait in that order, and returns the one that is given a message.
	serve := func(handles ...*handle) *handle {
		var list []*waiter
		q.under(func() {
			for _, h := range handles {
				list = append(list, &waiter{h: h, ch: make(chan waitResult, 1), buffer: 10})
				q.wait.add(list[len(list)-1])
			}
		})
		r.put(r.c, plain.num, "m", 0, persistent)
		q.under(func() { q.wait.endAll(waitResult{}) })
		return handles[slices.IndexFunc(list, func(w *waiter) bool { return (<-w.ch).slot != 0 })]
	}
	got := []*handle{serve(a, b), serve(a, b), serve(b, a), serve(a, b, plain), serve(plain, a, b)}
	if want := []*handle{a, b, a, b, plain}; !slices.Equal(got, want) {
		t.Errorf("served %v, want %v", got, want)
	}
}
