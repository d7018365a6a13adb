package qmgr

import (
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Connections admits, lists and ends the connections of a queue manager.
type Connections struct {
	mu       invariants.Ranked[invariants.Leaf]
	byNumber map[uint32]*Conn
	ended    chan struct{} // closed and replaced when a connection ends

	lastNumber atomic.Uint32
	quiescing  atomic.Bool // new applications are refused, and calls with FAIL_IF_QUIESCING fail
	stopping   atomic.Bool // all connections are refused

	clients atomic.Pointer[ClientHost]
}

// Connections returns the owner of the queue manager's connections.
func (m *Manager) Connections() *Connections { return &m.conns }

func (cs *Connections) init() { cs.byNumber, cs.ended = map[uint32]*Conn{}, make(chan struct{}) }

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
	cs.byNumber[c.num] = c
	return 0
}

func (cs *Connections) remove(c *Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.byNumber, c.num)
	close(cs.ended)
	cs.ended = make(chan struct{})
}

// list returns the connections in no order.
func (cs *Connections) list() []*Conn {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.AppendSeq(make([]*Conn, 0, len(cs.byNumber)), maps.Values(cs.byNumber))
}

// sorted returns the connections, oldest first.
func (cs *Connections) sorted() []*Conn {
	list := cs.list()
	slices.SortFunc(list, func(a, b *Conn) int { return cmp.Compare(a.num, b.num) })
	return list
}

// Stop breaks the connection that DISPLAY CONN shows with EXTCONN and CONN. extConn may be empty.
func (cs *Connections) Stop(extConn, id string) error {
	for _, c := range cs.list() {
		if strings.EqualFold(hex.EncodeToString(c.id[16:]), id) && (extConn == "" || strings.EqualFold(hex.EncodeToString(c.id[:16]), extConn)) {
			c.Break()
			return nil
		}
	}
	return mqi.E("STOP CONN", id, mqi.MQRC_HCONN_ERROR)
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
	for _, c := range cs.list() {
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

// OpenedVia counts the handles that were opened through an alias or a remote queue.
func (cs *Connections) OpenedVia(name string) int {
	isNamed := func(o *Object) bool { return o.Name == name && o.Queue == nil }
	return len(cs.handles(func(h *handle) bool { return slices.ContainsFunc(h.res.path, isNamed) }))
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
