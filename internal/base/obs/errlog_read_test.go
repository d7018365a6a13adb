package obs

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestErrorLogIsFollowedAcrossRotations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		log, err := OpenErrorLog(dir, "QM1", "9", 4<<10, time.Now) // about ten entries in a file
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		var written, read []string
		write := func(n int) {
			for range n {
				written = append(written, strconv.Itoa(len(written)))
				log.Write("AMQ0000I", written[len(written)-1], map[string]any{"user": "ann"})
			}
		}
		log.Write("AMQ0000I", "too old", nil)
		time.Sleep(time.Second)
		ctx, cancel := context.WithCancel(t.Context())
		bursts := []int{0, 1, 12, 18, 3}
		reader := ErrorLogReader{Since: time.Now(), Follow: true, Visit: func(e ErrorLogEntry) error {
			if read = append(read, e.Text); e.Inserts != "user(ann)" {
				t.Errorf("%+v", e)
			}
			return nil
		}, Flush: func() error {
			if len(bursts) == 0 {
				cancel()
				return nil
			}
			write(bursts[0])
			bursts = bursts[1:]
			return nil
		}}
		write(15)
		if err := reader.Read(ctx, dir, clock.Real()); !errors.Is(err, context.Canceled) || !slices.Equal(read, written) {
			t.Errorf("read %v of %d entries: %v", read, len(written), err)
		}
	})
}
