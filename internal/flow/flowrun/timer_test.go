package flowrun

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func timerFlow(statements string) string {
	return moduleFlow("BLOB", statements) + "DEFINE FNODE(IN) FLOW(F) NTYPE(TIMER) INTERVAL(10) REPLACE\n"
}

func runFor(d time.Duration) func(*Spec) { return func(s *Spec) { s.Inputs, s.For = nil, d } }

func TestRunWithATimerEnds(t *testing.T) {
	const tick = "SET OutputRoot.JSON.Data.at = CAST(CURRENT_TIME AS CHARACTER FORMAT 'mm:ss');"
	for d, want := range map[time.Duration]int{0: 1, 30 * time.Second: 3, 31 * time.Second: 4} {
		r := run(t, timerFlow(tick), "", runFor(d))
		wantInOrder(t, r, "0s F IN fires\n0s OUT", `{"at":"00:00"}`)
		got, advised := strings.Count(r.Transcript(true), "fires"), strings.Contains(strings.Join(r.Notes, ""), "--for")
		if got != want || advised != (d == 0) {
			t.Errorf("for %v: fired %d times, want %d; notes %q", d, got, want, r.Notes)
		}
	}
	r := run(t, timerFlow(tick+"DECLARE slept BOOLEAN SLEEP(5000);"), "", runFor(17*time.Second))
	wantInOrder(t, r, "5s OUT", "15s F IN fires", "end F IN has not finished its last run")
	if r := run(t, moduleFlow("BLOB", tick), "", runFor(0)); !errors.Is(r.Err, ErrNoInput) {
		t.Errorf("a run without an input or a timer gave %v", r.Err)
	}
}
