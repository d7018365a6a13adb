package qmgr

import (
	"context"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/store"
)

// DryRun is an MQPUT1 that passes the stages before commit and changes nothing. Its connection, units of work and
// publications point to it. They then record their decisions here, instead of taking places on queues, raising events,
// logging or advancing a cluster's workload.
type DryRun struct {
	Path      []*Def           // the definitions that name resolution passed
	Topic     string           // the full topic string, if the message is a publication
	CorrelID  mqi.ID           // that marks the message's destination on a transmission queue of a cluster or a group
	Routing   []string         // what routers decided
	Authority []string         // each check, with the records that decided it
	Denied    *access.Need     // what the user lacks authority for
	Forwards  []pubsub.Forward // the copies for other queue managers
	// ForwardsPersistent is set for a persistent publication that may go to other queue managers.
	ForwardsPersistent bool
	// Events are those that a trace would show. The puts come last, and only if the call succeeds.
	Events []trace.Event

	reserved map[*Queue]reservation
	arrived  []byte // see Receive
}

// reservation is the room that a dry run's messages would take on a queue.
type reservation struct {
	messages int
	bytes    int64
}

// Put runs the put as a user, and returns the error that MQCONN or MQPUT1 would return.
func (d *DryRun) Put(ctx context.Context, m *Manager, who auth.Identity, od *mqi.OD, md *mqi.MD, body []byte) error {
	c := &Conn{m: m, who: who, dry: d, handles: map[Handle]*handle{}}
	if err := c.mayConnect(); err != nil {
		return err
	}
	h, err := c.open(ctx, "MQPUT1", od, mqi.MQOO_OUTPUT)
	if err != nil {
		return err
	}
	p := putting{c: c, op: "MQPUT1", h: h, to: h, md: md, pmo: new(mqi.DefaultPMO()), body: body}
	rc := p.prepare()
	if rc == 0 {
		rc = p.checkMemory()
	}
	if rc == 0 {
		rc = p.stage()
	}
	if p.to != nil {
		h = p.to
	}
	if h.res.hop != nil {
		d.CorrelID = h.res.hop.CorrelID
	}
	for _, o := range h.res.path {
		d.Path = append(d.Path, o.Def())
	}
	if rc != 0 {
		return p.failure(rc)
	}
	d.addPuts(p.unit)
	return nil
}

// Receive is Put for a publication that arrives from another queue manager with a Forward.Header.
func (d *DryRun) Receive(m *Manager, topic string, header []byte) error {
	c, attrs := &Conn{m: m, dry: d}, m.subs.tree.ResolveAll(topic)
	pub := newPublication(m, topic, m.distributorHead(), nil)
	pub.arrival = &arrival{}
	pub.setDeliveryRule(&attrs)
	if attrs[pubsub.SUBSCOPE] == "QMGR" {
		copies := copier{m: m, dry: d}
		copies.traceExcluded(pub, nil, discard.SubscriptionScope, "")
		return nil
	}
	d.arrived = header
	p := putting{c: c, pmo: &mqi.PMO{}, head: pub.head, pub: pub}
	if rc := p.stageOnTopic(); rc != 0 {
		return mqi.E("publish", topic, rc)
	}
	d.addPuts(p.unit)
	return nil
}

// route takes the place of Distributor.Route.
func (d *DryRun) route(p *publication, interested []pubsub.Peer) []pubsub.Forward {
	if p.m.opt.Distributor == nil {
		return nil
	}
	list := p.m.opt.Distributor.Preview(p.topic, interested, p.persistent(), d.arrived)
	d.Forwards, d.ForwardsPersistent = append(d.Forwards, list...), p.persistent()
	return list
}

func (d *DryRun) addPuts(u *uow) {
	for _, put := range u.puts {
		d.Events = append(d.Events, *put.record.Event())
	}
}

// enqueue takes the place of Queue.reserve. The queue's limits apply to its messages and the dry run's together.
func (d *DryRun) enqueue(u *uow, q *Queue, n *newMsg, rec store.Rec, e *trace.Event) (rc mqi.RC) {
	if q.shared != nil {
		if rc = q.sharedRefusal(rec); rc != 0 {
			return rc
		}
	}
	cfg, taken, bytes := *q.cfg.Load(), d.reserved[q], n.header.With(n.size)
	cfg.maxDepth -= taken.messages
	q.under(func() { rc = q.refusal(&cfg, taken.bytes+bytes) })
	if rc == 0 {
		if d.reserved == nil {
			d.reserved = map[*Queue]reservation{}
		}
		d.reserved[q] = reservation{taken.messages + 1, taken.bytes + bytes}
		u.puts = append(u.puts, putRef{q: q, slot: uint32(bytes), record: observe.OfEvent(e)}) // it has no slot, and release needs its size
	}
	return rc
}

// release undoes enqueue.
func (d *DryRun) release(puts []putRef) {
	for _, p := range puts {
		taken := d.reserved[p.q]
		d.reserved[p.q] = reservation{taken.messages - 1, taken.bytes - int64(p.slot)}
	}
}

// granted records an authority check that has passed. d may be nil.
func (d *DryRun) granted(user string, n access.Need, by []string) {
	if d != nil && len(by) > 0 {
		need := n // only this copy escapes
		d.Authority = append(d.Authority, fmt.Sprintf("user %s has %s for %s (%s)", user, n.Auth, &need, strings.Join(by, ", ")))
	}
}

// deny refuses a call for lack of authority.
func deny(c *Conn, denial *access.Denial) error {
	if t := c.opt.topicClient; t != nil && !denial.GroupsUnknown && t.repeatsDenial() {
		return mqi.E(denial.Op, denial.Need.Name, mqi.MQRC_NOT_AUTHORIZED)
	}
	if c.dry == nil {
		return c.m.access.Deny(denial)
	}
	if denial.GroupsUnknown {
		c.dry.Authority = append(c.dry.Authority, "the directory does not answer, so the groups of user "+denial.User+" are unknown")
		return mqi.E(denial.Op, denial.Need.Name, mqi.MQRC_SECURITY_ERROR)
	}
	c.dry.Authority, c.dry.Denied = append(c.dry.Authority, denial.String()), &denial.Need
	return mqi.E(denial.Op, denial.Need.Name, mqi.MQRC_NOT_AUTHORIZED)
}
