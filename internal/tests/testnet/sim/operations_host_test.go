package sim

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	restart          = "restart"
	crash            = "crash"
	fillDisk         = "fill the disk"
	cut              = "cut the network"
	resetConnections = "reset connections"
	restore          = "restore a backup"
	recreate         = "re-create from an export"
	readdress        = "change an address"

	machine = "machine" // a claim
)

var hostFaults = []operation{
	{name: restart, claim: machine, run: func(a action) { a.outage(pick(a.rand, quiesced, immediately)) }},
	{name: crash, claim: machine, run: func(a action) { a.outage(pick(a.rand, killed, powerCut)) }},
	{name: fillDisk, claim: machine, run: func(a action) {
		disk := a.node.process.Load().disk
		a.w.tell("%s: the disk is full", a.node)
		disk.setFree(pick[int64](a.rand, 0, 100<<10))
		time.Sleep(a.lasts)
		a.w.tell("%s: the disk has space again", a.node)
		disk.setFree(-1)
	}},
	{name: cut, run: func(a action) {
		defer a.w.cut(a.node, a.other)()
		if a.rand.IntN(2) == 0 {
			defer a.w.cut(a.other, a.node)()
		}
		time.Sleep(a.lasts)
	}},
	{name: resetConnections, run: func(a action) {
		a.w.tell("%s: its connections with %s are reset", a.node, a.other)
		a.w.net.Reset(a.node.ip, a.other.ip)
	}},
	{name: readdress, claim: machine, run: action.readdress},
	{name: restore, claim: machine, planned: true, traffic: []traffic{unheard}, run: action.backUpOrRestore},
	{name: recreate, claim: machine, planned: true, traffic: []traffic{unheard}, run: action.recreate},
}

func (w *world) cut(from, to *node) (heal func()) {
	w.tell("The network from %s to %s fails", from, to)
	reconnect := w.net.Cut(from.ip, to.ip)
	return func() {
		w.tell("The network from %s to %s works again", from, to)
		reconnect()
	}
}

func (a action) outage(how ending) {
	a.node.stop(how, a.rand.Uint64())
	time.Sleep(a.lasts + 50*time.Millisecond)
	a.node.start()
}

// readdress restarts a queue manager on another port. Each partner's channels are altered as soon as that partner runs.
func (a action) readdress() {
	n := a.node
	outage := a.part(restart, n)
	n.stop(quiesced, 0)
	time.Sleep(a.lasts)
	n.moves.Add(1)
	n.start(n.addressCommands(n).String())
	outage.end()
	a.once(fmt.Sprintf("ALTER CHANNEL(TO.%s.2) CHLTYPE(CLUSRCVR) CONNAME('%s')", n, n.connName())) // see addReceiver
	var partners sync.WaitGroup
	for _, o := range n.others() {
		partners.Go(func() { o.insist(o.addressCommands(n)...) })
	}
	partners.Wait()
	a.w.reach(addressChanged, true)
}

// addressCommands alters those of n's channels that have the address of a queue manager.
func (n *node) addressCommands(of *node) (s script) {
	alter := func(name, kind string) {
		s.add("ALTER CHANNEL(%s) CHLTYPE(%s) CONNAME('%s')", name, kind, of.connName())
	}
	switch {
	case n.member && of == n:
		alter("TO."+n.name, "CLUSRCVR")
	case n.member && of == n.repository():
		alter(n.channelTo(of), "CLUSSDR")
	case of != n && !(n.member && of.member):
		alter(n.channelTo(of), "SDR")
	}
	if slices.Contains(n.w.shape.bystanders, misnamedQueue) && of == n.misnamedPartner() {
		alter(misnamedQueue.on(n), "SDR")
	}
	return s
}
