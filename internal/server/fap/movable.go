package fap

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Obstacle is why a client cannot be moved now, as IMMREASN of DISPLAY APSTATUS.
type Obstacle string

// The obstacles.
const (
	NoObstacle       Obstacle = "NONE"
	NotReconnectable Obstacle = "NOTRECONN"
	InTransaction    Obstacle = "INTRANS"
	AwaitsMessages   Obstacle = "REPLY" // a move would lose messages that are meant for this client
)

const (
	// replyTimeout is how long a request without a reply keeps its client from moving.
	replyTimeout = 5 * time.Minute
	// maxRequests is how many open requests of a client are counted. Beyond it, the client stays for replyTimeout.
	maxRequests = 1024
	// returnWindow is how soon after a move a reconnection counts as a return.
	returnWindow = 30 * time.Second
)

// Client is the connections on one socket.
type Client struct {
	Connections []mqi.ID
	Obstacle    Obstacle
	Returns     int // moves in a row after which it came back
}

// Clients lists the connected clients.
func (s *Server) Clients() (out []Client) {
	for k, ids := range s.connectionsBySocket() {
		slices.SortFunc(ids, func(a, b mqi.ID) int { return bytes.Compare(a[:], b[:]) })
		out = append(out, Client{ids, k.obstacle(), int(k.returns.Load())})
	}
	return out
}

func (s *Server) connectionsBySocket() map[*socket][]mqi.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	bySocket := map[*socket][]mqi.ID{}
	for id, c := range s.convs {
		if !c.k.left.Load() {
			bySocket[c.k] = append(bySocket[c.k], id)
		}
	}
	return bySocket
}

func (k *socket) obstacle() Obstacle {
	if k.pinned.Load() || !k.again.Load() || !k.link.Load().shared {
		return NotReconnectable
	}
	switch inUnit, ownsDestination := k.ties(); {
	case inUnit || k.groups.any():
		return InTransaction
	case ownsDestination || k.readAhead.Load() || k.requests.open(k.s.opt.Clock.Now()):
		return AwaitsMessages
	}
	return NoObstacle
}

// ties combines Conn.Ties of all connections.
func (k *socket) ties() (inUnit, ownsDestination bool) {
	for _, c := range k.conversations() {
		if o := c.origin.Load(); o != nil {
			unit, owns := o.conn.Ties()
			inUnit, ownsDestination = inUnit || unit, ownsDestination || owns
		}
	}
	return inUnit, ownsDestination
}

// mobility is the part of a socket that moves depend on.
type mobility struct {
	move        atomic.Pointer[move] // under way or completed
	dispatching atomic.Bool          // the reader has a message
	left        atomic.Bool          // the client has been told to move
	cooperative atomic.Bool          // it understands wire.CodeCleanMove
	asyncPuts   atomic.Bool          // it makes puts that have no reply
	readAhead   atomic.Bool          // it may hold messages that its application has not got
	returns     atomic.Int32         // Client.Returns
	requests    requests
	groups      openGroups
}

// connTag identifies an application instance. IBM's clients get one at their first MQCONN and send it with later ones.
type connTag = [128]byte

// origin is what other goroutines may know of a conversation's connection.
type origin struct {
	conn Conn
	tag  connTag
}

// noteConnected records what an accepted MQCONN says about moves.
func (c *conv) noteConnected(sent, generated connTag) {
	k, tag := c.k, cmp.Or(sent, generated)
	returns, cooperative := wire.ParseMoveTag(tag, k.inst.QMgr)
	k.cooperative.Store(cooperative)
	if !cooperative {
		returns = k.s.departures.returns(tag, k.s.opt.Clock.Now())
	}
	k.returns.Store(max(k.returns.Load(), returns))
	c.origin.Store(&origin{c.conn, tag})
}

// notePut records a put of a movable client.
func (c *conv) notePut(md *mqi.MD, options int32, err error) {
	if c.k.pinned.Load() || failed(err) {
		return
	}
	if options&mqi.MQPMO_ASYNC_RESPONSE != 0 {
		c.k.asyncPuts.Store(true)
	}
	if options&mqi.MQPMO_LOGICAL_ORDER != 0 {
		c.k.groups.note(md, true)
	}
	if replyTo := strings.TrimSpace(md.ReplyToQ); replyTo != "" && md.MsgType != mqi.MQMT_REPLY {
		c.repeats = 0 // repeated puts would not be counted
		c.k.requests.add(replyTo, c.k.s.opt.Clock.Now())
	}
}

// noteGet records a message that a movable client was sent.
func (k *socket) noteGet(md *mqi.MD, gmo *mqi.GMO, readAhead bool, err error) {
	const browse = mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR
	if k.pinned.Load() || gmo.Options&browse != 0 {
		return
	}
	if cc, rc := mqi.Reason(err); cc == mqi.CCFailed || rc == mqi.MQRC_TRUNCATED_MSG_FAILED {
		return
	}
	if readAhead {
		k.readAhead.Store(true)
	}
	if gmo.Options&mqi.MQGMO_LOGICAL_ORDER != 0 {
		k.groups.note(md, false)
	}
	k.requests.replied(gmo.ResolvedQName)
}

// requests are the messages with a reply-to queue from which the client has not got a message since.
type requests struct {
	mu        invariants.Ranked[invariants.Leaf]
	list      []request // oldest first
	uncounted time.Time // until then, replies are due for requests that did not fit in the list
}

type request struct {
	replyTo string
	until   time.Time
}

func (r *requests) add(replyTo string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.expire(now); len(r.list) == maxRequests {
		r.uncounted = now.Add(replyTimeout)
		return
	}
	r.list = append(r.list, request{replyTo, now.Add(replyTimeout)})
}

// replied closes the newest request for a queue, so that one whose reply never comes can expire.
func (r *requests) replied(queue string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, open := range slices.Backward(r.list) {
		if open.replyTo == queue {
			r.list = slices.Delete(r.list, i, i+1)
			return
		}
	}
}

func (r *requests) open(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expire(now)
	return len(r.list) > 0 || now.Before(r.uncounted)
}

func (r *requests) expire(now time.Time) {
	for len(r.list) > 0 && now.After(r.list[0].until) {
		r.list = r.list[1:]
	}
}

// departures remembers the instances that were moved lately.
type departures struct {
	mu     invariants.Ranked[invariants.Leaf]
	recent map[connTag]departure
	pruned time.Time
}

type departure struct {
	until   time.Time
	returns int32 // including the one that may follow
}

func (d *departures) add(k *socket) {
	now, convs := k.s.opt.Clock.Now(), k.conversations()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.recent == nil {
		d.recent = map[connTag]departure{}
	}
	if now.Sub(d.pruned) > returnWindow {
		maps.DeleteFunc(d.recent, func(_ connTag, left departure) bool { return now.After(left.until) })
		d.pruned = now
	}
	for _, c := range convs {
		if o := c.origin.Load(); o != nil {
			d.recent[o.tag] = departure{now.Add(returnWindow), k.returns.Load() + 1}
		}
	}
}

func (d *departures) returns(tag connTag, now time.Time) int32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if left := d.recent[tag]; now.Before(left.until) {
		return left.returns
	}
	return 0
}
