package fap

// turn is what a goroutine that runs conversations has written and not flushed: the answers on its own socket, and the messages
// for getters on others. It belongs to that goroutine.
type turn struct {
	home    *socket
	touched []*socket
	bytes   int   // put into their outboxes
	ahead   *flow // whose getter the reader has overtaken
	follow  bool  // each socket gets many messages one after the other: it is written to when the next one's turn comes
}

const (
	// followFrom is how many messages make it worth a write of their own, followBytes how much.
	followFrom  = 4
	followBytes = 16 << 10
)

// turnBytes is how much one turn gathers for other sockets before it flushes them: many messages in a write are cheaper, but
// not when they have left the processor's cache meanwhile.
const turnBytes = 16 << 20

// touch notes a socket in whose outbox n bytes were put. Of several turns that touch a socket each flushes it.
func (t *turn) touch(k *socket, n int) {
	if k == t.home {
		return
	}
	if t.bytes += n; k.touchedBy.Load() == t {
		return
	}
	if t.follow && t.bytes-n >= followBytes {
		t.flushTouched()
		t.bytes = n
	}
	k.touchedBy.Store(t)
	t.touched = append(t.touched, k)
}

// flushMuch flushes the other sockets when much has come together.
func (t *turn) flushMuch() {
	if t.bytes >= turnBytes {
		t.flushTouched()
	}
}

// flush is called before the goroutine waits for anything.
func (t *turn) flush() {
	t.home.out.flush()
	t.flushTouched()
}

// flushTouched flushes the other sockets.
func (t *turn) flushTouched() {
	for _, k := range t.touched {
		k.touchedBy.CompareAndSwap(t, nil)
		k.out.flush()
	}
	clear(t.touched)
	t.touched, t.bytes = t.touched[:0], 0
}
