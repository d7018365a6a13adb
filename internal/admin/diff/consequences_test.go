package diff_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

const grants = `DEFINE QLOCAL(APP.SECRET)
DEFINE QLOCAL(APP.A)
DEFINE QLOCAL(APP.B)
DEFINE QLOCAL(FEED)
DEFINE QLOCAL(HUB) USAGE(XMITQ)
DEFINE QREMOTE(FAR) RNAME(IN) RQMNAME(HUB)
DEFINE TOPIC(NEWS) TOPICSTR('news')
DEFINE TOPIC(SPORT) TOPICSTR('news/sport') PUB(DISABLED)
DEFINE SUB(READER) TOPICSTR('news') DEST(FEED)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') PRINCIPAL('bob') AUTHADD(GET,PUT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(APP.SECRET) PRINCIPAL('bob') AUTHADD(PUT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(FEED) GROUP('readers') AUTHADD(GET,DSP)
SET AUTHREC OBJTYPE(TOPIC) PROFILE(NEWS) PRINCIPAL('bob') AUTHADD(SUB)
SET AUTHREC OBJTYPE(TOPIC) PROFILE(SPORT) PRINCIPAL('bob') AUTHADD(PUB,SUB)
SET AUTHREC OBJTYPE(TOPIC) PROFILE('SP*') GROUP('fans') AUTHADD(SUB)`

func serviceOf(m *qmgr.Manager) *diff.Service {
	return diff.New(m, func() []executor.Command { return admin.Commands() })
}

func consequences(t *testing.T, m *qmgr.Manager, id auth.Identity, command string) *diff.Consequences {
	t.Helper()
	c, syntax := mqsc.ParseCommand(command)
	if syntax != nil {
		t.Fatal(syntax)
	}
	got, err := serviceOf(m).Consequences(t.Context(), id, c)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestOneCommandHasTheConsequencesThatDiffReports(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, strings.Split(grants, "\n")...)
	for command, want := range map[string][]string{
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(APP.SECRET) PRINCIPAL('bob')": {
			"User 'bob' gains GET on queue APP.SECRET. Before: PUT. After: GET, PUT, from AUTHREC PROFILE(APP.**) PRINCIPAL(bob)."},
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(APP.A) PRINCIPAL('bob') AUTHADD(INQ)": {"gains INQ and loses GET, PUT on queue APP.A."},
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') PRINCIPAL('bob')": {
			"loses GET, PUT on queue APP.A, APP.B. Before: GET, PUT. After: none.", "loses GET, PUT on any new queue that matches APP.**"},
		"SET AUTHREC OBJTYPE(QMGR) GROUP('ops') AUTHADD(CONNECT)":         {"Group 'ops' gains CONNECT on the queue manager."},
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(X) GROUP('mqm') AUTHADD(PUT)": {"Group 'mqm' is an administrator"},
		"DELETE AUTHREC OBJTYPE(TOPIC) PROFILE(SPORT) PRINCIPAL('bob')":   {"loses PUB on topic SPORT. Before: PUB, SUB. After: SUB, from"},
		"DELETE QLOCAL(FEED)": {"DEST(FEED) names no queue on this queue manager, so persistent publications to 'news' fail",
			"The authority record of GROUP(readers) is deleted with the queue. Group 'readers' loses DSP, GET"},
		"SET AUTHREC OBJTYPE(TOPIC) PROFILE('news') GROUP('ops') AUTHADD(PUB)": {
			"matches the profile news. A profile names topic objects, not topic strings. Group 'ops' gains PUB on any new topic object"},
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE('NONE.*') GROUP('ops') AUTHADD(PUT)": {"matches the profile NONE.*. Group 'ops' gains"},
		"SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('bbo') AUTHADD(CONNECT)":            {"finds no account or group for 'bbo'"},
		"DELETE QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) AUTHREC(NO)":                   {"Without it, retaining a publication fails with 2479"},
		"DELETE TOPIC(SYSTEM.BASE.TOPIC) AUTHREC(NO)":                            {"takes its attributes from the built-in defaults"},
		"DELETE QLOCAL(APP.SECRET) AUTHREC(NO)":                                  nil,
		"DELETE QLOCAL(HUB)":                                                     {"RQMNAME(HUB) names no queue"},
		"DELETE TOPIC(SPORT)": {"Topic 'news/sport' takes its attributes from TOPIC(NEWS) instead of PUB(DISABLED).",
			"Group 'fans' loses SUB on topic SPORT.", "is deleted with the topic. User 'bob' loses PUB on topic SPORT."},
		"ALTER QLOCAL(APP.A) MAXDEPTH(1)": nil,
	} {
		got := consequences(t, m, auth.System("x"), command)
		if len(got.Lines) != len(want) || got.Refusal != nil {
			t.Errorf("%s: %q", command, got)
			continue
		}
		report, err := serviceOf(m).Predict(t.Context(), auth.System("x"), []diff.Script{{Name: "script", Text: []byte(command)}})
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range got.Lines {
			if whole := text(t, report); !strings.Contains(line, want[i]) || !strings.Contains(whole, want[i]) {
				t.Errorf("%s: %q is not in both %q and\n%s", command, want[i], line, whole)
			}
		}
	}
	if got := consequences(t, m, auth.System("x"), "DELETE QLOCAL(MISSING)"); len(got.Refusal) == 0 {
		t.Errorf("no refusal: %q", got)
	}
}

