package qmgr

import (
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// Connections admits, lists and ends the connections of a queue manager.
type Connections struct {
	mu    invariants.Ranked[invariants.Leaf]
	byID  map[connID]*Conn
	ended chan struct{} // closed and replaced when a connection ends

	lastNumber atomic.Uint32
	quiescing  atomic.Bool // new applications are refused, and calls with FAIL_IF_QUIESCING fail
	stopping   atomic.Bool // all connections are refused

	clients  atomic.Pointer[ClientHost]
	puts     putgate.Gate
	owedPuts putgate.Putter // see owedQueues.Begin
}

// connID is the unique part of a connection's identifier, which DISPLAY CONN shows as CONN.
type connID [8]byte

// Connections returns the owner of the queue manager's connections.
func (m *Manager) Connections() *Connections { return &m.conns }

func (cs *Connections) init() { cs.byID, cs.ended = map[connID]*Conn{}, make(chan struct{}) }

// admit registers a connection, unless the queue manager is stopping.
func (cs *Connections) admit(c *Conn) mqi.RC {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	switch {
	case cs.stopping.Load():
		return mqi.MQRC_Q_MGR_STOPPING
	case cs.quiescing.Load() && c.delaysQuiesce():
		return mqi.MQRC_Q_MGR_QUIESCING
	}
	cs.byID[connID(c.id[16:])] = c
	return 0
}

func (cs *Connections) remove(c *Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.byID, connID(c.id[16:]))
	close(cs.ended)
	cs.ended = make(chan struct{})
}

// list returns the connections in no order.
func (cs *Connections) list() []*Conn {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.AppendSeq(make([]*Conn, 0, len(cs.byID)), maps.Values(cs.byID))
}

// sorted returns the connections, oldest first.
func (cs *Connections) sorted() []*Conn { return oldestFirst(cs.list()) }

func oldestFirst(list []*Conn) []*Conn {
	slices.SortFunc(list, func(a, b *Conn) int { return cmp.Compare(a.num, b.num) })
	return list
}

