package audit

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// inputOf makes the definitions of lines such as "CHANNEL(SVRCONN) NAME MCAUSER=app". A line with a # is repeated for n numbers.
func inputOf(t *testing.T, n int, lines ...string) Input {
	in := Input{Account: func(user string) auth.Account { return auth.Account{Admin: user == "root"} }, Users: auth.NewUsers()}
	for _, line := range append(lines, "QMGR QM CHLAUTH=ENABLED CONNAUTH=") {
		for i := 0; i == 0 || i < n && strings.Contains(line, "#"); i++ {
			words := strings.Fields(strings.ReplaceAll(line, "#", fmt.Sprint(i)))
			d, err := objdef.New(attr.Kind(words[0]), words[1])
			if err != nil {
				t.Fatal(err)
			}
			for _, word := range words[2:] {
				keyword, value, _ := strings.Cut(word, "=")
				d.Set(keyword, value)
			}
			in.Definitions = append(in.Definitions, d)
		}
	}
	return in
}

const (
	svrconn    = "CHANNEL(SVRCONN) C# CHLTYPE=SVRCONN"
	mayConnect = "AUTHREC R# OBJTYPE=QMGR PROFILE=self ENTTYPE=PRINCIPAL ENTITY=u# AUTHLIST=CONNECT"
)

func TestCostFollowsTheNumberOfDefinitions(t *testing.T) {
	for name, lines := range map[string][]string{
		"a rule for each channel":    {svrconn, "CHLAUTH R# CHLAUTH=C# TYPE=USERMAP CLNTUSER=x# USERSRC=MAP MCAUSER=u#"},
		"a profile for each channel": {svrconn + " MCAUSER=u#", "CHLAUTH R# CHLAUTH=*C# TYPE=ADDRESSMAP ADDRESS=host# USERSRC=CHANNEL"},
		"users for all channels":     {svrconn, "CHLAUTH R# CHLAUTH=* TYPE=USERMAP CLNTUSER=x# USERSRC=MAP MCAUSER=u#"},
		"addresses for all channels": {svrconn, "CHLAUTH R# CHLAUTH=* TYPE=ADDRESSMAP ADDRESS=host# USERSRC=CHANNEL"},
		"partners for all receivers": {"CHANNEL(RCVR) C# CHLTYPE=RCVR",
			"CHLAUTH R# CHLAUTH=* TYPE=QMGRMAP QMNAME=Q# USERSRC=MAP MCAUSER=u#"},
	} {
		allocations := func(n int) float64 {
			in := inputOf(t, n, append(lines, mayConnect)...)
			return testing.AllocsPerRun(1, func() {
				if findings, err := Check(t.Context(), in); err != nil || len(findings) < n {
					t.Errorf("%s: %d findings for %d channels: %v", name, len(findings), n, err)
				}
			})
		}
		if small, large := allocations(40), allocations(400); large > 12*small {
			t.Errorf("%s: %.0f allocations, and %.0f for ten times the definitions", name, small, large)
		}
	}
}

func TestFindingCountsEachUserOnce(t *testing.T) {
	findings, err := Check(t.Context(), inputOf(t, 12, mayConnect, "CHANNEL(SVRCONN) C CHLTYPE=SVRCONN",
		"CHLAUTH A CHLAUTH=C TYPE=USERMAP CLNTUSER=u0 USERSRC=NOACCESS",
		"CHLAUTH B CHLAUTH=* TYPE=USERMAP CLNTUSER=other USERSRC=MAP MCAUSER=u9",
		"CHLAUTH C CHLAUTH=C* TYPE=BLOCKUSER USERLIST=u10",
		"CHLAUTH D CHLAUTH=D TYPE=USERMAP CLNTUSER=u1 USERSRC=NOACCESS"))
	want := "CHANNEL('C') admits clients without credentials:"
	for user := range strings.FieldsSeq("u1 u11 u2 u3 u4 u5 u6 u7") {
		want += "\n  from ADDRESS(*) as " + user + ", with CONNECT on QMGR(self)"
	}
	want += "\n  and 2 more"
	if err != nil || !slices.ContainsFunc(findings, func(f Finding) bool { return f.Text == want }) {
		t.Errorf("%v: %v", findings, err)
	}
}
