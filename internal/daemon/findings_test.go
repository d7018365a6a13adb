package daemon

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func TestMemoryIsLowOnlyBeyondTight(t *testing.T) {
	for _, c := range []struct {
		live, held int64
		want       int
	}{{100, 200, 0}, {500, 900, 0}, {100, 1100, 0}, {500, 1100, 1}, {800, 900, 1}} {
		if got := memoryWarnings(c.live<<20, c.held<<20, 1000<<20); len(got) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestFindingsAndWarningsOfReplication(t *testing.T) {
	with := func(other api.NativeHAInstance, othersHadTime bool) []diagnosis.Finding {
		other.Name = "b"
		return instanceFindings("QM1", &api.NativeHA{Instance: "a", Instances: []api.NativeHAInstance{{Name: "a", InSync: true}, other}},
			othersHadTime)
	}
	behind := &recovery.Status{Status: recovery.Disconnected, Lag: 75, Remote: recovery.Group{Name: "west"}}
	for _, c := range []struct {
		findings []diagnosis.Finding
		want     string
	}{
		{with(api.NativeHAInstance{InSync: true}, true), `^\[\]$`},
		{with(api.NativeHAInstance{}, false), `^b Not in sync: .*; \[\]$`},
		{with(api.NativeHAInstance{}, true), `^b Not in sync: .*; \[instance b is not in sync`},
		{with(api.NativeHAInstance{Progress: "catching up"}, false), `^b Not in sync: it is catching up.*\[instance b is catching up\]`},
		{with(api.NativeHAInstance{NotReady: "no key"}, true), `^b Not ready: no key; \[instance b could not take over: no key\]`},
		{with(api.NativeHAInstance{InSync: true, Damaged: 2, Repairs: 1}, true),
			`^b Damaged data: 2 .*b Data repaired: .*\[the data is damaged in instance b .*repairs: 1`},
		{[]diagnosis.Finding{waitingFinding(&api.NativeHA{Instance: "a", Waiting: "b is away"})}, `^a No quorum: b is away; \[b is away\]`},
		{recoveryFindings(behind, behind.Warnings("")), `^west Disconnected: .*75 seconds behind; \[replication with group west`},
	} {
		got := ""
		for _, f := range c.findings {
			got += fmt.Sprintf("%s %s: %s; ", f.Name, f.Problem, f.Cause)
		}
		if got += fmt.Sprint(warningsOf(c.findings)); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
