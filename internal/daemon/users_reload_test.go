package daemon

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// The time is virtual. A file's content stands for its stamp.
func TestChangedUsersAreReadWithinTwoSeconds(t *testing.T) {
	for name, contentAfter := range map[string]func(time.Duration) string{
		"one change":        func(time.Duration) string { return "new" },
		"continual changes": func(d time.Duration) string { return fmt.Sprint("new ", d) },
		"an editor": func(d time.Duration) string {
			return map[bool]string{true: "empty", false: "new"}[d < 100*time.Millisecond]
		},
	} {
		for delay := time.Duration(0); delay < time.Second; delay += 30 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				changed := time.Now().Add(delay)
				content := func() string {
					if time.Since(changed) < 0 {
						return "old"
					}
					return contentAfter(time.Since(changed))
				}
				ctx, stop := context.WithDeadline(t.Context(), changed.Add(2*time.Second))
				defer stop()
				read := "nothing"
				pollFiles(ctx, clock.Real(), content, func(stamp string) bool { return stamp == "old" }, func() { read = content(); stop() })
				if read[:3] != "new" {
					t.Errorf("%s at %v: it read %q", name, delay, read)
				}
			})
		}
	}
}
