package qmgr

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

// START and STOP of server-connection channels. A channel that is stopped starts no instance until it is started. As in the
// vendor's product (from 8.0 on) that is remembered when the queue manager ends, however it does: it is a record of its own in the
// store, since it is the channel's status and no part of its definition. It goes with the channel.

// ClientHost runs the instances of server-connection channels; daemon implements it.
type ClientHost interface {
	// Instances lists those that run, in no order.
	Instances() []ChannelInstance
	// EndInstances ends those that match and returns their number: with force at once, else after their clients have had
	// a few seconds to disconnect. It does not wait.
	EndInstances(force bool, match func(*ChannelInstance) bool) int
	// AwaitEnded waits, for a limited time, until the instances of a channel that EndInstances matched are gone.
	AwaitEnded(ctx context.Context, channel string)
}

// SetClientHost says who runs instances. Until it is said, there are none.
func (m *Manager) SetClientHost(h ClientHost) { m.clients.Store(&h) }

func (m *Manager) clientHost() ClientHost {
	if h := m.clients.Load(); h != nil {
		return *h
	}
	return nil
}

// ChannelStopped reports whether a channel takes no clients, because STOP CHANNEL said so.
func (m *Manager) ChannelStopped(name string) bool {
	o := m.Lookup(ClassChannel, name)
	return o != nil && o.stopped.Load()
}

// channelRuns reports whether clients use a channel.
func (m *Manager) channelRuns(name string) bool {
	h := m.clientHost()
	return h != nil && slices.ContainsFunc(h.Instances(), func(i ChannelInstance) bool { return i.Channel == name })
}

// serverConn finds the channel of START or STOP CHANNEL when it is one for clients; the other types are channelCommand's.
func (x *exec) serverConn() (*Object, *attr.Reply) {
	o, r := x.find(ClassChannel, x.c.Name)
	switch {
	case r != nil:
		return nil, r
	case objdef.ChlType(o.Def().Kind) != "SVRCONN":
		return nil, x.channelCommand()
	}
	if t, ok := x.c.Get("CHLTYPE"); ok && t != "" && t != "SVRCONN" {
		return nil, command.WrongType(o.Name, o.Def().Kind, attr.Kind("CHANNEL("+t+")"))
	}
	return o, nil
}

// stoppedPrefix begins the key of the record of a stopped channel, which is followed by its name.
const stoppedPrefix = "stopped\x00"

// stoppedRecord is its value: a version.
var stoppedRecord = []byte{1}

// loadStopped reads which channels were stopped.
func (m *Manager) loadStopped() error {
	return m.opt.Store.Range(store.TableChannels, []byte(stoppedPrefix), nil, func(k, _ []byte) error {
		name, ours := strings.CutPrefix(string(k), stoppedPrefix)
		if o := m.Lookup(ClassChannel, name); ours && o != nil {
			o.stopped.Store(true)
		}
		return nil
	})
}

// latchedConn is serverConn, and keeps other commands away from the channel until this one is complete.
func (x *exec) latchedConn() (*Object, *attr.Reply) {
	o, r := x.serverConn()
	if r != nil {
		return nil, r
	}
	objs, err := x.m.latch(x.ctx, x.p, key{ClassChannel, o.Name})
	switch {
	case err != nil:
		return nil, command.Interrupted(err)
	case objs[0].Def() == nil: // deleted meanwhile
		return nil, command.NotFoundOf(ClassChannel, x.c.Name)
	}
	return objs[0], nil
}

// remember hands the new state of a channel to the store. It holds from now on, and no more if the store refuses it.
func (x *exec) remember(o *Object, stopped bool) *attr.Reply {
	u := x.p.newUnit(x.success(o.Name))
	if stopped {
		u.tx.Set(store.TableChannels, []byte(stoppedPrefix+o.Name), stoppedRecord)
	} else {
		u.tx.Unset(store.TableChannels, []byte(stoppedPrefix+o.Name))
	}
	u.onUndo(func() { o.stopped.Store(!stopped) })
	return x.submit(u)
}

