package alarm

import (
	"math"
	"strings"
	"testing"
)

func TestWhatEachLevelRefuses(t *testing.T) {
	const (
		full    = Definition | Retained | Backlog | Script
		crowded = full | Resource | Topic | ManySessions
	)
	for r, want := range map[Reading]Work{
		{Limited: true}:                             0,
		{Limited: true, Short: true}:                UnusedTopic,
		{Limited: true, Level: Full}:                full,
		{Limited: true, Level: Crowded}:             crowded,
		{Limited: true, Level: Critical}:            crowded | AdminResource | Put | RetainedCopy,
		{Limited: true, Level: Critical, Off: true}: 0,
		{Level: Full}:                               Retained,
		{Level: Critical}:                           Retained | Topic | ManySessions | Script,
	} {
		var a Alarm
		a.Set(r)
		for work := Definition; work <= RetainedCopy; work <<= 1 {
			if got := a.Check(work) != nil; got != (want&work != 0) {
				t.Errorf("%#v: work %b is refused: %t", r, work, got)
			}
		}
	}
}

func TestARefusalIsCountedAndNamesTheRemedy(t *testing.T) {
	doubts := 0
	a := Alarm{Doubt: func() { doubts++ }}
	a.Set(Reading{Level: Full, Limited: true, Used: 200 << 20, Limit: 256 << 20})
	text := a.Check(Backlog).Error()
	for _, want := range []string{"memory level is full", "200 MiB", "limit of 256 MiB", Remedy} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
	if count, _ := a.Refusals(); count != 1 || doubts != 1 {
		t.Errorf("%d refusals, %d doubts", count, doubts)
	}
}

func TestAShortRequestIsNeverRefused(t *testing.T) {
	var a Alarm
	a.Set(Reading{Level: Critical, Limited: true})
	request, steps := a.Watch(Script), 1
	for request.Check() == nil && steps < 1000 {
		steps++
	}
	a.Set(Reading{})
	if steps != stepsPerCheck || request.Check() == nil {
		t.Errorf("it ended at step %d, or went on afterwards", steps)
	}
}

func TestReportsAreBoundedOnlyUnderALimit(t *testing.T) {
	for r, want := range map[Reading]int{{Spare: 1}: math.MaxInt, {Limited: true, Off: true}: math.MaxInt,
		{Limited: true, Spare: 70_000}: 7000, {Limited: true, Spare: -1}: minRows} {
		var a Alarm
		a.Set(r)
		if got := a.Rows(10); got != want {
			t.Errorf("%#v: %d rows, want %d", r, got, want)
		}
	}
}
