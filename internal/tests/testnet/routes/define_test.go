package routes

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// object is a queue, alias or remote queue to which a message is put.
type object struct {
	kind, name string
	at         *site
	shared     bool
}

// command returns an MQSC command for the object.
func (o object) command(verb, attributes string) string {
	if o.shared {
		attributes += " QSGDISP(SHARED)"
	}
	if o.shared && verb == "DEFINE" {
		attributes += " CFSTRUCT(APP)"
	}
	return fmt.Sprintf("%s %s(%s) %s", verb, o.kind, o.name, attributes)
}

// definitions creates the objects of many trials in steps, because later ones refer to earlier ones on other queue managers.
type definitions struct {
	*network
	awaitShared, links, awaitLinks []func()
}

func (d *definitions) run() {
	for _, step := range [][]func(){d.awaitShared, d.links, d.awaitLinks} {
		d.runScripts()
		for _, f := range step {
			f()
		}
	}
}

// create defines an object. Every queue has PROPCTL(NONE), so that a get which relies on the queue's default loses properties.
func (d *definitions) create(o object, attributes string) object {
	if o.kind == "QLOCAL" {
		attributes += " PROPCTL(NONE)"
	}
	o.at.define("%s", o.command("DEFINE", attributes))
	if o.shared {
		d.awaitShared = append(d.awaitShared, func() {
			for _, member := range []string{"A", "B"} {
				d.sites[member].WaitFor(o.command("DISPLAY", ""), "QUEUE("+o.name+")")
			}
		})
	}
	return o
}

// link runs a command once the queues exist.
func (d *definitions) link(s *site, format string, a ...any) {
	d.links = append(d.links, func() { s.define(format, a...) })
}

func (d *definitions) await(s *site, display, text string) {
	d.awaitLinks = append(d.awaitLinks, func() { s.WaitFor(display, text) })
}

// defineTrial works backwards from the destination. Each route gets the object at which the next one begins.
func (d *definitions) defineTrial(x *trial) {
	last := x.legs[len(x.legs)-1]
	x.origin = d.sites[x.legs[0].from]
	x.reference = d.create(object{kind: "QLOCAL", name: x.name("REFERENCE"), at: x.origin}, "")
	d.create(object{kind: "QLOCAL", name: x.name("REPLY"), at: x.origin}, "")
	x.destination = object{kind: "QLOCAL", name: x.name("OUT"), at: d.sites[last.to], shared: last.route == shared}
	if x.blockage != absent {
		d.create(x.destination, map[blockage]string{full: "MAXDEPTH(0)", disabled: "PUT(DISABLED)", small: "MAXDEPTH(2)"}[x.blockage])
	}
	next := x.destination
	for i := len(x.legs) - 1; i >= 0; i-- {
		next = d.defineLeg(x, i, next)
	}
	x.entry = next.name
}

func (d *definitions) defineLeg(x *trial, i int, next object) object {
	l := x.legs[i]
	from, to := d.sites[l.from], d.sites[l.to]
	entry := object{kind: "QLOCAL", name: x.name(fmt.Sprint("IN", i)), at: from, shared: i > 0 && x.legs[i-1].route == shared}
	switch l.route {
	case alias:
		entry.kind = "QALIAS"
		return d.create(entry, "TARGET("+next.name+")")
	case channel, igq, retry:
		if l.route == retry {
			x.gates = append(x.gates, next)
			if next != x.destination || x.blockage != absent {
				d.link(to, "%s", next.command("ALTER", "PUT(DISABLED)"))
			}
		}
		entry.kind = "QREMOTE"
		return d.create(entry, fmt.Sprintf("RNAME(%s) RQMNAME(%s)", next.name, to.Name))
	case cluster:
		d.link(to, "%s", next.command("ALTER", "CLUSTER(CL)"))
		d.awaitLinks = append(d.awaitLinks, func() { d.awaitClusterQueue(from, next.name) })
		if i == 0 || x.legs[i-1].route == alias {
			return object{kind: "QCLUSTER", name: next.name, at: from}
		}
		entry.kind = "QALIAS" // a message that is addressed to a queue manager needs an object there
		return d.create(entry, "TARGET("+next.name+")")
	case topic, hierarchy, clusTopic:
		text := map[route]string{topic: "local", hierarchy: "tree", clusTopic: "clustered"}[l.route] + "/" + entry.name + "/news"
		from.define("DEFINE TOPIC(%s) TOPICSTR('%s')", entry.name, text)
		d.link(to, "DEFINE SUB(%s) TOPICSTR('%s') DEST(%s) DESTCORL(%s) PSPROP(MSGPROP) SUBSCOPE(%s)", entry.name, text, next.name,
			strings.Repeat("0", 48), map[bool]string{true: "QMGR", false: "ALL"}[l.route == topic])
		if l.route != topic {
			d.await(from, fmt.Sprintf("DISPLAY SUB(*) SUBTYPE(PROXY) WHERE(TOPICSTR EQ '%s')", text), text)
		}
		entry.kind = "QALIAS"
		return d.create(entry, "TARGTYPE(TOPIC) TARGET("+entry.name+")")
	case stream:
		x.originals = append(x.originals, entry)
		return d.create(entry, "STRMQOS(MUSTDUP) STREAMQ("+next.name+")")
	case flow:
		d.link(from, `DEFINE FLOW(%[1]s)
DEFINE FNODE(IN) FLOW(%[1]s) NTYPE(MQINPUT) QNAME(%[1]s) LOGORDER(NO)
DEFINE FNODE(OUT) FLOW(%[1]s) NTYPE(MQOUTPUT) QNAME(%[2]s)
DEFINE FWIRE(%[1]s) FROM(IN) TO(OUT)
START FLOW(%[1]s)`, entry.name, next.name)
		x.flows = append(x.flows, entry)
		return d.create(entry, "BOTHRESH(3)")
	case move:
		x.moves = append(x.moves, [2]object{entry, next})
		return d.create(entry, "")
	}
	return next // a shared queue is the next route's own, and a delay needs no object
}

// awaitClusterQueue waits until a partial repository has learned of a queue. It asks for one when an application opens it.
func (d *definitions) awaitClusterQueue(s *site, name string) {
	testnet.Eventually(d, fmt.Sprintf("cluster queue %s on %s", name, s.Name), func() bool {
		q, err := s.connection().Open(d.Context(), name, mq.Output)
		return err == nil && q.Close(d.Context()) == nil || errors.Is(err, mq.Reason(mqi.MQRC_CLUSTER_PUT_INHIBITED))
	})
}
