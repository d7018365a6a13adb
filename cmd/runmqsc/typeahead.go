package main

// A key that is typed while Tab waits for names ends that wait, so that a slow link never blocks typing.

import (
	"context"
	"io"
	"sync"
	"time"
)

// typeAheadWait is how long such a key waits, which lets a quick reply complete the name first.
const typeAheadWait = 100 * time.Millisecond

// keyWatcher passes keys to readline, which reads the next one while it completes.
type keyWatcher struct {
	in io.Reader

	mu     sync.Mutex
	tab    context.Context // of the last Tab
	cancel context.CancelFunc
}

func newKeyWatcher(in io.Reader) *keyWatcher {
	return &keyWatcher{in: in, tab: context.Background(), cancel: func() {}}
}

// Read leaves the wait alone after Enter, which would otherwise run the command with a name that is not complete.
func (k *keyWatcher) Read(b []byte) (int, error) {
	n, err := k.in.Read(b)
	if n == 0 {
		return n, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if b[0] != '\r' && b[0] != '\n' {
		time.AfterFunc(typeAheadWait, k.cancel)
	}
	if b[n-1] == '\t' {
		k.tab, k.cancel = context.WithCancel(context.Background())
	}
	return n, err
}

// lastTab returns a context that ends when a key has waited behind the last Tab.
func (k *keyWatcher) lastTab() context.Context {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.tab
}
