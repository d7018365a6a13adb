package diagnosis

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestEachProblemComesWithItsCause(t *testing.T) { synctest.Test(t, examineProblems) }

func examineProblems(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, "DEFINE QLOCAL(FULL) MAXDEPTH(1) GET(DISABLED)", "DEFINE QLOCAL(UNREAD)", "DEFINE QLOCAL(WORK)",
		"ALTER QMGR MAXMSGL(20000000)", "DEFINE QLOCAL(BIG) MAXFSIZE(20) MAXMSGL(20000000)")
	expect := func(channels []Channel, want ...string) {
		t.Helper()
		got := Abridge((&Examiner{Manager: m}).Examine(context.Background(), channels, true))
		if !slices.EqualFunc(got, want, func(f Finding, pattern string) bool { return regexp.MustCompile(pattern).MatchString(fmt.Sprint(f)) }) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
	expect([]Channel{{"A", "RUNNING", ""}})
	expect(slices.Repeat([]Channel{{"A", "STOPPED", ""}}, maxPerProblem+3), append(slices.Repeat([]string{"A Stopped"}, maxPerProblem), "3 more")...)
	expect(append(slices.Repeat([]Channel{{"A", "STOPPED", ""}}, maxPerProblem+1), Channel{"B", "STOPPED", "failed"}),
		append([]string{"true channel  Stopped 2 more"}, slices.Repeat([]string{"A Stopped"}, maxPerProblem)...)...)
	var c *qmgr.Conn
	for range manyConnections {
		var err error
		c, err = m.Connect(t.Context(), auth.System("ann"), qmgr.ConnectOptions{ApplName: "leaky", ConnName: "192.0.2.1"})
		if err != nil {
			t.Fatal(err)
		}
	}
	for queue, options := range map[string]int32{"BIG": 0, "FULL": 0, "UNREAD": 0, "WORK": mqi.MQPMO_SYNCPOINT} {
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.ObjectName, pmo.Options = queue, options
		if err := c.Put1(t.Context(), &od, &md, &pmo, make([]byte, map[string]int{"BIG": 17 << 20}[queue])); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(2 * oldAge)
	expect([]Channel{{"A", "RETRYING", "refused"}}, "true channel A Retrying refused", "true queue BIG Size limit 85% of MAXFSIZE",
		"true queue FULL Full .*gets are disabled",
		"UNREAD No consumer .*no application", `Old unit of work leaky \(user ann\).* on WORK`, "leaky Many connections 100 as user ann from 192.0.2.1")
}

func TestProblemsOfTheDisk(t *testing.T) {
	for _, c := range []struct {
		stats      store.Stats
		putRefused bool
		disk       vfs.Space
		want       string
	}{
		{store.Stats{}, false, vfs.Space{}, `^\[\]$`},
		{store.Stats{SpaceForPuts: 9e7, SpaceWarning: 8e7}, false, vfs.Space{Total: 1e9, Free: 1e8}, `^\[\]$`},
		{store.Stats{SpaceForPuts: 9e7, SpaceWarning: 8e7}, false, vfs.Space{Total: 1e9, Free: 99e6}, "nearly full less than 10% .*99 MB"},
		{store.Stats{SpaceForPuts: 7e7, SpaceWarning: 8e7}, false, vfs.Space{}, "false .* Disk nearly full about 70 MB"},
		{store.Stats{SpaceForPuts: 7e7, SpaceWarning: 8e7}, true, vfs.Space{}, "true .* Disk full"},
		{store.Stats{SpaceWarning: 8e7}, false, vfs.Space{}, "true .* Disk full .* the disk is full"},
	} {
		if got := fmt.Sprint(OfDisk("QM1", c.stats, c.putRefused, c.disk)); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestDetailOfAnUnknownName(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{}, "DEFINE QLOCAL('Orders')", "DEFINE QALIAS(TO.QUEUE) TARGET(ORDERS)",
		"DEFINE QALIAS(TO.TOPIC) TARGTYPE(TOPIC) TARGET(NEWS)")
	for _, c := range []struct {
		reason       discard.Reason
		opened, want string
	}{
		{discard.UnknownObject, "ORDERS", "ORDERS, but there is a queue Orders"},
		{discard.UnknownObject, "ORDER", "ORDER"},
		{discard.UnknownAliasTarget, "TO.QUEUE", "ORDERS, but there is a queue Orders"},
		{discard.UnknownAliasTarget, "TO.TOPIC", "NEWS"},
	} {
		if got := NameDetail(m, c.reason, "", c.opened); got != c.want {
			t.Errorf("%s: got %q, want %q", c.opened, got, c.want)
		}
	}
}

func TestSystemQueuesWithApplicationsMessagesAreNotInternal(t *testing.T) {
	for internal, names := range map[bool][]string{
		false: {"ORDERS", "ADMIN.Q", qmgr.InboxPrefix + "1", qmgr.PublicationQueue, "SYSTEM.MANAGED.DURABLE.1", "SYSTEM.DDELAY.LOCAL.QUEUE",
			"SYSTEM.BROKER.AGGR.REPLY", "SYSTEM.BROKER.AGGR.P.UNKNOWN", "SYSTEM.DEAD.LETTER.QUEUE", "SYSTEM.CLUSTER.TRANSMIT.QUEUE",
			"SYSTEM.QSG.TRANSMIT.QUEUE", "SYSTEM.DEFAULT.LOCAL.QUEUE", "SYSTEM.OF.A.NEW.FEATURE"},
		true: {"SYSTEM.RETAINED.PUB.QUEUE", "SYSTEM.ADMIN.QMGR.EVENT", "SYSTEM.BROKER.AGGR.TIMEOUT", "SYSTEM.CHANNEL.SYNCQ",
			"SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.DURABLE.SUBSCRIBER.QUEUE"},
	} {
		for _, name := range names {
			if IsInternalQueue(name) != internal {
				t.Errorf("%s: want %v", name, internal)
			}
		}
	}
}

func TestRefusalHasEndedAMinuteAfterTheLastOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := qmgrtest.Start(t, qmgr.Options{})
		c, err := m.Connect(t.Context(), auth.System("ann"), qmgr.ConnectOptions{ApplName: "shop"})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			od := mqi.DefaultOD()
			od.ObjectName = "MISSING"
			if _, err := c.Open(t.Context(), &od, mqi.MQOO_OUTPUT); err == nil {
				t.Fatal("the queue exists")
			}
			for _, ended := range []bool{false, true} {
				if got := Abridge((&Examiner{Manager: m}).Examine(t.Context(), nil, true)); len(got) != 1 || got[0].Ended != ended {
					t.Errorf("got %+v, want one finding with Ended %v", got, ended)
				}
				time.Sleep(quietPeriod)
			}
		}
	})
}