// withID returns the connection that DISPLAY CONN shows with this CONN, or nil.
func (cs *Connections) withID(text string) *Conn {
	id, err := hex.DecodeString(text)
	if err != nil || len(id) != len(connID{}) {
		return nil
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.byID[connID(id)]
}

// Stop breaks the connection that DISPLAY CONN shows with EXTCONN and CONN. extConn may be empty.
func (cs *Connections) Stop(extConn, id string) error {
	c := cs.withID(id)
	if c == nil || extConn != "" && !strings.EqualFold(hex.EncodeToString(c.id[:16]), extConn) {
		return mqi.E("STOP CONN", id, mqi.MQRC_HCONN_ERROR)
	}
	c.Break()
	return nil
}

// EndLogins breaks the connections whose login is revoked, and returns their number for each login.
func (cs *Connections) EndLogins(revoked func(login string) bool) map[string]int {
	ended := map[string]int{}
	for _, c := range cs.list() {
		if revoked(c.who.Login) {
			c.Break()
			ended[c.who.Login]++
		}
	}
	return ended
}

// ConnFilter chooses connections before their rows are built. The zero value chooses all.
type ConnFilter struct {
	ID string // a complete CONN, or empty

	// If Keyword is an item that is fixed at MQCONN, Matches decides by its value.
	Keyword string
	Matches func(value string) bool
}

func (f ConnFilter) chooses(c *Conn) bool {
	if item := fixedItems[f.Keyword]; item != nil && !f.Matches(item(c)) {
		return false
	}
	return f.ID == "" || strings.EqualFold(hex.EncodeToString(c.id[16:]), f.ID)
}

// chosen returns the connections that pass a filter, oldest first.
func (cs *Connections) chosen(f ConnFilter) (list []*Conn) {
	if f.ID == "" {
		list = cs.list()
	} else if c := cs.withID(f.ID); c != nil {
		list = []*Conn{c}
	}
	return oldestFirst(slices.DeleteFunc(list, func(c *Conn) bool { return !f.chooses(c) }))
}

// awaitDisconnects returns when only the queue manager's own connections are left, or ctx ends.
func (cs *Connections) awaitDisconnects(ctx context.Context) {
	for {
		cs.mu.Lock()
		ended := cs.ended
		cs.mu.Unlock()
		if !slices.ContainsFunc(cs.list(), (*Conn).delaysQuiesce) {
			return
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return
		}
	}
}

// breakAll ends every connection and admits no more.
func (cs *Connections) breakAll() {
	cs.stopping.Store(true)
	for c := range membudget.Waves(slices.Values(cs.list())) {
		c.breakWith(mqi.MQRC_Q_MGR_STOPPING)
	}
}

// handles returns the open handles that match.
func (cs *Connections) handles(match func(*handle) bool) (found []*handle) {
	for _, c := range cs.list() {
		c.eachHandle(func(h *handle) {
			if match(h) {
				found = append(found, h)
			}
		})
	}
	return found
}

func (cs *Connections) handlesThrough(o *Object) []*handle {
	return cs.handles(func(h *handle) bool { return h.res.through(o) })
}

// Invalidate makes every handle that was opened through o return MQRC_OBJECT_CHANGED.
func (cs *Connections) Invalidate(o *Object) {
	for _, h := range cs.handlesThrough(o) {
		h.changed.Store(true)
		h.endWaits(mqi.MQRC_OBJECT_CHANGED)
	}
}

// inhibitGets ends the gets that wait through an alias that is now GET(DISABLED).
func (cs *Connections) inhibitGets(o *Object) {
	for _, h := range cs.handlesThrough(o) {
		h.endWaits(mqi.MQRC_GET_INHIBITED)
	}
}

// OpenedVia counts the handles that were opened through an alias or a remote queue. An MQPUT1 in progress does not count, because it
// ends with the definitions that it has resolved. Nor does a handle that the queue manager opens again.
func (cs *Connections) OpenedVia(name string) int {
	isNamed := func(o *Object) bool { return o.Name == name && o.Queue == nil }
	return len(cs.handles(func(h *handle) bool { return !h.forPut1 && !h.reopens() && slices.ContainsFunc(h.res.path, isNamed) }))
}

// reopens reports whether a channel or the intra-group queuing agent has opened the handle to deliver messages. These open the name again
// after MQRC_OBJECT_CHANGED.
func (h *handle) reopens() bool {
	return h.conn.has(notAnApplication) && h.opts&openKinds == mqi.MQOO_OUTPUT
}

// rerouted makes the handles that OpenedVia leaves out resolve an alias or a remote queue again.
func (cs *Connections) rerouted(o *Object) {
	for _, h := range cs.handlesThrough(o) {
		if h.reopens() {
			h.changed.Store(true)
		}
	}
}

// SetClientHost sets what runs the instances of server-connection channels.
func (cs *Connections) SetClientHost(h ClientHost) { cs.clients.Store(&h) }

// ClientHost returns nil until SetClientHost is called.
func (cs *Connections) ClientHost() ClientHost {
	if h := cs.clients.Load(); h != nil {
		return *h
	}
	return nil
}

// Clients returns the connections of the programs that use the client protocol, AMQP or MQTT.
func (cs *Connections) Clients() []*Conn {
	return slices.DeleteFunc(cs.list(), func(c *Conn) bool { return c.opt.Broken == nil || c.has(notAnApplication) || c.opt.Partner != "" })
}

// Applications returns the program of each connection that is not the queue manager's own.
func (cs *Connections) Applications() (list []Application) {
	for _, c := range cs.list() {
		if !c.has(notAnApplication) {
			list = append(list, Application{c.opt.ApplName, c.who.User, c.opt.Channel, c.opt.ConnName, c.opt.PID})
		}
	}
	return list
}
