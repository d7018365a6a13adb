package qmgr

// The run-time state that the rules of commands depend on. On a Scratch it is that of the live queue manager, as the earlier
// commands would leave it.

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// queueUse is how applications use a local queue.
type queueUse struct {
	open, uncommitted bool
	inputs            int
}

// liveObject returns the object that o is a copy of, or nil if a command has created it since.
func (s *Scratch) liveObject(o *Object) *Object {
	if s.fresh || s.deleted[Key{o.Class, o.Name}] {
		return nil
	}
	return s.live.Lookup(o.Class, o.Name)
}

func (s *Scratch) liveQueue(o *Object) *Queue {
	if live := s.liveObject(o); live != nil {
		return live.Queue
	}
	return nil
}

// stateful returns the object that has the run-time state of o.
func (x *exec) stateful(o *Object) *Object {
	if s := x.m.scratch; s != nil {
		if live := s.liveObject(o); live != nil {
			return live
		}
	}
	return o
}

func (x *exec) useOf(o *Object) queueUse {
	q := o.Queue
	if s := x.m.scratch; s != nil {
		if q = s.liveQueue(o); q == nil {
			return queueUse{}
		}
		if q.shared != nil {
			s.Doubt("other members of the group may have the queue open")
		}
	}
	inputs, _ := q.opens()
	return queueUse{open: q.inUse(), uncommitted: q.uncommitted(), inputs: inputs}
}

func (x *exec) holdsMessages(o *Object) bool {
	s := x.m.scratch
	if s == nil {
		return o.Queue.depth() > 0
	}
	if q := s.liveQueue(o); q != nil && !s.cleared[o.Name] && q.depth() > 0 {
		return true
	}
	if s.fed[o.Name] {
		s.Doubt("a new subscription may have put publications on the queue")
	}
	return false
}

// openVia reports whether a handle was opened through an alias or a remote queue.
func (x *exec) openVia(name string) bool {
	if s := x.m.scratch; s != nil {
		return !s.fresh && s.live.openedVia(name) > 0
	}
	return x.m.openedVia(name) > 0
}

// runs reports whether a channel, listener or service is active.
func (x *exec) runs(o *Object) bool {
	host := x.m
	if host.scratch != nil {
		host = host.scratch.live
	}
	_, active := x.stateful(o).RunStatus()
	return (&Request{x}).Runs(Key{o.Class, o.Name}, active || o.Class == ClassChannel && host.channelRuns(o.Name))
}

// Runs returns now, which says whether an object is running. On a Scratch, an earlier START or STOP overrides it.
func (r *Request) Runs(k Key, now bool) bool {
	if s := r.Scratch(); s != nil {
		return s.runs(k, now)
	}
	return now
}

func (s *Scratch) runs(k Key, now bool) bool {
	started, asked := s.started[k]
	switch {
	case s.fresh:
		return started
	case !asked:
		return now && !s.deleted[k]
	case started && !now:
		s.Doubt("this assumes that the earlier START succeeds")
	case !started && now && k.Class != ClassListener && k.Class != "FLOW": // STOP waits for those
		s.Doubt("this assumes that the earlier STOP has taken effect")
	}
	return started
}

// isRouted is Manager.IsRouted. A Scratch does not ask, because that can send a query to the cluster's repositories.
func (x *exec) isRouted(qName string) bool {
	s := x.m.scratch
	if s == nil {
		return x.m.IsRouted(qName)
	}
	if !s.InCluster() {
		return false
	}
	s.Doubt("queue " + qName + " is not defined here, so the command fails unless a cluster has it")
	return true
}

// group returns the queue-sharing group whose rules apply, or nil.
func (x *exec) group() Sharing {
	if s := x.m.scratch; s != nil {
		return s.live.opt.Sharing
	}
	return x.m.opt.Sharing
}

// storedSecret returns the stored form of a password for d. Hashes are salted, so a Scratch keeps the live one if it
// matches: setting the same password again is then no difference.
func (x *exec) storedSecret(d *Def, keyword, secret string) string {
	if s := x.m.scratch; s != nil {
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
