package netview

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"unicode"
)

func linked(name string, partners ...string) *Report {
	r := &Report{Name: name}
	for _, to := range partners {
		r.Links = append(r.Links, Link{To: to, Channel: name + "." + to, Status: "RUNNING"})
	}
	return r
}

func TestAnotherRouteIsTriedAndTheSilentOneIsNamed(t *testing.T) {
	view := Explore(linked("A", "B", "C", "D"), func(path []string) Answer {
		return map[string]Answer{"B": {Report: linked("B", "C")}, "C": {Reason: "from A: lost", Silent: true}, "BC": {Report: linked("C")},
			"D": {Report: linked("B")}}[strings.Join(path, "")]
	})
	const want = `A  OK
│  → B: A.B RUNNING
│  → C: A.C RUNNING
│  → D: A.D RUNNING
├─ B  OK
│  │  → C: B.C RUNNING
│  └─ C  WARNING
│        ! No answer: route from A: lost
└─ D  UNKNOWN
      ? on A, that name leads to queue manager B

Queue managers: 2 ok, 1 warning, 1 unknown
`
	if got := view.Text(0); got != want {
		t.Error(got)
	}
}

func TestRelationsBesideTheRouteAreShown(t *testing.T) {
	local := &Report{Name: "A", Relations: []Relation{{Kind: Child, QMgr: "B"}}}
	moving := &Report{Name: "B", Relations: []Relation{{Kind: Parent, QMgr: "A", Status: "STOPPING"},
		{Kind: Parent, QMgr: "C", Status: "STARTING"}, {Kind: Cluster, QMgr: "B", In: "SALES"}}}
	text := Explore(local, func([]string) Answer { return Answer{Report: moving} }).Text(0)
	if !strings.Contains(text, "B  OK  (child of A, child of C: STARTING, cluster SALES)") {
		t.Error(text)
	}
}

func TestFindingDoesNotHideThatAReportIsPartial(t *testing.T) {
	text := Explore(&Report{Name: "A", Partial: true, Findings: []Finding{{Problem: "Full"}}}, nil).Text(0)
	if !strings.Contains(text, "A  WARNING\n   ? you are not an administrator") {
		t.Error(text)
	}
}

func TestEndlessNetworksStopAtTheLimits(t *testing.T) {
	chain := Explore(linked("0", "1"), func(path []string) Answer {
		return Answer{Report: linked(fmt.Sprint(len(path)), fmt.Sprint(len(path)+1))}
	})
	if chain.Count(OK) != MaxHops+1 || chain.Count(Unknown) != 1 {
		t.Error(chain.summary())
	}
	var asked atomic.Int32
	tree := Explore(linked("Q", "Q0"), func(path []string) Answer {
		asked.Add(1)
		name := path[len(path)-1]
		return Answer{Report: linked(name, "Q", "Q0", name+"0", name+"1")}
	})
	if !tree.Truncated || len(tree.Managers) != MaxManagers || asked.Load() != MaxManagers-1 {
		t.Error(tree.summary(), asked.Load())
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	for _, text := range []string{``, `{}`, `{"wait":31}`, `{"wait":1,"path":["A"]}`, `{"wait":1,"path":["B","C","B"]}`,
		`{"wait":1,"path":[""]}`, `{"wait":1,"path":["B "]}`} {
		if _, err := DecodeRequest([]byte(text), "A"); err == nil {
			t.Errorf("accepted %s", text)
		}
	}
}

// FuzzMessages also checks that nothing from another queue manager controls the terminal.
func FuzzMessages(f *testing.F) {
	f.Add(`{"wait":1,"path":["B"]}`)
	f.Add(`{"reason":"\u001b[2J\n"}`)
	f.Add(strings.ReplaceAll(`{"report":{"name":"B","relations":[{"kind":X,"qmgr":X,"in":X,"status":X},{}],
		"links":[{"to":X,"channel":X,"status":X,"obstacle":X}],"findings":[{"name":X,"cause":X}],"recent":[{"problem":X}]}}`,
		"X", `"\u001b[2J\u009b\u202e\r\n"`))
	f.Fuzz(func(t *testing.T, data string) {
		if r, err := DecodeRequest([]byte(data), "A"); err == nil && (len(r.Path) > MaxHops || r.Wait > MaxWait) {
			t.Fatal(r)
		}
		var answer Answer
		if json.Unmarshal([]byte(data), &answer) != nil {
			return
		}
		view := Explore(linked("A", "B"), func([]string) Answer { return answer })
		lines, text := 2, view.Text(0)
		for _, m := range view.Managers {
			lines += 1 + len(m.details()) + len(m.Recent)
		}
		if strings.Count(text, "\n") != lines || strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) }) {
			t.Errorf("%q", text)
		}
	})
}

func TestNarrowDrawingBreaksBetweenWordsAndKeepsItsLines(t *testing.T) {
	retrying := Finding{Kind: "channel", Name: "A.B", Problem: "Retrying", Cause: "the connection was refused",
		Effects: []Finding{{Kind: "queue", Name: "B", Problem: "Full", Cause: "depth 5000 of 5000"}}}
	v := View{Managers: []Manager{{Report: Report{Name: "A", Findings: []Finding{retrying, retrying.Effects[0]}}, State: Problem},
		{Report: Report{Name: "B"}, State: Unknown, Via: "A"}}}
	const want = `A  PROBLEM
│  ! Retrying: channel A.B: the
│    connection was refused
│    ↳ Full: queue B: depth 5000 of
│      5000
└─ B  UNKNOWN
`
	if got := v.Text(36); !strings.HasPrefix(got, want) {
		t.Error(got)
	}
}

func TestATerminalShowsAFewRecentEventsInFull(t *testing.T) {
	old := Finding{Problem: "Refused with 2085", Cause: strings.Repeat("word ", 50) + "end"}
	v := View{Managers: []Manager{{Report: Report{Name: "A", Recent: []Finding{old, old, old, old, old}}, State: OK}}}
	if got := v.Text(80); strings.Count(got, "end\n") != 3 || !strings.Contains(got, "end\n   · Recently: 2 more\n\nqmgrd top") {
		t.Error(got)
	}
	if got := v.Text(0); strings.Count(got, "end\n") != 5 {
		t.Error(got)
	}
}
