package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// savedCopy is a backup.
type savedCopy struct {
	data    *crashfs.FS
	taken   time.Time
	parents map[*node]*node
}

// backUp stops the queue manager, and copies its disk.
func (n *node) backUp() *savedCopy {
	n.stop(quiesced, 0)
	n.w.tell("%s: qmgrd backup", n)
	saved := &savedCopy{data: n.data, taken: time.Now()}
	n.w.locked(func() { saved.parents = n.w.currentParents() })
	n.data = n.copyOf(n.data)
	return saved
}

// backUpOrRestore takes a backup the first time. Like recreate, it stops a queue manager whose queues are empty.
func (a action) backUpOrRestore() {
	n := a.node
	if n.backup == nil {
		a.w.locked(func() { a.name = restart })
		n.backup = n.backUp()
		n.start()
		return
	}
	n.stop(quiesced, 0)
	time.Sleep(2*quietTime + a.lasts)
	a.restore(n.backup, a.rand.IntN(2) == 0)
	n.resetChannels(n.others()...)
	if n.member {
		n.insist("REFRESH CLUSTER(C)") // it may have been removed since the backup
	}
	a.perhapsDismissBystanders()
}

// restore starts a stopped queue manager from a backup, with the present PARENT and addresses.
func (a action) restore(saved *savedCopy, hold bool) {
	n, mode := a.node, backup.NoHold
	if hold {
		mode = backup.Hold
	} else if a.is(rehost) {
		mode = backup.Move
	}
	a.w.tell("%s: qmgrd restore --hold=%t", n, hold)
	a.w.reach(restoredWithHold, hold)
	a.w.reach(restoredWithoutHold, !hold)
	n.data = n.copyOf(saved.data)
	check(backup.MarkRestored(paths.Dir(a.w.dir, n.name), backup.Mark{Mode: mode}))
	var changes script
	a.w.locked(func() {
		a.saved, a.hold = saved, hold
		if hasParent(n) {
			changes = script{setParent(n.parent.name)}
		}
		for _, d := range a.w.between(0, a.period, []string{readdress}) {
			if d.began.After(saved.taken) {
				changes = append(changes, n.addressCommands(d.node)...)
			}
		}
	})
	a.startReplacement(changes.String())
}

func (a action) recreate() {
	n := a.node
	var definitions strings.Builder
	check(export.Write(context.Background(), n.process.Load().manager, &definitions, export.Options{}))
	n.stop(quiesced, 0)
	time.Sleep(2*quietTime + a.lasts)
	a.w.tell("%s: it is deleted, and created again from its export", n)
	n.backup = nil
	n.create()
	a.startReplacement(definitions.String())
	n.resetChannels(n.others()...)
	a.perhapsDismissBystanders()
}

func (a action) startReplacement(commands string) {
	a.w.locked(func() {
		a.started, a.reported = time.Now(), map[*node]time.Time{}
		if !a.is(rehost) {
			clear(a.node.newest)
		}
	})
	a.node.start(commands)
}

// resetChannels gets the channels between a replaced queue manager and its partners running. Cluster channels reset themselves.
func (n *node) resetChannels(partners ...*node) {
	reset := func(from, to *node) {
		var names []string
		if !from.member || !to.member {
			names = append(names, from.channelTo(to))
		}
		if slices.Contains(n.w.shape.bystanders, misnamedQueue) && from.misnamedPartner() == to {
			names = append(names, misnamedQueue.on(from))
		}
		for _, name := range names {
			from.insist("RESET CHANNEL("+name+")", startChannel(name))
		}
	}
	for _, o := range partners {
		reset(o, n)
		reset(n, o)
	}
}

// recoveryAdvice returns what qmgrd top says about a recovery, or "".
func (n *node) recoveryAdvice() string { return n.findingCause("Recovering subscriptions") }

// findingCause returns what qmgrd top says about a problem, or "".
func (n *node) findingCause(problem string) string {
	p := n.process.Load()
	if p == nil {
		return ""
	}
	for _, component := range qmgr.Components(p.manager) {
		if source, ok := component.(diagnosis.Source); ok {
			for _, f := range source.Findings(true) {
				if f.Problem == problem {
					return f.Cause
				}
			}
		}
	}
	return ""
}

func (a action) perhapsDismissBystanders() {
	if a.rand.IntN(2) == 0 {
		a.w.spawn(func() {
			time.Sleep(retryTime + punctual/2)
			a.dismissBystanders()
		})
	}
}

// offeredForReset returns the words of the sentence in which qmgrd top offers RESET QMGR.
func (n *node) offeredForReset() []string {
	for sentence := range strings.SplitSeq(n.recoveryAdvice(), ". ") {
		if strings.Contains(sentence, "RESET QMGR") {
			return strings.Fields(strings.ReplaceAll(sentence, ",", ""))
		}
	}
	return nil
}

// dismissBystanders runs RESET QMGR for each bystander for which it is offered.
func (a action) dismissBystanders() {
	offered := a.node.offeredForReset()
	for _, kind := range a.w.shape.bystanders {
		if name := kind.on(a.node); slices.Contains(offered, name) {
			err := a.node.try("RESET QMGR TYPE(PUBSUB) CHILD(" + name + ")")
			a.w.reach(guessDismissed, err == nil)
			a.w.locked(func() { a.dismissed = time.Now() })
		}
	}
}
