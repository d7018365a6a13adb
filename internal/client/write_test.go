package client

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// writeCounter is a connection that takes everything. The writer's lock guards it.
type writeCounter struct {
	net.Conn
	writes, bytes int
}

func (c *writeCounter) Write(b []byte) (int, error) {
	c.writes++
	c.bytes += len(b)
	return len(b), nil
}

// The clock is simulated, because on a busy machine no put follows another closely.
func TestStreamedPutsLeaveInFewWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const puts = 5000
		line := &writeCounter{}
		l := &Link{nc: line, size: wire.DefaultTransmission, ended: make(chan struct{})}
		l.out.init()
		for range puts {
			if err := l.SendPut(1, &wire.Put{MD: mqi.DefaultMD(), PMO: mqi.DefaultPMO(), Data: []byte("one of many")}, false); err != nil {
				t.Error(err)
			}
			time.Sleep(closely / 2)
		}
		time.Sleep(gatherMost + gatherAfter)
		close(l.ended)
		l.running.Wait()
		if line.writes > puts/5 || line.bytes != puts*(len(l.form.b)+4+12) {
			t.Errorf("%d puts made %d writes of %d bytes, and left %d", puts, line.writes, line.bytes, len(l.out.b))
		}
	})
}