func TestConsequencesAreLimitedAndNameOnlyWhatTheUserMayDisplay(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, strings.Split(grants, "\n")...)
	for i := range 30 {
		qmgrtest.MustRun(t, m, "x", fmt.Sprintf("DEFINE QALIAS(ALIAS%d) TARGET(FEED)", i))
	}
	if got := consequences(t, m, auth.System("x"), "DELETE QLOCAL(FEED)").Lines; len(got) != 21 || got[20] != "qmgrd diff lists 12 more." {
		t.Errorf("%q", got)
	}
	reader := auth.Identity{User: "ann", Groups: []string{"readers"}}
	for _, command := range []string{"DELETE QLOCAL(FEED)", "DELETE QLOCAL(HUB)",
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') PRINCIPAL('bob')"} {
		got := fmt.Sprint(consequences(t, m, reader, command))
		for _, hidden := range []string{"ALIAS", "READER", "FAR", "APP.A"} {
			if strings.Contains(got, hidden) || !strings.Contains(got, "objects that you may not display") {
				t.Errorf("%s: %s", command, got)
			}
		}
	}
}

func TestConsequencesRevealNoHiddenObjectThatACommandLeadsTo(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, strings.Split(grants, "\n")...)
	qmgrtest.MustRun(t, m, "x", "ALTER QLOCAL(APP.SECRET) BOQNAME(HIDDEN)")
	qmgrtest.MustRun(t, m, "x", "SET AUTHREC OBJTYPE(TOPIC) PROFILE(SPORT) GROUP('readers') AUTHADD(DSP)")
	reader := auth.Identity{User: "ann", Groups: []string{"readers"}}
	for _, command := range []string{"DEFINE QLOCAL(FEED) LIKE(APP.SECRET) REPLACE", "MOVE QLOCAL(FEED) TOQLOCAL(HUB)"} {
		c, syntax := mqsc.ParseCommand(command)
		if syntax != nil {
			t.Fatal(syntax)
		}
		if got, err := serviceOf(m).Consequences(t.Context(), reader, c); err == nil {
			t.Errorf("%s was tried: %q", command, got)
		}
	}
	got := fmt.Sprint(consequences(t, m, reader, "DELETE TOPIC(SPORT)"))
	if strings.Contains(got, "TOPIC(NEWS)") || !strings.Contains(got, "from the topic object above it instead of PUB(DISABLED)") {
		t.Error(got)
	}
}

func TestOnlyACommandThatCanHaveConsequencesCopiesTheDefinitions(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, strings.Split(grants, "\n")...)
	for command, want := range map[string]int{"ALTER QLOCAL(APP.A) MAXDEPTH(1)": 0, "ALTER QMGR MAXUMSGS(9)": 0, "DELETE SUB(READER)": 0,
		"ALTER QLOCAL(APP.A) BOQNAME(MISSING)": 1, "ALTER QMGR DEADQ(MISSING)": 1, "ALTER SUB(READER) DEST(APP.A)": 1,
		"DELETE QLOCAL(HUB)": 1} {
		c, syntax := mqsc.ParseCommand(command)
		if syntax != nil {
			t.Fatal(syntax)
		}
		copies := 0
		service := diff.New(m, func() []executor.Command { copies++; return admin.Commands() })
		if _, err := service.Consequences(t.Context(), auth.System("x"), c); err != nil || copies != want {
			t.Errorf("%s: %d copies, %v", command, copies, err)
		}
	}
}
