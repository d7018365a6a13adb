package recovery

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// transitions has a row for each event, and a column for each phase. A cell has the next phase, and "+" if the state is stored first
// or "*" if it is stored last. "." means that the phase stays and nothing is stored.
const transitions = `
event         Idle     Holding   WaitingForRoom  Draining  Overdue
restart       .        .         Draining        .         Draining
restore       Holding+ Holding+  Holding+        Holding+  Holding+
loss          Holding+ Holding+  Holding+        Holding+  Holding+
message       .        .         .               .         .
inquire       .        .         .               .         .
denied        .        .         .               .         .
publication   .        .         .               .         .
dismissed     .        Holding+  WaitingForRoom+ Draining+ Overdue+
survey        .        .         .               .         .
tick          .        .         .               .         .
tick-answered .        Draining+ .               .         .
tick-late     .        Draining+ WaitingForRoom+ Draining+ Overdue+
tick-reported .        Draining+ WaitingForRoom+ Draining+ Idle+
no-room       WaitingForRoom .   .               WaitingForRoom WaitingForRoom
still-no-room .        .         .               .         .
room          .        .         Draining        .         .
copy-gone     .        .         Draining        .         .
not-empty     .        .         .               .         .
empty         .        .         .               Overdue*  .
never-empty   .        .         .               Overdue*  .
`

var (
	phaseNames = []string{Idle: "Idle", Holding: "Holding", WaitingForRoom: "WaitingForRoom", Draining: "Draining", Overdue: "Overdue"}
	full       = Refusal{QMgr: "KID", Queue: "KID", Reason: mqi.MQRC_Q_FULL}
)

var events = map[string]func(x *situation) Event{
	"restart":     func(x *situation) Event { return Started{x.s.Record(false), x.s.Original, x.f.Now} },
	"restore":     func(x *situation) Event { return Restored{x.s.Record(false), x.s.Original, HoldOn, false, x.f} },
	"loss":        func(x *situation) Event { message("KID", 8, 30)(x); return Loss{x.m, x.f} },
	"message":     func(x *situation) Event { message("KID", 1, 30)(x); return Heard{x.m, true} },
	"inquire":     func(x *situation) Event { return Inquire{Enabled: true, Facts: x.f} },
	"denied":      func(*situation) Event { return Denied{"X"} },
	"publication": func(x *situation) Event { return LimitStarted{x.f.Now} },
	"dismissed":   func(*situation) Event { return Dismissed{"TOP"} },
	"survey":      func(x *situation) Event { return Surveyed{x.f} },
	"tick":        func(x *situation) Event { return Tick{x.f} },
	"tick-answered": func(x *situation) Event {
		x.step(Denied{"X"})
		x.step(Denied{"KID"})
		return Tick{x.f}
	},
	"tick-late": func(x *situation) Event { x.f.Now = x.f.Now.Add(MaxHold); return Tick{x.f} },
	"tick-reported": func(x *situation) Event {
		f := x.f
		f.Links = map[pubsub.Peer]Link{peer("TOP"): {Reported: true}, peer("KID"): {Reported: true}, peer("X"): {Reported: true}}
		return Tick{f}
	},
	"no-room":       func(x *situation) Event { return NoRoom{&BlockedCopy{full, peer("KID"), 100, x.f.Now}, x.f.Now} },
	"still-no-room": func(x *situation) Event { return RoomChecked{full, true, x.f.Now.Add(enqueueTime)} },
	"room":          func(x *situation) Event { return RoomChecked{Now: x.f.Now} },
	"copy-gone":     func(x *situation) Event { return RoomChecked{full, true, x.f.Now.Add(2 * enqueueTime)} },
	"not-empty":     func(x *situation) Event { return QueueChecked{false, x.f.Now.Add(MaxHold)} },
	"empty":         func(x *situation) Event { return QueueChecked{true, x.f.Now} },
	"never-empty":   func(x *situation) Event { return QueueChecked{false, x.f.Now.Add(MaxHold + time.Second)} },
}

// paths lead from Idle to each phase. Partner X may be a forgotten child until it denies that.
var paths = map[Phase]string{
	Holding:        "loss inquire publication tick",
	Draining:       "loss inquire publication tick-answered",
	WaitingForRoom: "loss inquire publication tick-answered no-room",
	Overdue:        "loss inquire publication tick-answered empty",
}

func inPhase(t *testing.T, phase Phase) *situation {
	t.Helper()
	x := newSituation()
	partner("X")(x)
	for name := range strings.FieldsSeq(paths[phase]) {
		x.step(events[name](x))
	}
	if x.s.Phase != phase {
		t.Fatalf("the path to %s leads to %s", phaseNames[phase], phaseNames[x.s.Phase])
	}
	return x
}

