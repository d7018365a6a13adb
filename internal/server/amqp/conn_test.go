package amqp

import (
	"net"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

func TestNoHeartbeatFollowsClose(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	timers := clock.NewFake(time.Now())
	c := &conn{Socket: portchannel.NewSocket(server, timers), e: &Engine{clock: timers}, opened: true, frameSize: codec.MinFrameSize}
	c.startHeartbeats(time.Second)
	written, _ := c.Farewell(errClosedByPeer, true)
	in := codec.Reader{Source: client, MaxFrame: codec.MinFrameSize}
	f, err := in.Next()
	if d, _ := f.Body.Described(); d != codec.DescClose {
		t.Fatalf("got %v, %v instead of close", f, err)
	}
	<-written
	timers.Advance(time.Second)
	c.locked(func() {
		if c.out.writer != nil { // nothing reads the pipe, so a writer would still be there
			t.Error("a frame follows close")
		}
	})
}
