package qmgr

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// withClockStep runs a test with a step of an hour in each direction. setClock makes the step.
func withClockStep(t *testing.T, test func(t *testing.T, r *rig, step time.Duration, setClock func())) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		r := newRig(t, started, with(func(o *Options) { o.Clock = clk }))
		r.clk, r.c = clk.Fake, r.connectAs("app")
		test(t, r, step, func() { clk.Set(step) })
	})
}

func (r *rig) putText(h Handle, text string, expiry int32) {
	r.t.Helper()
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	md.Expiry = expiry
	wantRC(r.t, r.c.Put(bg, h, &md, &pmo, []byte(text)), 0)
}

func TestClockStepLeavesTriggerInterval(t *testing.T) {
	withClockStep(t, func(t *testing.T, r *rig, _ time.Duration, setClock func()) {
		r.ok("ALTER QMGR TRIGINT(5000)")
		r.ok("DEFINE QLOCAL(INIT)")
		r.ok("DEFINE PROCESS(P) APPLICID('run')")
		r.ok("DEFINE QLOCAL(Q) TRIGGER TRIGTYPE(FIRST) INITQ(INIT) PROCESS(P)")
		openFor(t, r.c, "INIT", mqi.MQOO_INPUT_SHARED)
		h := openFor(t, r.c, "Q", mqi.MQOO_OUTPUT)
		r.putText(h, "first", -1)
		setClock()
		for i, pause := range []time.Duration{4 * time.Second, time.Second} {
			r.clk.Advance(pause)
			r.putText(h, "more", -1)
			if n := r.depth("INIT"); n != i+1 {
				t.Errorf("%d trigger messages, want %d", n, i+1)
			}
		}
	})
}

func TestClockStepLeavesMarkInterval(t *testing.T) {
	withClockStep(t, func(t *testing.T, r *rig, _ time.Duration, setClock func()) {
		const unmarked = mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_UNMARKED_BROWSE_MSG
		r.ok("DEFINE QLOCAL(Q)")
		h := openFor(t, r.c, "Q", inOut|mqi.MQOO_CO_OP)
		r.putText(h, "marked", -1)
		_, _, err := tryGet(r.c, h, unmarked|mqi.MQGMO_MARK_BROWSE_CO_OP)
		wantRC(t, err, 0)
		setClock()
		r.clk.Advance(4 * time.Second)
		_, _, err = tryGet(r.c, h, unmarked)
		wantRC(t, err, mqi.MQRC_NO_MSG_AVAILABLE)
		r.clk.Advance(time.Second)
		_, _, err = tryGet(r.c, h, unmarked)
		wantRC(t, err, 0)
	})
}

func TestClockStepMovesStoredDeadlines(t *testing.T) {
	withClockStep(t, func(t *testing.T, r *rig, step time.Duration, setClock func()) {
		r.ok("DEFINE QLOCAL(EXPIRING)")
		r.ok("DEFINE QLOCAL(DELAYED)")
		r.ok("DEFINE SUB(S) TOPICSTR('T') DESTCLAS(MANAGED) EXPIRY(18000)") // each deadline is in half an hour
		r.putText(openFor(t, r.c, "EXPIRING", inOut), "expires", 18000)
		_, err := tryDelayed(r.c, openFor(t, r.c, "DELAYED", inOut), 1_800_000, "late", 0)
		wantRC(t, err, 0)
		// Moving the clock in small steps lets a loop set its timer late without being woken.
		pass := func(d time.Duration) {
			for ; d > 0; d -= time.Second {
				r.clk.Advance(time.Second)
				time.Sleep(20 * time.Microsecond)
			}
		}
		r.eventually("the delivery sleeps", r.moverSleeps)
		setClock()
		if step < 0 {
			r.clk.Advance(89 * time.Minute)
			r.settle()
			r.eventually("the delivery sleeps", r.moverSleeps)
			if r.depth("EXPIRING") != 1 || r.depth("DELAYED") != 0 || r.cmd("DISPLAY SUB(S)").Failed() {
				t.Fatal("a deadline has passed before its time of day")
			}
			pass(time.Minute)
		}
		pass(time.Minute)
		for range 10 { // far less than the half hour that a single timer would wait
			time.Sleep(10 * time.Millisecond)
			pass(time.Minute)
		}
		r.eventually("the message expires", func() bool { return r.depth("EXPIRING") == 0 })
		r.eventually("the message is delivered", func() bool { return r.depth("DELAYED") == 1 })
		r.eventually("the subscription ends", func() bool { return r.cmd("DISPLAY SUB(S)").Failed() })
	})
}

func TestClockStepLeavesDeliveryRetry(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		var d delays
		d.init(&Manager{opt: Options{Clock: clk}})
		d.add(delayed{due: clk.Now().Add(3 * time.Hour).UnixMilli(), seq: 2})
		if _, wait := d.due(clk.Now()); wait > time.Minute {
			t.Errorf("the next look at the clock is in %v", wait)
		}
		d.againIn(delayRetry, delayed{seq: 1})
		clk.Set(step)
		if list, wait := d.due(clk.Now()); len(list) != 0 || wait != delayRetry {
			t.Errorf("after the step: %v, wait %v", list, wait)
		}
		clk.Advance(delayRetry)
		if list, _ := d.due(clk.Now()); len(list) != 1 || list[0].seq != 1 {
			t.Errorf("after the pause: %v", list)
		}
	})
}
