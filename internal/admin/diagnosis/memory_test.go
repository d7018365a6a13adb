package diagnosis

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// memoryProblem stands for the daemon, which reports the alarm itself.
type memoryProblem struct{ qmName, problem string }

func (p memoryProblem) Findings(bool) []Finding {
	return []Finding{newFinding(true, "queue manager", p.qmName, p.problem, "")}
}

func TestEffectsOfTheMemoryAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, memory := &incident{T: t}, new(alarm.Alarm)
		x.m = qmgrtest.Start(t, qmgr.Options{Alarm: memory}, "DEFINE QLOCAL(Q)")
		x.c = x.connect(auth.System("ann"))
		x.check(x.put("Q", 1))
		x.check(x.put(qmgr.PublicationQueue, 1))
		time.Sleep(time.Minute)
		effectsOf := func(problem string) map[string]string {
			e, causes := &Examiner{Manager: x.m, Process: memoryProblem{x.m.Name(), problem}}, map[string]string{}
			for _, f := range Abridge(e.Examine(context.Background(), []Channel{{Name: "A.B", Status: "PAUSED"}}, true))[0].Effects {
				causes[f.Problem] = f.Cause
			}
			return causes
		}

		memory.Set(alarm.Reading{Level: alarm.Critical, Limited: true, Limit: 1 << 30})
		if _, err := x.tryOpen("new/topic", "", mqi.MQOO_OUTPUT); err == nil || x.put("Q", 1) == nil {
			t.Fatal("the alarm does not refuse work")
		}
		effects := effectsOf("Memory critical")
		for _, problem := range []string{paused, heldUp, treeFull, "Refused with 2071"} {
			if !strings.Contains(effects[problem], "memory") {
				t.Errorf("%s is not attributed to memory: %q", problem, effects)
			}
		}
		if cause := effects["Refused with 2071"]; strings.Count(cause, "consume messages") != 1 {
			t.Errorf("the refusal does not give the remedy once: %s", cause)
		}

		memory.Set(alarm.Reading{Limited: true, Limit: 1 << 30})
		if effects := effectsOf(MemoryWasShort); effects["Refused with 2071"] == "" || effects[paused] != "" || effects[heldUp] != "" {
			t.Errorf("after the alarm, its effects are %q", effects)
		}
	})
}
