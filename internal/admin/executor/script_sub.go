package executor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// A script usually defines a subscription just after its queue or topic object, so waiting for those would cost a sync for each.
// The subscription therefore assumes that they will be created. If the store refuses one, the catalog aborts the subscription too,
// and the reply is that for a missing object.
//
// A new subscription is in the topic tree at once, ahead of the commands in flight. Its first copy waits for them.

// subscriptionRules is the key of everything that decides whether a subscription can be created, and what it matches.
var subscriptionRules = qmgr.Key{Class: "rules for new subscriptions"}

// holdsUpSubscriptions reports whether a transition of the command changes subscriptionRules.
func (x *Request) holdsUpSubscriptions(t qmgr.Transition) bool {
	if x.createsSub { // later ones count it, because it is in the tree
		return false
	}
	system := strings.HasPrefix(t.Object.Name, "SYSTEM.")
	switch t.Object.Class {
	case objdef.ClassSub:
		return true
	case objdef.ClassTopic:
		return system || t.Old != nil || !x.m.Subscriptions().OnlyNames(t.New)
	case objdef.ClassQueue:
		return system || cmp.Or(t.New, t.Old).Kind == "QMODEL"
	}
	return false
}

// inFlight returns the command in flight that changes an object, and what it does to it. The command is nil if there is none.
func (s *Script) inFlight(k qmgr.Key) (*Request, qmgr.Transition) {
	if s != nil && s.changing[k] != nil {
		for _, t := range s.changing[k].change.Transitions() {
			if t.Object.Key() == k {
				return s.changing[k], t
			}
		}
	}
	return nil, qmgr.Transition{}
}

// expected returns the definition that the earlier commands leave, or nil. It waits for a deletion, and for a creation unless the
// command defines a new subscription. If an alteration fails, the object still exists, but with other attributes.
func (x *Request) expected(class objdef.Class, name string) *objdef.Def {
	if d, changed := x.switching.pending(qmgr.Key{Class: class, Name: name}); changed {
		return d
	}
	switch earlier, t := x.script.inFlight(qmgr.Key{Class: class, Name: name}); {
	case earlier == nil, t.New == nil:
	case t.Old != nil:
		return t.New
	case x.createsSub:
		x.change.Requires, x.assumed = append(x.change.Requires, earlier.change), append(x.assumed, name)
		return t.New
	}
	x.awaitEarlier(class, name)
	if o := x.m.Lookup(class, name); o != nil {
		return o.Def()
	}
	return nil
}

// refuteAssumptions returns the refusal of a command whose expected object was not created, or nil.
func (x *Request) refuteAssumptions(ctx context.Context) *attr.Reply {
	for i, required := range x.change.Requires {
		err := required.Wait(ctx)
		if interrupted, is := errors.AsType[catalog.InterruptedError](err); is {
			return command.Interrupted(interrupted.Cause)
		}
		if err != nil {
			return command.Failed(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNotFound, x.assumed[i])
		}
	}
	return nil
}

// firstCopyGate returns the function that the first copy for a new subscription calls, on any goroutine, or nil.
func (x *Request) firstCopyGate() qmgr.Gate {
	if x.script == nil || len(x.script.flying) == 0 {
		return nil
	}
	earlier, required := x.script.flying, slices.Clip(x.change.Requires)
	return func() bool {
		for _, e := range earlier {
			if !e.createsSub {
				e.change.Failed() // only to wait
			}
		}
		return !slices.ContainsFunc(required, (*qmgr.Change).Failed)
	}
}
