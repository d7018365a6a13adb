package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Access decides who may connect and what they may do.
func (m *Manager) Access() *access.Control { return m.access }

func newAccess(m *Manager) *access.Control {
	o := &m.opt
	return access.New(m.ctx, accessHost{m}, access.Options{Name: o.Name, User: o.User, Clock: o.Clock, Log: o.Log, Ledger: m.discards,
		Security: o.Security, Identities: o.Identities, HostNames: o.HostNames, Settings: o.Access})
}

// accessHost implements access.Host.
type accessHost struct{ m *Manager }

func (h accessHost) QmgrDef() *Def          { return h.m.QmgrDef() }
func (h accessHost) RaiseEvent(e mqi.Event) { h.m.RaiseEvent(e) }

func (h accessHost) Def(c Class, name string) *Def {
	if o := h.m.Lookup(c, name); o != nil {
		return o.Def()
	}
	return nil
}

func (h accessHost) Mentioning(by Class, name string) []*Def {
	return h.m.catalog.Mentioning(Key{Class: by, Name: name})
}

func (h accessHost) ChlauthFor(channel string) []*Def {
	return h.m.catalog.RecordsFor(ClassChlauth, channel)
}

func (h accessHost) Defs(c Class) (defs []*Def) {
	for _, o := range h.m.List("*", c) {
		if d := o.Def(); d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}

func (h accessHost) MCAUser(channel string) string {
	sc, _ := h.m.ServerConn(channel)
	return sc.MCAUser
}

func (h accessHost) ConnectedUsers() map[string][]string {
	groups, newest := map[string][]string{}, map[string]uint32{}
	for _, c := range h.m.conns.list() {
		if c.who.UID < 0 && !c.who.Admin && !c.who.Unproven && newest[c.who.User] <= c.num {
			groups[c.who.User], newest[c.who.User] = c.who.Groups, c.num
		}
	}
	return groups
}

var neverWait = auth.WithWaitPolicy(context.Background(), func(func()) bool { return false })

// lookupContext has the auth.WaitPolicy of the connection's calls. It is called during an MQI call.
func (c *Conn) lookupContext() context.Context {
	if c.has(cannotWaitForDirectory) {
		return neverWait
	}
	if c.lookups == nil {
		c.lookups = auth.WithWaitPolicy(context.Background(), func(wait func()) bool {
			c.waitOutsideGate(wait)
			return true
		})
	}
	return c.lookups
}

// checksTarget reports whether a put to another queue manager is checked against its target instead of the transmission queue.
func checksTarget(o *access.Settings, r *resolved, granted bool) bool {
	if routed := r.routing != nil || r.hop != nil; routed && o.ClusterQueues != "" {
		return o.ClusterQueues == "RQMNAME"
	}
	return granted
}

// checksQmgrName reports whether RQMNAME records decide about a put that names another queue manager.
func (m *Manager) checksQmgrName(r *resolved, name string, who *auth.Identity) bool {
	have, _ := m.access.AuthRecords().Has("RQMNAME", name, who.User, who.Groups)
	return checksTarget(&m.opt.Access, r, have != 0 || who.GroupsUnknown) // a group may have a record
}
