package gauge

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
)

func TestALevelEndsBelowWhereItBegins(t *testing.T) {
	level := alarm.Normal
	for _, step := range []struct {
		percent int64
		want    alarm.Level
	}{{79, alarm.Normal}, {80, alarm.Full}, {84, alarm.Full}, {89, alarm.Critical}, {87, alarm.Critical}, {86, alarm.Crowded},
		{82, alarm.Full}, {84, alarm.Full}, {78, alarm.Full}, {77, alarm.Normal}} {
		if level = levelOf(step.percent*10, 1000, level); level != step.want {
			t.Fatalf("at %d%% the level is %s, want %s", step.percent, level, step.want)
		}
	}
}
