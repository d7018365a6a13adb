package main

// A key that is typed while Tab waits for names ends that wait, so that a slow link never blocks typing.

import (
	"context"
	"io"
	"sync/atomic"
	"time"
)

// typeAheadWait is how long such a key waits, which lets a quick reply complete the name first.
const typeAheadWait = 100 * time.Millisecond

// keyWatcher passes keys to readline, which reads the next one while it completes.
type keyWatcher struct {
	in     io.Reader
	tab    atomic.Pointer[context.Context] // of the last Tab
	cancel context.CancelFunc
}

func newKeyWatcher(in io.Reader) *keyWatcher {
	k := &keyWatcher{in: in, cancel: func() {}}
	k.tab.Store(new(context.Background()))
	return k
}

// Read leaves the wait alone after Enter, which would otherwise run the command with a name that is not complete.
func (k *keyWatcher) Read(b []byte) (int, error) {
	n, err := k.in.Read(b)
	if n == 0 {
		return n, err
	}
	if b[0] != '\r' && b[0] != '\n' {
		time.AfterFunc(typeAheadWait, k.cancel)
	}
	if b[n-1] == '\t' {
		tab, cancel := context.WithCancel(context.Background())
		k.tab.Store(&tab)
		k.cancel = cancel
	}
	return n, err
}

// lastTab returns a context that ends when a key has waited behind the last Tab.
func (k *keyWatcher) lastTab() context.Context { return *k.tab.Load() }
