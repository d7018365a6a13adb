package signin

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

func TestClockStepLeavesSessionLifetime(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		var logins loginTable
		token := logins.add(login{}, clk.Now())
		clk.Set(step)
		clk.Advance(loginLifetime - time.Second)
		_, before := logins.find(token, clk.Now())
		clk.Advance(time.Second)
		if _, after := logins.find(token, clk.Now()); !before || after {
			t.Errorf("valid before its end: %t; after it: %t", before, after)
		}
	})
}
