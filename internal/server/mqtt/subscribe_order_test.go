package mqtt

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
)

func TestLiteralPrefix(t *testing.T) {
	for filters, want := range map[string]string{"a/b": "a/b", "a/#": "a", "a/+/c": "a", "#": "", "$share/g/a/b/#": "a/b",
		"home/door home/lamp/+": "home/", "a b": ""} {
		if got := literalPrefix(strings.Fields(filters)); got != want {
			t.Errorf("%s: got %q, want %q", filters, got, want)
		}
	}
}

func TestAPublisherWaitsOnlyBrieflyForAMatchingSubscribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &conn{e: &Engine{clock: clock.Real()}, Socket: &portchannel.Socket{Ctx: t.Context()}}
		waits := func(when, topic string, want time.Duration) {
			began := time.Now()
			c.awaitSubscribe(topic)
			if got := time.Since(began); got != want {
				t.Errorf("%s: waited %v of virtual time, want %v", when, got, want)
			}
		}
		waits("without a SUBSCRIBE", "home/door", 0)
		done := c.e.announceSubscribe([]string{"home/#"})
		waits("on another topic", "office/door", 0)
		waits("for a slow SUBSCRIBE", "home/door", maxSubscribeWait)
		waits("straight after that", "home/door", 0)
		time.Sleep(subscribeWaitInterval)
		time.AfterFunc(time.Millisecond, done)
		waits("until SUBACK", "home/door", time.Millisecond)
	})
}
