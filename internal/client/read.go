package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// readBuffer is the first size of the buffer that is read into, readMost what a busy one grows to.
const (
	readBuffer = 8 << 10
	readMost   = 64 << 10
)

// reader is the receiving half of a link. It belongs to whoever has the role of the reader.
type reader struct {
	b    []byte
	r, w int // what has arrived and is not used yet
	asm  wire.Assembler

	heard    bool      // something has arrived since silent was set
	asked    bool      // the server was asked for a sign of life
	silent   time.Time // by then something must have arrived
	deadline time.Time // of the socket, unless moved
	moved    bool

	mu     sync.Mutex
	done   <-chan struct{} // of the context whose end wakes the reader
	forget func() bool
}

func (in *reader) init() {
	in.b = make([]byte, readBuffer)
	in.asm.Max = Room
	in.heard = true
}

// Segment is one whole message, or a part of one that was pushed.
type Segment struct {
	Header wire.Header
	Body   []byte
	Own    bool // Body is memory of its own; else it lies in the read buffer, and is good until the next read

	Joined bool // Body is the assembler's, and may be recycled
}

// Decode reads any segment. What it returns is kept.
func (s *Segment) Decode() (wire.API, wire.Body, error) {
	c := Codec
	if !s.Header.Plain() {
		var ok bool
		if c, ok = s.Header.Codec(); !ok {
			return wire.API{}, nil, fmt.Errorf("the server used unsupported CCSID %d", s.Header.CCSID)
		}
	}
	if s.Header.Type.IsCallReply() && len(s.Body) == SizeAPI { // of a call that failed there may be no more
		a, err := wire.DecodeAPI(s.Body, c)
		return a, &wire.Empty{}, err
	}
	return wire.Decode(s.Header.Type, s.kept(), c)
}

// kept is the body in memory of its own.
func (s *Segment) kept() []byte {
	if !s.Own {
		s.Body, s.Own = append(make([]byte, 0, len(s.Body)), s.Body...), true
	}
	return s.Body
}

var (
	errSilent = errors.New("the server stopped responding")
	ErrLate   = errors.New("timed out waiting for data")
)

// next returns the next message. It waits until the time given, if there is one, and as long as ctx lasts; the errors of these
// two leave the link good.
func (l *Link) next(ctx context.Context, until time.Time) (Segment, error) {
	in := &l.in
	for {
		h, body, size, whole, err := wire.CutSegment(in.b[in.r:in.w], max(l.size, wire.DefaultTransmission))
		if err != nil {
			return Segment{}, err
		}
		if !whole {
			if err := l.fill(ctx, until, size); err != nil {
				return Segment{}, err
			}
			continue
		}
		in.r += size
		if h.Type == wire.AsyncMsg { // whose parts have a layout of their own
			return Segment{Header: h, Body: body}, nil
		}
		one := h.Flags&wire.FlagWhole == wire.FlagWhole
		msg, done, err := in.asm.Add(h, body)
		if err != nil {
			return Segment{}, err
		}
		if done {
			return Segment{Header: h, Body: msg, Own: !one, Joined: h.Flags&wire.FlagWhole == wire.FlagLast && cap(msg) <= buffers.Max}, nil
		}
	}
}

// Ready reports whether a whole segment has been read, and the size of the one that has begun.
func (l *Link) Ready() (whole bool, size int, err error) {
	in := &l.in
	_, _, size, whole, err = wire.CutSegment(in.b[in.r:in.w], max(l.size, wire.DefaultTransmission))
	return whole, size, err
}

// fill reads something. need is the size of the segment that has begun.
func (l *Link) fill(ctx context.Context, until time.Time, need int) error {
	in := &l.in
	in.makeRoom(need)
	for {
		if err := l.arm(until); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := l.receive(in.b[in.w:])
		if n > 0 {
			in.w += n
			in.heard, in.asked = true, false
			return nil
		}
		var ne net.Error
		if !errors.As(err, &ne) || !ne.Timeout() {
			if err != nil {
				return err
			}
			continue
		}
		if err := l.late(ctx, until); err != nil {
			return err
		}
	}
}

// Calls counts the verbs of the process that are to be answered at once, by whatever server.
var Calls atomic.Int32

// receive reads what is there, or waits for it. When more verbs are under way than the processors can be busy with, the others have
// their turn first: by then the server has often answered, which costs less than to go to sleep for it and to be woken.
func (l *Link) receive(b []byte) (int, error) {
	if int(Calls.Load()) > 2*runtime.GOMAXPROCS(0) {
		runtime.Gosched()
	}
	return l.nc.Read(b)
}

// late says what a timeout means: the end of a wait, a silent server, or nothing for the one who reads now.
func (l *Link) late(ctx context.Context, until time.Time) error {
	in := &l.in
	in.moved = true // if a context woke us
	now := time.Now()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !until.IsZero() && !now.Before(until):
		return ErrLate
	case !l.beats() || now.Before(in.silent):
		return nil
	case in.asked:
		return errSilent
	}
	in.asked, in.silent = true, now.Add(l.beat)
	h := l.Header(wire.Heartbeat, 0)
	h.Flags = wire.FlagConfirm
	return l.SendH(h, wire.API{}, &wire.Empty{})
}

func (l *Link) beats() bool { return l.beat > 0 && l.shared }

// arm sets the deadline of the socket for a read. It is set anew only when it has to be.
func (l *Link) arm(until time.Time) error {
	in := &l.in
	d := until
	if l.beats() {
		if now := time.Now(); in.heard && in.silent.Sub(now) < l.beat-l.beat/4 {
			in.silent, in.heard = now.Add(l.beat), false
		}
		if d.IsZero() || in.silent.Before(d) {
			d = in.silent
		}
	}
	if d.Equal(in.deadline) && !in.moved {
		return nil
	}
	in.deadline, in.moved = d, false
	return l.nc.SetReadDeadline(d)
}

// makeRoom makes place for what is read next. The buffer grows while it is read full, so that a busy link reads seldom.
func (in *reader) makeRoom(need int) {
	full := in.w == len(in.b)
	in.w = copy(in.b, in.b[in.r:in.w])
	in.r = 0
	size := len(in.b)
	if full && size < readMost {
		size *= 2
	}
	if size = max(size, need); size > len(in.b) {
		in.b = append(make([]byte, 0, size), in.b[:in.w]...)[:size]
	}
}

// follow has the end of ctx wake the reader. The last context stays followed: programs use the same one again and again.
func (l *Link) follow(ctx context.Context) {
	in := &l.in
	done := ctx.Done()
	in.mu.Lock()
	defer in.mu.Unlock()
	select {
	case <-l.ended:
		return
	default:
	}
	if done == nil || done == in.done {
		return
	}
	if in.forget != nil {
		in.forget()
		in.forget = nil
	}
	in.done = done
	in.forget = context.AfterFunc(ctx, func() { l.nc.SetReadDeadline(past) })
}

var past = time.Unix(1, 0)

// unfollow forgets the context at the end.
func (in *reader) unfollow() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.forget != nil {
		in.forget()
		in.forget, in.done = nil, nil
	}
}

// SizeAPI is the header of calls and their answers.
const SizeAPI = 16
