package channel

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/wire"
)

const (
	// handshakeTimeout limits each step of connecting and negotiating.
	handshakeTimeout = 30 * time.Second
	// closeTimeout limits the delivery of the last status.
	closeTimeout = time.Second
	// flushSize is how much output accumulates before it is written.
	flushSize = 32 << 10
	maxOutput = 256 << 10
)

// link is a connection that carries frames. One goroutine reads; any may write.
type link struct {
	nc          net.Conn
	clk         clock.Clock
	in          *frame.Reader
	silence     time.Duration // longest wait for data; 0 for no limit
	interrupted atomic.Bool
	reading     atomic.Bool
	lastHeard   atomic.Int64 // clock.Ticks

	writing invariants.Turn
	encoder frame.Encoder
	out     []byte
	broken  error // a failed write may have cut a frame short, so nothing can follow it

	bytesIn, bytesOut, framesIn, framesOut atomic.Int64
}

func newLink(nc net.Conn, clk clock.Clock) *link {
	l := &link{nc: nc, clk: clk, silence: handshakeTimeout}
	l.in = frame.NewReader(l)
	return l
}

// Read supplies the frame reader, and enforces the silence limit.
func (l *link) Read(p []byte) (int, error) {
	var deadline time.Time
	if l.silence > 0 {
		deadline = l.clk.Now().Add(l.silence)
	}
	_ = l.nc.SetReadDeadline(deadline) // if the connection is closed, Read reports it
	if l.interrupted.Load() {
		return 0, net.ErrClosed
	}
	l.reading.Store(true)
	n, err := l.nc.Read(p)
	l.reading.Store(false)
	l.bytesIn.Add(int64(n))
	l.lastHeard.Store(clock.Ticks(l.clk.Now()))
	return n, err
}

// interrupt ends reads at once, and writes soon.
func (l *link) interrupt() { l.interruptWithin(closeTimeout) }

func (l *link) interruptWithin(writes time.Duration) {
	l.interrupted.Store(true)
	_ = l.nc.SetReadDeadline(l.clk.Now())
	_ = l.nc.SetWriteDeadline(l.clk.Now().Add(writes))
}

// queue adds a frame to the output, which is written once there is enough of it.
func (l *link) queue(f *frame.Frame) error { return l.write(f, flushSize) }

// send writes a frame and everything queued before it.
func (l *link) send(f *frame.Frame) error { return l.write(f, 0) }

func (l *link) write(f *frame.Frame, threshold int) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.framesOut.Add(1)
	if l.out = l.encoder.Stream(l.out, f, l.limitOutput); len(l.out) >= threshold {
		l.flushLocked()
	}
	return l.broken
}

// limitOutput keeps a long message from being copied whole.
func (l *link) limitOutput(out []byte) []byte {
	if l.out = out; len(out) >= maxOutput {
		l.flushLocked()
	}
	return l.out
}

// sendLast writes a frame that nothing may follow.
func (l *link) sendLast(f *frame.Frame) {
	_ = l.nc.SetWriteDeadline(l.clk.Now().Add(drainSilence)) // the reader notices a broken connection
	l.writing.Lock()
	defer l.writing.Unlock()
	l.out = l.encoder.Append(l.out, f)
	l.flushLocked()
	l.broken = net.ErrClosed
}

func (l *link) flushLocked() {
	if l.broken == nil && len(l.out) > 0 {
		l.bytesOut.Add(int64(len(l.out)))
		_, l.broken = l.nc.Write(l.out)
	}
	l.out = l.out[:0]
}

// flush writes the queued output.
func (l *link) flush() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.flushLocked()
	return l.broken
}

// idle writes the queued output and frees its buffer.
func (l *link) idle() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.flushLocked()
	l.out = nil
	return l.broken
}

// heartbeats shows the partner that this end is alive, even while it is paused, until ctx ends.
func (l *link) heartbeats(ctx context.Context, interval time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.clk.After(interval):
			_ = l.send(&frame.Frame{Type: wire.Heartbeat}) // the reader notices a broken connection
		}
	}
}

// silenceLimit is how long a partner with that heartbeat interval may send nothing.
func silenceLimit(heartbeat time.Duration) time.Duration {
	return heartbeat + min(heartbeat, time.Minute)
}

// close sends a last frame, if there is one, and closes the connection.
func (l *link) close(last *frame.Frame) {
	defer l.nc.Close()
	if last != nil && l.nc.SetDeadline(l.clk.Now().Add(closeTimeout)) == nil && l.send(last) == nil {
		if half, ok := l.nc.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite() // a partner that is also closing need not wait
		}
		// Closing with unread input would reset the connection, and the partner could miss the frame.
		_, _ = io.Copy(io.Discard, l.nc)
	}
}

// tlsState returns nil for a plain connection.
func (l *link) tlsState() *tls.ConnectionState {
	if t, ok := l.nc.(*tls.Conn); ok {
		st := t.ConnectionState()
		return &st
	}
	return nil
}
