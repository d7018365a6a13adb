package sharing

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

type unshrinkable struct{ Store }

func (unshrinkable) Defragment(context.Context) error { return errors.New("etcd node n1: disk full") }

func TestFailedDefragmentIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := zerolog.New(&out)
		job := maintenance{Member: &Member{ctx: t.Context(), store: unshrinkable{}, opt: Options{Log: &log, Clock: clock.Real()}}}
		for range 90 {
			_ = job.shrink(t.Context(), nil, &space{Usage: Usage{File: 1000, Quota: 1000, Alarm: true}})
			time.Sleep(time.Second)
		}
		if n := strings.Count(out.String(), "etcd node n1"); n != 2 {
			t.Errorf("%d entries in 90 seconds, want 2:\n%s", n, &out)
		}
	})
}
