package amqp

import (
	"errors"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

const (
	// Consumers wait while transferBacklog bytes are unwritten, and the connection stops reading at maxBacklog.
	transferBacklog = 128 << 10
	maxBacklog      = 512 << 10
)

// output holds the frames that have yet to be written. conn.mu guards it.
type output struct {
	pending   []byte
	writer    chan struct{} // not nil while a goroutine is writing; closed when it ends
	closed    bool          // further frames are dropped
	waiters   map[signal]struct{}
	heartbeat clock.Timer
}

// signal wakes one goroutine.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (c *conn) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *conn) send(channel uint16, body codec.Value) {
	c.locked(func() { c.queue(codec.Frame{Channel: channel, Body: body}) })
}

func (c *conn) sendSASL(d codec.Descriptor, field codec.Value) {
	c.locked(func() { c.queue(codec.Frame{Type: codec.FrameSASL, Body: codec.Composite(d, field)}) })
}

func (c *conn) sendHeader(header string) {
	c.locked(func() {
		c.out.pending = append(c.out.pending, header...)
		c.flush()
	})
}

// sendWithNext queues a frame that is written with the next one, or else before the connection waits for input.
func (c *conn) sendWithNext(channel uint16, body codec.Value) {
	c.locked(func() { c.appendFrame(codec.Frame{Channel: channel, Body: body}) })
}

// queue adds a frame to the output. The caller of this and the next two methods holds c.mu.
func (c *conn) queue(f codec.Frame) {
	c.appendFrame(f)
	c.flush()
}

func (c *conn) appendFrame(f codec.Frame) {
	switch {
	case c.out.closed:
	case codec.FrameHeaderSize+len(f.Body)+len(f.Payload) > c.frameSize:
		c.Abort(codec.Errorf(codec.FrameSizeTooSmall, "a reply does not fit into a frame of %d bytes", c.frameSize))
	default:
		c.out.pending = codec.AppendFrame(c.out.pending, f)
	}
}

// flush makes sure that the output is being written.
func (c *conn) flush() {
	if c.out.writer == nil && len(c.out.pending) > 0 {
		c.out.writer = make(chan struct{})
		go c.write()
	}
}

func (c *conn) write() {
	var written []byte
	for {
		data := c.takePending(written[:0])
		if data == nil {
			return
		}
		invariants.Blocking("writing to an AMQP client")
		_, err := c.WriteWithin(defaultIdleTimeout, data)
		if written = data; err != nil {
			c.locked(func() { c.out.closed, c.out.pending = true, nil })
		}
		// After other errors the reader finds that the peer has gone, once it has read the peer's last settlements.
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.Abort(err)
		}
	}
}

// takePending swaps the output buffer for an empty one. If there is no output, it returns nil and the writer must end.
func (c *conn) takePending(empty []byte) (data []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wakeWaiters()
	if len(c.out.pending) == 0 {
		close(c.out.writer)
		c.out.writer, c.out.pending = nil, nil
		return nil
	}
	data, c.out.pending = c.out.pending, empty
	return data
}

// wakeOnSpace raises s when output has been taken or a session window has grown. The caller holds c.mu.
func (c *conn) wakeOnSpace(s signal) {
	c.out.waiters[s] = struct{}{}
	c.flush()
}

func (c *conn) wakeWaiters() {
	for s := range c.out.waiters {
		s.raise()
	}
	clear(c.out.waiters)
}

// awaitOutputSpace keeps a peer that sends without reading from filling the memory with replies.
func (c *conn) awaitOutputSpace() {
	for c.Ctx.Err() == nil {
		var space signal
		c.locked(func() {
			if len(c.out.pending) >= maxBacklog {
				space = newSignal()
				c.wakeOnSpace(space)
			}
		})
		if space == nil {
			return
		}
		select {
		case <-space:
		case <-c.Ctx.Done():
		}
	}
}

// startHeartbeats sends an empty frame at each interval, unless that is 0.
func (c *conn) startHeartbeats(interval time.Duration) {
	beat := func() {
		if len(c.out.pending) == 0 {
			c.appendFrame(codec.Frame{})
		}
		if c.flush(); !c.out.closed {
			c.out.heartbeat.Reset(interval)
		}
	}
	if interval > 0 {
		c.locked(func() { c.out.heartbeat = c.e.clock.AfterFunc(interval, func() { c.locked(beat) }) })
	}
}

// closeOutput queues the close frame and refuses further frames in one step, so that no heartbeat follows it.
// It returns output.writer.
func (c *conn) closeOutput(report *codec.Error) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opened {
		c.queue(codec.Frame{Body: codec.Composite(codec.DescClose, report.Encode())})
	}
	if c.out.closed = true; c.out.heartbeat != nil {
		c.out.heartbeat.Stop()
	}
	return c.out.writer
}
