package executor

// The run-time state that the rules of commands depend on. On a Scratch it is that of the live queue manager, as the earlier
// commands would leave it.

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// liveObject returns the object that o is a copy of, or nil if a command has created it since.
func (s *Scratch) liveObject(o *qmgr.Object) *qmgr.Object {
	if s.fresh || s.deleted[o.Key()] {
		return nil
	}
	return s.live.Lookup(o.Class, o.Name)
}

func (s *Scratch) liveQueue(o *qmgr.Object) *qmgr.Queue {
	if live := s.liveObject(o); live != nil {
		return live.Queue
	}
	return nil
}

// stateful returns the object that has the run-time state of o.
func (x *Request) stateful(o *qmgr.Object) *qmgr.Object {
	if s := x.Scratch(); s != nil {
		if live := s.liveObject(o); live != nil {
			return live
		}
	}
	return o
}

func (x *Request) useOf(o *qmgr.Object) qmgr.QueueUse {
	s := x.Scratch()
	if s == nil {
		return o.Queue.Use()
	}
	s.outcome.ReadsUse = true
	live := s.liveObject(o)
	if live == nil || live.Queue == nil {
		return qmgr.QueueUse{}
	}
	if qmgr.IsShared(live.Def()) {
		s.Doubt("other members of the group may have the queue open")
	}
	return live.Queue.Use()
}

func (x *Request) holdsMessages(o *qmgr.Object) bool {
	s := x.Scratch()
	if s == nil {
		return o.Queue.Use().Depth > 0
	}
	if q := s.liveQueue(o); q != nil && !s.cleared[o.Name] && q.Use().Depth > 0 {
		return true
	}
	if s.fed[o.Name] {
		s.Doubt("a new subscription may have put publications on the queue")
	}
	return false
}

// openVia reports whether a handle was opened through an alias or a remote queue.
func (x *Request) openVia(name string) bool {
	if s := x.Scratch(); s != nil {
		s.outcome.ReadsUse = true
		return !s.fresh && s.live.Connections().OpenedVia(name) > 0
	}
	return x.m.Connections().OpenedVia(name) > 0
}

// isActive reports whether a channel, listener or service is running.
func (x *Request) isActive(o *qmgr.Object) bool {
	live := x.m
	if s := x.Scratch(); s != nil {
		live = s.live
	}
	_, active := x.stateful(o).RunStatus()
	if o.Class == objdef.ClassChannel {
		active = len(live.ClientInstances(func(channel string) bool { return channel == o.Name })) > 0
	}
	return x.Runs(o.Key(), active)
}

// Runs returns now, which says whether an object is running. On a Scratch, an earlier START or STOP overrides it.
func (x *Request) Runs(k qmgr.Key, now bool) bool {
	if s := x.Scratch(); s != nil {
		return s.runs(k, now)
	}
	return now
}

func (s *Scratch) runs(k qmgr.Key, now bool) bool {
	started, asked := s.started[k]
	switch {
	case s.fresh:
		return started
	case !asked:
		return now && !s.deleted[k]
	case started && !now && k.Class != "FLOW": // START FLOW is checked
		s.Doubt("this assumes that the earlier START succeeds")
	case !started && now && k.Class != objdef.ClassListener && k.Class != "FLOW": // STOP waits for those
		s.Doubt("this assumes that the earlier STOP has taken effect")
	}
	return started
}

// isRouted is Manager.IsRouted. A Scratch does not ask, because that can send a query to the cluster's repositories.
func (x *Request) isRouted(qName string) bool {
	s := x.Scratch()
	if s == nil {
		return x.m.IsRouted(qName)
	}
	if !s.InCluster() {
		return false
	}
	s.Doubt("queue " + qName + " is not defined here, so the command fails unless a cluster has it")
	return true
}

// storedSecret returns the stored form of a password for d. Hashes are salted, so a Scratch keeps the live one if it
// matches: setting the same password again is then no difference.
func (x *Request) storedSecret(d *objdef.Def, keyword, secret string) string {
	if s := x.Scratch(); s != nil && s.Redacted {
		return auth.EncodeSecret(secret) // nothing compares it, so it needs no costly hash
	} else if s != nil {
		name := d.Name
		if d.Kind == "QMGR" {
			name = objdef.QmgrName
		}
		if o := s.live.Lookup(objdef.ClassOf(d.Kind), name); o != nil {
			if stored := o.Def().Get(keyword); auth.IsHashOf(stored, secret) {
				return stored
			}
		}
	}
	return auth.StoreSecret(keyword, secret)
}
