package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// shownValues returns one attribute of each row of a DISPLAY.
func shownValues(t *testing.T, m *qmgr.Manager, text, keyword string) (values []string) {
	t.Helper()
	cmd, err := mqsc.ParseCommand(text)
	if err != nil {
		t.Fatal(err)
	}
	if reply := executor.For(m).Execute(t.Context(), cmd, auth.System("mqm")); reply.Rows != nil {
		for row := range reply.Rows {
			for _, item := range row.Items {
				if item.Key == keyword {
					values = append(values, item.Val)
				}
			}
		}
	}
	return values
}

func TestRecordsOfOneProfileEqualAFilteredListing(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "mqm"})
	profiles := strings.Fields("A AB AB.C AB.C.D ABC * ** A* AB* AB.* AB.** AB.**.D **.D *.C AB.C* AB.C.** B.**")
	for _, p := range slices.Concat(profiles, []string{"GONE", "A*B"}) {
		qmgrtest.MustRun(t, m, "mqm", "SET AUTHREC PROFILE('"+p+"') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET)",
			"SET AUTHREC PROFILE('"+p+"') OBJTYPE(TOPIC) GROUP('g') AUTHADD(PUB)",
			"SET CHLAUTH('"+p+"') TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)")
	}
	qmgrtest.MustRun(t, m, "mqm", "DELETE AUTHREC PROFILE('A*B') OBJTYPE(QUEUE) GROUP('g')",
		"SET CHLAUTH('A*B') TYPE(ADDRESSMAP) ACTION(REMOVEALL)", "SET CHLAUTH(GONE) TYPE(ADDRESSMAP) ACTION(REMOVEALL)")
	records, rules := shownValues(t, m, "DISPLAY AUTHREC GROUP('g')", "PROFILE"), shownValues(t, m, "DISPLAY CHLAUTH(*)", "CHLAUTH")
	for _, asked := range append(profiles, "GONE", "B", "X.D", "AB.X") {
		compare := func(form, keyword string, all []string, matches func(have string) bool) {
			text := fmt.Sprintf(form, asked)
			want := slices.DeleteFunc(slices.Clone(all), func(have string) bool { return !matches(have) })
			if got := shownValues(t, m, text, keyword); !slices.Equal(got, want) {
				t.Errorf("%s shows %q, want %q", text, got, want)
			}
		}
		exact := func(have string) bool { return have == asked }
		compare("DISPLAY AUTHREC PROFILE('%s') GROUP('g') MATCH(EXACT)", "PROFILE", records, exact)
		compare("DISPLAY AUTHREC PROFILE('%s') GROUP('g')", "PROFILE", records, func(have string) bool {
			return auth.MatchProfile(have, asked) || objdef.Generic(asked, have)
		})
		compare("DISPLAY CHLAUTH('%s') MATCH(EXACT)", "CHLAUTH", rules, exact)
		compare("DISPLAY CHLAUTH('%s')", "CHLAUTH", rules, func(have string) bool { return auth.MatchStars(asked, have) })
		compare("DISPLAY CHLAUTH('%s') MATCH(ALL)", "CHLAUTH", rules, func(have string) bool { return auth.StarsOverlap(have, asked) })
	}
}

func TestLookupOfOneProfileSkipsOtherRecords(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "mqm"})
	for i := range 100 {
		for _, p := range []string{fmt.Sprintf("P%d.Q", i), fmt.Sprintf("P%d.*", i)} {
			qmgrtest.MustRun(t, m, "mqm", "SET AUTHREC PROFILE('"+p+"') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET)",
				"SET CHLAUTH('"+p+"') TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)")
		}
	}
	for _, class := range []objdef.Class{objdef.ClassAuthrec, objdef.ClassChlauth} {
		if n := len(m.Catalog().RecordsFor(class, "P42.Q")); n < 2 || n > 20 {
			t.Errorf("%d records of %s are candidates", n, class)
		}
	}
}
