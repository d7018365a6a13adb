package directory

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

var errWrongPassword = ldap.NewError(ldap.LDAPResultInvalidCredentials, errors.New("wrong"))

// bindAtOnce makes 50 concurrent attempts, spread over some servers, and counts those that were sent.
func bindAtOnce(t *testing.T, g *bindGuard, servers int, delay time.Duration, result error) int32 {
	var sent atomic.Int32
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			_ = g.run(t.Context(), fmt.Sprint(i%servers), func() error {
				sent.Add(1)
				time.Sleep(delay)
				return result
			})
		})
	}
	all.Wait()
	return sent.Load()
}

func TestWrongPasswordIsSentOnlyAFewTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const quick = 10 * time.Millisecond
		expect := func(when string, want int32, g *bindGuard, servers int, delay time.Duration, result error) {
			t.Helper()
			if sent := bindAtOnce(t, g, servers, delay, result); sent != want {
				t.Errorf("%s: %d binds, want %d", when, sent, want)
			}
		}
		expect("one slow server", 1, newBindGuard(clock.Real()), 1, time.Second, errWrongPassword)
		expect("one silent server", 1, newBindGuard(clock.Real()), 1, serverTimeout, errors.New("timeout"))

		g := newBindGuard(clock.Real())
		expect("ten servers", maxRefusals, g, 10, quick, errWrongPassword)
		time.Sleep(refusalPause - time.Minute)
		expect("during the pause", 0, g, 10, quick, errWrongPassword)
		time.Sleep(time.Minute)
		expect("after the pause", 1, g, 10, quick, errWrongPassword)
		g.resume()
		expect("after a refresh", 1, g, 10, quick, errWrongPassword)
		time.Sleep(refusalPause)
		expect("once it is right", 50, g, 10, quick, nil)
		expect("when it has been changed", maxBinds, g, 10, quick, errWrongPassword)
	})
}

func TestOneServerThatRefusesLeavesTheOthers(t *testing.T) {
	g := newBindGuard(clock.Real())
	_ = g.run(t.Context(), "stale", func() error { return errWrongPassword })
	if err := g.run(t.Context(), "good", func() error { return nil }); err != nil || g.paused("stale") == nil {
		t.Errorf("the good server: %v; the stale one: %v", err, g.paused("stale"))
	}
}

func TestClockStepLeavesRefusalPause(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		g := newBindGuard(clk)
		_ = g.run(t.Context(), "a", func() error { return errWrongPassword })
		clk.Set(step)
		clk.Advance(refusalPause - time.Second)
		before := g.paused("a")
		clk.Advance(time.Second)
		if after := g.paused("a"); before == nil || after != nil {
			t.Errorf("before its end: %v; after it: %v", before, after)
		}
	})
}
