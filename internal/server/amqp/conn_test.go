package amqp

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// hookedClock calls a function before it sets a timer.
type hookedClock struct {
	*clock.Fake
	hook func()
}

func (c *hookedClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.hook()
	return c.Fake.AfterFunc(d, f)
}

func TestNoHeartbeatFollowsClose(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	timers := &hookedClock{clock.NewFake(time.Now()), func() {}}
	c := &conn{e: &Engine{clock: timers}, nc: server, opened: true, frameSize: codec.MinFrameSize}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	c.cancel(errClosedByPeer)
	c.startHeartbeats(time.Second)
	closeRead := make(chan struct{})
	timers.hook = func() { // end sets its timeout after it has sent close
		<-closeRead
		timers.Advance(time.Second)
	}
	go func() {
		defer server.Close()
		c.end()
	}()
	in := codec.Reader{Source: client, MaxFrame: codec.MinFrameSize}
	f, err := in.Next()
	close(closeRead)
	if d, _ := f.Body.Described(); d != codec.DescClose {
		t.Fatalf("got %v, %v instead of close", f, err)
	}
	if f, err := in.Next(); err != io.EOF {
		t.Errorf("got %v, %v after close", f, err)
	}
}
