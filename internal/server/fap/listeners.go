package fap

import "github.com/qmgrd/qmgrd/internal/wire"

// With several listeners in one session, IBM's client asks for a queue's next message only after it has delivered one from
// that queue. It does not react to NOTIFICATION 16, so a persistent message behind an open read-ahead window would wait for
// ever. The server therefore closes the window of such a listener with every message: it does not read ahead.
//
// The listeners also share one unit of work. While one of them has a message under syncpoint the others get none, or its commit
// would remove their messages before they had seen them.

// sentInUnit notes that a listener has been sent a message that the session's next commit or backout decides.
func (s *streams) sentInUnit(st *stream) {
	if st.req.Flags&wire.ReqCallback == 0 {
		return
	}
	s.busy = st
	for _, other := range s.open {
		if s.waitsForTurn(other) {
			s.c.unpark(other)
		}
	}
}

// waitsForTurn reports whether a listener must wait until another has finished with its message.
func (s *streams) waitsForTurn(st *stream) bool {
	return s.busy != nil && s.busy != st && st.req.Flags&wire.ReqCallback != 0
}

// finished notes that a listener has asked for its next message, or has ended.
func (s *streams) finished(st *stream) {
	if s.busy == st {
		s.busy = nil
	}
}

// setListener records what Q_STATE says of an open handle.
func (s *streams) setListener(hobj int32, there bool) {
	if !there {
		delete(s.listeners, hobj)
		s.finished(s.open[hobj])
		return
	}
	if s.listeners == nil {
		s.listeners = map[int32]bool{}
	}
	s.listeners[hobj] = true
	for _, st := range s.open {
		// A listener that was alone until now will not ask again by itself.
		if s.oneAtATime(st) && !st.asked && (st.open || st.hint > 0) {
			s.c.unpark(st)
			st.endPause()
			st.open, st.asked, st.hint = true, true, 0
		}
	}
}

// oneAtATime reports whether a stream would read ahead, but its listener shares the session with another.
func (s *streams) oneAtATime(st *stream) bool {
	return len(s.listeners) > 1 && st.readsAhead() && st.req.Flags&wire.ReqCallback != 0 && !st.browses()
}

// restoreCallback sets the flag of a listener's request, which the client leaves out at times. It reports whether such a
// request shows that the listener has nothing left: the last message closed its window, and it holds none. Otherwise the request
// may only report progress.
func (s *streams) restoreCallback(st *stream, r *wire.Request) (idle bool) {
	st.window = max(st.window, r.Requested)
	switch {
	case r.Sel == nil:
		r.Flags |= st.req.Flags & wire.ReqCallback
		return r.Flags&wire.ReqCallback != 0 && st.shut && st.hint == 0 && r.Requested == st.window
	case s.listeners[r.Hobj] && r.Flags&wire.ReqSync == 0:
		r.Flags |= wire.ReqCallback
		return true
	}
	return false
}
