package sim

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// groupAction is one run of an operation.
type groupAction struct {
	g         *groupWorld
	at, other *member
	rand      *rand.Rand
	lasts     time.Duration
}

// groupOperations each repair what they have done.
var groupOperations = map[string]func(groupAction){
	restart: func(a groupAction) { a.outage(pick(a.rand, quiesced, immediately), a.wait) },
	crash:   func(a groupAction) { a.outage(pick(a.rand, killed, powerCut), a.wait) },
	cut: func(a groupAction) {
		defer a.g.cut(a.at.node, a.other.node)()
		a.wait()
	},
	resetConnections: func(a groupAction) { a.g.net.Reset(a.at.ip, a.other.ip) },
	"slow the disk": func(a groupAction) {
		if p := a.at.process.Load(); p != nil {
			a.delay(&p.disk.extraSyncTime)
		}
	},
	"delay the watch":        func(a groupAction) { a.delay(&a.at.conn.Load().WatchLag) },
	"lose contact with etcd": func(a groupAction) { a.raise(&a.at.conn.Load().Cut) },
	"lose requests":          func(a groupAction) { a.raise(&a.at.conn.Load().Flaky) },
	"lose the lease":         func(a groupAction) { a.g.etcd.Expire(groupKeys + "active/" + a.at.name) },
	"lose the quorum": func(a groupAction) {
		defer a.g.etcd.LoseQuorum()()
		a.wait()
	},
	"compact": func(a groupAction) {
		_, _ = a.g.etcd.Connect(0).Client().Compact(background, a.g.etcd.Revision()) // nothing may have changed since the last time
	},
	"evict":                       groupAction.evict,
	"read the shared queue":       func(a groupAction) { a.at.take(sharedQueue, a.lasts) },
	"read the transmission queue": func(a groupAction) { pick(a.rand, a.g.members...).take(xmitq.IGQQueue, a.lasts) },
	"clear the transmission queue": func(a groupAction) {
		_ = a.at.try("CLEAR QLOCAL(" + xmitq.IGQQueue + ")") // one that fails may have had an effect
		a.g.locked(func() {
			for _, m := range a.g.sent {
				m.clearable = !m.large
			}
		})
	},
	"block the transmission queue": func(a groupAction) {
		a.block(a.g.members[0], xmitq.IGQQueue, pick(a.rand, "GET(DISABLED)", "MAXDEPTH(3)"))
	},
	"block the destination": func(a groupAction) { a.block(a.at, keptQueue, pick(a.rand, "PUT(DISABLED)", "MAXDEPTH(1)")) },
}

func (a groupAction) wait() { time.Sleep(a.lasts) }

func (a groupAction) raise(fault *atomic.Int32) {
	fault.Add(1)
	a.wait()
	fault.Add(-1)
}

func (a groupAction) delay(duration *atomic.Int64) {
	extra := pick[int64](a.rand, 10, 100, 1000) * int64(time.Millisecond)
	duration.Add(extra)
	a.wait()
	duration.Add(-extra)
}

func (a groupAction) block(at *member, queue, attribute string) {
	_ = at.try("ALTER QLOCAL(" + queue + ") " + attribute)
	a.wait()
	at.insist("ALTER QLOCAL(" + queue + ") GET(ENABLED) PUT(ENABLED) MAXDEPTH(5000)")
}

func (a groupAction) outage(how ending, meanwhile func()) {
	if a.at.claimed.Swap(true) {
		return
	}
	defer a.at.claimed.Store(false)
	a.at.outage(how, a.rand.Uint64(), meanwhile)
}

// evict spares A, which runs the commands for the group.
func (a groupAction) evict() {
	if a.at.index == 0 || a.at.evicted.Load() || a.lasts < 5*time.Second {
		return
	}
	a.outage(killed, func() {
		a.at.evicted.Store(true)
		for sharing.Evict(background, a.g.etcd.Connect(0).Client(), groupName, a.at.name) != nil {
			time.Sleep(time.Second)
		}
		a.g.reach(memberEvicted, true)
	})
}
