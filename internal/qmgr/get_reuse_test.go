package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// lateClock gives the test each timer's function, as if the timer had fired just before it was stopped.
type lateClock struct {
	clock.Clock
	fired chan func()
}

func (c lateClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	c.fired <- f
	return c.Clock.AfterFunc(d, f)
}

func TestTimerThatFiresAfterItsGetDoesNotEndTheNext(t *testing.T) {
	timers := make(chan func(), 2)
	r := newRig(t, with(func(o *Options) { o.Clock = lateClock{o.Clock, timers} }))
	r.define("QLOCAL", "Q")
	getter := r.connect()
	in, out := r.openQ(getter, "Q", mqi.MQOO_INPUT_SHARED), r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
	earlier := func() {}
	for _, text := range []string{"first", "second"} {
		got := make(chan string)
		go func() {
			data, _, _ := tryGet(getter, in, mqi.MQGMO_WAIT, func(_ *mqi.MD, gmo *mqi.GMO) { gmo.WaitInterval = 60_000 })
			got <- data
		}()
		timer := <-timers
		earlier()
		r.putText(out, text, mqi.MQEI_UNLIMITED)
		if data := <-got; data != text {
			t.Errorf("got %q, want %q", data, text)
		}
		timer()
		earlier = timer
	}
}