// startChannel runs START CHANNEL: a stopped channel takes clients again. One that takes them already is no error, since
// its instances are started by clients.
func (x *exec) startChannel() *attr.Reply {
	o, r := x.latchedConn()
	if r != nil {
		return r
	}
	if o.stopped.Swap(false) {
		return x.remember(o, false)
	}
	return x.success(o.Name)
}

// stopChannel runs STOP CHANNEL. Without CONNAME and QMNAME the channel is stopped as a whole, unless STATUS(INACTIVE) lets
// clients come again.
func (x *exec) stopChannel() *attr.Reply {
	o, r := x.latchedConn()
	if r != nil {
		return r
	}
	if refusal := command.RefuseClientID(x.c); refusal != nil {
		return refusal
	}
	status, _ := x.c.Get("STATUS")
	conn, byConn := x.c.Get("CONNAME")
	qmgr, byQMgr := x.c.Get("QMNAME")
	some := byConn && !objdef.Blank(conn) || byQMgr && !objdef.Blank(qmgr)
	if some && status == "STOPPED" {
		return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, o.Name, "CONNAME and QMNAME select individual instances, so STATUS can only be INACTIVE")
	}
	changed, stopped := false, status != "INACTIVE"
	if !some {
		changed = o.stopped.Swap(stopped) != stopped
	}
	mode, _ := x.c.Get("MODE")
	n, h := 0, x.m.clientHost()
	if h != nil {
		n = h.EndInstances(mode == "FORCE" || mode == "TERMINATE", func(i *ChannelInstance) bool {
			// A client is no queue manager, so none fits a QMNAME.
			return i.Channel == o.Name && (objdef.Blank(conn) || SameHost(conn, i.ConnName)) && objdef.Blank(qmgr)
		})
	}
	switch {
	case changed:
		r = x.remember(o, stopped)
	case n == 0 && !command.Yes(x.c, "IGNSTATE"):
		r = command.Failed(mqi.MQRCCF_CHANNEL_NOT_ACTIVE, command.MsgChannelIdle, o.Name)
	default:
		r = x.success(o.Name)
	}
	// A command that came as a message may be from one of these clients, which must get the reply first.
	if n == 0 || x.id.Origin == OriginCommandQueue {
		return r
	}
	if r != nil { // the latch must not keep other commands, such as MODE(FORCE), waiting too
		x.p.finish(r)
	}
	h.AwaitEnded(x.ctx, o.Name)
	return nil
}

// SameHost compares a CONNAME with the address of an instance. A port, which the vendor's product takes and ignores here,
// may follow in brackets.
func SameHost(conn, addr string) bool {
	conn, _, _ = strings.Cut(strings.TrimSpace(conn), "(")
	return strings.EqualFold(conn, addr)
}

// quiescing is the reason with which calls that ask for it (FAIL_IF_QUIESCING) fail: the queue manager ends, or the
// client's channel is being stopped. 0 is neither.
func (c *Conn) quiescing() mqi.RC {
	switch {
	case c.m.rt.quiescing.Load():
		return mqi.MQRC_Q_MGR_QUIESCING
	case c.chlEnd.Load():
		return mqi.MQRC_CONNECTION_QUIESCING
	}
	return 0
}

// QuiesceChannel tells the connection that its channel is being stopped: gets that asked for it end, later calls that ask
// for it fail, both with 2202. It may be called from anywhere.
func (c *Conn) QuiesceChannel() {
	c.chlEnd.Store(true)
	for _, h := range c.openHandles() {
		if h.queue == nil {
			continue
		}
		q := h.queue
		q.under(func() {
			q.wait.endIf(func(w *waiter) bool { return w.quiet && w.h.conn == c }, waitResult{rc: mqi.MQRC_CONNECTION_QUIESCING})
		})
	}
}