// brokenInvariant returns an invariant of State that does not hold, or "".
func brokenInvariant(s State) string {
	queued := s.Phase == WaitingForRoom || s.Phase == Draining
	for name, holds := range map[string]bool{
		"Recovering": queued || s.Recovering == (s.Phase != Idle),
		"Awaited":    s.Recovering || len(s.Awaited) == 0,
		"Holders": (s.Holds() || len(s.Holders)+len(s.inquiries) == 0) &&
			!slices.ContainsFunc(s.Holders, func(p pubsub.Peer) bool { return !slices.Contains(s.Awaited, p) }),
		"Resumable": !s.Resumable || s.Recovering && !s.Holds(),
		"Deadline":  s.Deadline.IsZero() || s.Holds() || s.Resumable,
		"Blocked":   (s.Blocked != nil) == (s.Phase == WaitingForRoom),
		"DrainBy":   s.DrainBy.IsZero() != queued,
		"Expired":   !s.Expired || queued,
	} {
		if !holds {
			return name
		}
	}
	return ""
}

func TestEveryEventInEveryPhase(t *testing.T) {
	rows := strings.Split(strings.TrimSpace(transitions), "\n")[1:]
	if len(rows) != len(events) {
		t.Fatalf("%d rows for %d events", len(rows), len(events))
	}
	for _, row := range rows {
		cells := strings.Fields(row)
		for i, name := range phaseNames {
			x := inPhase(t, Phase(i))
			effects := x.step(events[cells[0]](x))
			got := phaseNames[x.s.Phase] + []string{StoreNothing: "", StoreFirst: "+", StoreLast: "*"}[effects.Store]
			if got == name {
				got = "."
			}
			if got != cells[i+1] {
				t.Errorf("%s in %s: got %s, want %s", cells[0], name, got, cells[i+1])
			}
		}
	}
}

// The driver opens a channel at BeginHold and closes it at EndHold, and publishers keep reading the old state.
func TestAnyOrderOfEventsKeepsTheInvariants(t *testing.T) {
	all := slices.Sorted(maps.Keys(events))
	for seed := range uint64(200) {
		rnd, x := rand.New(rand.NewPCG(seed, 1)), inPhase(t, Idle)
		var history []string
		for range 40 {
			name := all[rnd.IntN(len(all))]
			history = append(history, name)
			event := events[name](x)
			if name == "restart" || name == "restore" {
				x.s = State{}
			}
			before, text := x.s, fmt.Sprint(x.s, x.s.Blocked)
			effects := x.step(event)
			switch broken := brokenInvariant(x.s); {
			case broken != "":
				t.Fatalf("%v: the invariant of %s does not hold in %+v", history, broken, x.s)
			case effects.BeginHold != (x.s.Holds() && !before.Holds()), effects.EndHold != (before.Holds() && !x.s.Holds()):
				t.Fatalf("%v: wrong effects %+v", history, effects)
			case fmt.Sprint(before, before.Blocked) != text:
				t.Fatalf("%v: the old state has changed", history)
			}
		}
	}
}

func TestGate(t *testing.T) {
	const admin = "$SYS/MQ/INFO"
	verdictNames := []string{Pass: "pass", PassAndStartLimit: "limit", CheckRoom: "room", Hold: "hold", HoldAndStartLimit: "wait"}
	for _, tc := range []struct {
		why    string
		p      Publication
		noRoom bool
		want   string // in each phase
	}{
		{"local", Publication{Persistent: true}, false, "pass hold hold hold room"},
		{"after another has found no room", Publication{Persistent: true}, true, "hold hold hold hold hold"},
		{"local and nonpersistent", Publication{}, true, "pass limit limit limit limit"},
		{"local and administrative", Publication{Topic: admin, Persistent: true}, true, "pass pass pass pass pass"},
		{"queued", Publication{Queued: true, Persistent: true}, false, "pass wait room room room"},
		{"queued and nonpersistent", Publication{Queued: true}, false, "pass wait limit limit limit"},
		{"a replay", Publication{Queued: true, Persistent: true, Replay: true}, false, "pass wait limit limit limit"},
	} {
		var got []string
		for phase := range phaseNames {
			verdict := inPhase(t, Phase(phase)).s.Gate(tc.p, tc.noRoom)
			got = append(got, verdictNames[verdict])
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %v, want %s", tc.why, got, tc.want)
		}
	}
}

func TestStoredFormStays(t *testing.T) {
	for _, stored := range []string{
		`{"self":1}`,
		`{"self":1,"backlog":true}`,
		`{"self":1,"phase":"overdue","backlog":true,"resumable":true}`,
		`{"self":2,"predecessors":[1],"remembers":30,"phase":"holding","backlog":true,"trusted":true,"moved":true,` +
			`"restoredAt":"2026-12-25T00:00:00Z","bypassed":true,"dismissed":["X"]}`,
	} {
		var r Record
		if err := json.Unmarshal([]byte(stored), &r); err != nil {
			t.Fatal(err)
		}
		s, _ := State{}.Step(Started{Stored: r, Original: 1})
		if got, _ := json.Marshal(s.Record(r.Bypassed)); string(got) != stored {
			t.Errorf("got %s, want %s", got, stored)
		}
	}
}
