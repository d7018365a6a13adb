package stagger

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// host answers after a delay, and refuses if it was called before it came up.
type host struct{ delay, up time.Duration }

func TestAttempts(t *testing.T) {
	const never = time.Hour
	silent, down, fine := host{delay: never}, host{up: never}, host{}
	for name, c := range map[string]struct {
		hosts []host
		want  string
	}{
		"the first answers":          {[]host{fine, fine}, "0 after 0s"},
		"a refusal costs no time":    {[]host{down, down, fine}, "2 after 0s"},
		"silent ones are skipped":    {[]host{silent, silent, fine}, "2 after 6s"},
		"a slow one still succeeds":  {[]host{{delay: 10 * time.Second}, down}, "0 after 10s"},
		"a successor is found":       {[]host{silent, {up: 5 * time.Second}, down}, "1 after 6s"},
		"all refuse":                 {[]host{down, down}, "-1 after 0s"},
		"it ends with the last wait": {[]host{silent, silent, down}, "-1 after 33s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, winner := time.Now(), -1
			try := func(ctx context.Context, i int) (int, error) {
				ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
				defer cancel()
				if time.Since(began) < c.hosts[i].up {
					return 0, errors.New("refused")
				}
				select {
				case <-time.After(c.hosts[i].delay):
					return i, nil
				case <-ctx.Done():
					return 0, ctx.Err()
				}
			}
			for r := range Attempts(t.Context(), clock.Real(), len(c.hosts), try, func(i int) { t.Errorf("%s: %d also connected", name, i) }) {
				if r.Err == nil {
					winner = r.Value
					break
				}
			}
			if got := fmt.Sprint(winner, " after ", time.Since(began)); got != c.want {
				t.Errorf("%s: %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestLateSuccessIsDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var discarded []int
		try := func(ctx context.Context, i int) (int, error) {
			if i == 0 {
				<-ctx.Done()
			}
			return i, nil
		}
		for range Attempts(t.Context(), clock.Real(), 3, try, func(i int) { discarded = append(discarded, i) }) {
			break
		}
		if !slices.Equal(discarded, []int{0}) {
			t.Errorf("discarded %v", discarded)
		}
	})
}
