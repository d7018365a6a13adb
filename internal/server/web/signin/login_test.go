package signin

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestParallelFailuresFromOneNetworkShareALimit(t *testing.T) {
	limiter := newLoginLimiter(clock.NewFake(time.Now()))
	var checks atomic.Int32
	var wg sync.WaitGroup
	for i := range 500 {
		wg.Go(func() {
			limiter.attempt(t.Context(), fmt.Sprintf("[2001:db8::%x]:1", i), fmt.Sprint(i), fileOrDirectory,
				func() error { checks.Add(1); return auth.ErrNoEntry })
		})
	}
	wg.Wait()
	if n := checks.Load(); n != maxAddressFailures {
		t.Errorf("%d passwords were checked", n)
	}
}

func TestASilentPasswordServiceDelaysOnlyItsOwnUsers(t *testing.T) {
	now := time.Now()
	var address loginFailures
	for range maxUserFailures {
		address.begin("shop", passwordService, now)
	}
	if _, busy := address.begin("shop", passwordService, now); busy == nil {
		t.Error("one guess too many runs")
	}
	if wait, busy := address.begin("clerk", fileOrDirectory, now); wait > 0 || busy != nil {
		t.Error("a user of the password file waits")
	}
}

func TestOneLoginTooManyEndsTheOldest(t *testing.T) {
	var logins loginTable
	now := time.Now()
	oldest := logins.add(login{}, now)
	for count := 2; count <= maxLoginsPerUser+1; count++ {
		logins.add(login{}, now)
		if _, valid := logins.find(oldest, now); valid != (count <= maxLoginsPerUser) {
			t.Fatalf("with %d logins, the oldest is valid: %v", count, valid)
		}
	}
}
