package mqtt

import (
	"errors"
	"os"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
)

const (
	// Deliveries wait while deliveryBacklog bytes are unwritten, and the connection stops reading at maxBacklog.
	deliveryBacklog = 64 << 10
	maxBacklog      = 256 << 10
	// maxWrite limits one write, so that a slow client is not taken for one that has stopped reading.
	maxWrite = 64 << 10
)

// output holds the packets that have yet to be written: first before, then payload, then pending.
type output struct {
	mu      invariants.Mutex
	before  []byte
	payload *largePayload // stays set while it is being written
	pending []byte
	writer  chan struct{} // not nil while a goroutine is writing; closed when it ends
	closed  bool          // further packets are dropped
	listed  bool          // a publisher will call flush

	reader    chan struct{} // closed when output has been taken, if the reader waits for that
	deliverer *deliverer    // woken then

	taken   int   // the memory of what is being written
	charged int64 // to memory.writing

	writeBegan   atomic.Int64 // how long after the connection's start the current write began; 0 if there is none
	socketFailed bool         // it belongs to the writer
}

// send queues packets, and makes sure that they are being written.
func (c *conn) send(packets []byte) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.addOutput(packets)
	c.startWriter()
}

// addOutput requires c.out.mu.
func (c *conn) addOutput(packets []byte) {
	if o := &c.out; !o.closed {
		o.pending = append(buffers.Grow(o.pending, len(packets)), packets...)
		c.chargeOutput()
	}
}

// sendLater queues packets for a publisher that has more input. It reports whether that publisher must call flush.
func (c *conn) sendLater(packets []byte) (mustFlush bool) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	if c.addOutput(packets); len(c.out.pending) >= deliveryBacklog/2 {
		c.startWriter()
	}
	mustFlush, c.out.listed = !c.out.listed, true
	return mustFlush
}

func (c *conn) flush() {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.listed = false
	c.startWriter()
}

// sendSpooled queues packets, the last of which ends with a spool. There is one spool at a time, because hasSpace is false meanwhile.
func (c *conn) sendSpooled(packets []byte, payload *largePayload) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	if c.out.closed {
		payload.free()
		return
	}
	c.out.before, c.out.payload, c.out.pending = append(c.out.pending, packets...), payload, nil
	c.chargeOutput()
	c.startWriter()
}

// startWriter requires c.out.mu.
func (c *conn) startWriter() {
	if o := &c.out; o.writer == nil && (len(o.pending) > 0 || o.payload != nil) {
		o.writer = make(chan struct{})
		go c.write()
	}
}

// hasSpace reports whether a message may follow the output and staged more bytes. If not, d is woken when that may have changed,
// unless it is nil.
func (c *conn) hasSpace(staged int, d *deliverer) bool {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	backlog := len(o.pending) + staged
	hasMemory := !c.e.memory.congested() || backlog == 0 && o.writer == nil && !c.e.memory.exhausted()
	if !o.closed && o.payload == nil && backlog < deliveryBacklog && hasMemory {
		return true
	}
	if d != nil {
		o.deliverer = d
		c.startWriter()
	}
	if d != nil && !hasMemory {
		c.e.watchOutput()
	}
	return false
}

func (c *conn) write() {
	var data []byte
	var payload *largePayload
	for {
		if data, payload = c.takePending(data[:0], payload != nil); data == nil {
			return
		}
		_, err := c.Write(data)
		if payload != nil && err == nil {
			err = payload.spool.Drain(c)
			if err != nil && !c.out.socketFailed {
				c.Abort(err)
			}
		}
		payload.free()
		if err != nil {
			c.dropOutput()
		}
		// After other errors the reader finds that the peer has gone, once it has read the peer's last packets.
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.Abort(err)
		}
	}
}

// Write writes to the socket. Only the writer calls it.
func (c *conn) Write(p []byte) (n int, err error) {
	invariants.Blocking("writing to an MQTT client")
	defer c.out.writeBegan.Store(0)
	for written := 0; n < len(p) && err == nil; n += written {
		c.out.writeBegan.Store(max(1, int64(c.e.clock.Now().Sub(c.Started))))
		if part := p[n:min(n+maxWrite, len(p))]; c.ws != nil {
			written, err = c.ws.Write(part)
		} else {
			written, err = c.WriteWithin(minWriteTimeout, part)
		}
	}
	c.out.socketFailed = err != nil
	return n, err
}

func (c *conn) dropOutput() {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	o.payload.free()
	o.closed, o.before, o.payload, o.pending = true, nil, nil, nil
	c.chargeOutput()
}

// takePending swaps the next output for an empty buffer. If there is none, it returns nil and the writer must end.
func (c *conn) takePending(empty []byte, drained bool) (data []byte, payload *largePayload) {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	if drained {
		o.payload = nil
	}
	if o.reader != nil {
		close(o.reader)
	}
	if o.deliverer != nil {
		o.deliverer.wake()
	}
	switch o.reader, o.deliverer = nil, nil; {
	case o.payload != nil:
		data, payload, o.before = o.before, o.payload, nil
	case len(o.pending) > 0:
		data, o.pending = o.pending, empty
	default:
		close(o.writer)
		buffers.Free(empty)
		buffers.Free(o.pending)
		o.writer, o.pending = nil, nil
	}
	o.taken = cap(data)
	c.chargeOutput()
	return data, payload
}

// awaitOutputSpace keeps a peer that sends without reading from filling the memory with replies.
func (c *conn) awaitOutputSpace() {
	for taken := c.outputFullUntil(); taken != nil && c.Ctx.Err() == nil; taken = c.outputFullUntil() {
		select {
		case <-taken:
		case <-c.Ctx.Done():
		}
	}
}

func (c *conn) outputFullUntil() <-chan struct{} {
	o := &c.out
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.pending) < keptBuffer || len(o.pending) < maxBacklog && !c.e.memory.exhausted() {
		return nil
	}
	o.reader = make(chan struct{})
	return o.reader
}

// closeOutput queues the last packet, and drops further ones. It returns output.writer.
func (c *conn) closeOutput(last []byte) (writer <-chan struct{}) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.addOutput(last)
	c.startWriter()
	c.out.closed = true
	return c.out.writer
}
