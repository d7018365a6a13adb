package distpub_test

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// D moves from C to topic host B, which then crashes. A has heard of no epoch, and its put time precedes the move.
func TestRestartedHostUsesAnOldRouteOnlyForAMemberOfThatTime(t *testing.T) {
	shape := topology{members: []string{"A", "B", "C"}, hosts: []string{"B"}}
	for _, row := range []struct {
		name           string
		member         directory.Member
		viaNew, viaOld []string
	}{
		{"unchanged", directory.Member{QMID: "A"}, nil, []string{"x"}},
		{"after REFRESH CLUSTER", directory.Member{QMID: "A", Joins: 1}, nil, []string{"x"}},
		{"re-created", directory.Member{QMID: "A2"}, []string{"x"}, nil},
	} {
		t.Run(row.name, func(t *testing.T) {
			simulate(t, shape, 0, func(w *simulation) {
				a, b, d := w.sites["A"], w.sites["B"], w.sites["D"]
				w.stopped[[2]string{"B", "A"}] = true
				d.subscribe("S", "N/1")
				d.mqsc("ALTER QMGR PARENT(C)")
				w.settle()
				beforeMove := time.Now()
				d.mqsc("ALTER QMGR PARENT(B)")
				w.settle()
				w.identities.Store("A", row.member)
				b.crash()

				w.stopped[[2]string{"C", "D"}] = true
				a.skew.Store(int64(time.Until(beforeMove)))
				md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
				md.Persistence = mqi.MQPER_PERSISTENT
				must(w, a.conn.Put1(w.Context(), mover.Destination{Topic: "N/1"}.Descriptor(), &md, &pmo, []byte("x")))
				w.settle()
				w.equal("from the new parent", d.received(), row.viaNew...)
				clear(w.stopped)
				w.settle()
				w.equal("from the old parent", d.received(), row.viaOld...)
			})
		})
	}
}

// D moves from topic host B to A, whose publication without an epoch waits on B. B's epoch then rises while its directory lacks A.
func TestHostRemembersAMemberThatItsDirectoryLacksForAWhile(t *testing.T) {
	simulate(t, topology{members: []string{"A", "B", "C"}, hosts: []string{"B"}}, 0, func(w *simulation) {
		a, b, d := w.sites["A"], w.sites["B"], w.sites["D"]
		w.stopped[[2]string{"B", "A"}] = true
		b.mqsc("ALTER QLOCAL(" + pubs + ") GET(DISABLED)")
		d.subscribe("S", "N/1")
		d.mqsc("ALTER QMGR PARENT(B)")
		w.settle()
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		md.Persistence = mqi.MQPER_PERSISTENT
		must(w, a.conn.Put1(w.Context(), mover.Destination{Topic: "N/1"}.Descriptor(), &md, &pmo, []byte("x")))
		clear(w.stopped)
		w.settle()
		d.mqsc("ALTER QMGR PARENT(A)")
		w.settle()

		b.unknown.Store("A", true)
		b.directoryChanged()
		w.settle()
		b.mqsc("ALTER QMGR PARENT(TYPO)") // raises the epoch
		w.settle()
		b.unknown.Clear()
		b.crash()
		b.mqsc("ALTER QLOCAL(" + pubs + ") GET(ENABLED)")
		w.settle()
		w.equal("after the move", d.received(), "x")
	})
}
