package console

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestHistoryKeepsTheLastDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Hour-time.Second)
		defer cancel()
		var h History
		minute := 0
		h.Record(ctx, clock.Real(), func() int { minute++; return minute })
		if s := h.Samples(); len(s) != 1440 || s[0][1] != 61 || s[1][0]-s[0][0] != 60_000 {
			t.Fatalf("%d samples, beginning with %v", len(s), s[:2])
		}
	})
}
