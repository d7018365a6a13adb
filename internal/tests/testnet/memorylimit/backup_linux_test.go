//go:build !race

package memorylimit

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// A backup suspends checkpoints, so every get meanwhile leaves a record in memory. It must free about as much.
func TestABacklogDrainsDuringASlowBackup(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	drain := r.consumersOf("BACKLOG") // from Crowded, they could not connect
	if err := backlog.grow(r, backlog.name); !isRefusal(err) {
		t.Fatal(err)
	}
	archive := r.beginBackup()
	drained := make(chan error, 1)
	go func() { drained <- drain() }()
	for ; len(drained) == 0; time.Sleep(time.Second) {
		_, err := io.CopyN(io.Discard, archive, 16<<10)
		check(t, err)
	}
	check(t, <-drained)
	r.after("the gets")
	if depth := r.Depth("BACKLOG"); depth != 0 {
		t.Errorf("%d messages are left", depth)
	}
	_, err := io.Copy(io.Discard, archive)
	check(t, err)
	r.WaitLog("backup completed")
}

func (r *rig) beginBackup() (archive io.Reader) {
	request, err := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/backup", nil)
	check(r.t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "1")
	response, err := r.HTTP().Do(request)
	check(r.t, err)
	r.t.Cleanup(func() { response.Body.Close() })
	return response.Body
}

// consumersOf connects consumers. They empty the queue when the result is called.
func (r *rig) consumersOf(queue string) (drain func() error) {
	queues := map[*mq.Conn]*mq.Queue{}
	for range 4 {
		c, q, err := r.open(queue, mq.InputShared)
		check(r.t, err)
		queues[c] = q
	}
	return func() error {
		var consumers errgroup.Group
		for c, q := range queues {
			consumers.Go(func() error { return r.getAll(c, q) })
		}
		return consumers.Wait()
	}
}

func (r *rig) getAll(c *mq.Conn, q *mq.Queue) (err error) {
	for i := 1; err == nil; i++ {
		_, err = q.Get(r.ctx, mq.GetOptions{Syncpoint: true})
		if err == nil && i%500 == 0 {
			err = c.Commit(r.ctx)
		}
	}
	if errors.Is(err, mq.Reason(mqi.MQRC_NO_MSG_AVAILABLE)) {
		return c.Commit(r.ctx)
	}
	return err
}
