package executor

import (
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// switching collects the commands of a Switch. Each command is checked against the definitions that the earlier ones leave.
type switching struct {
	objects map[qmgr.Key]*switched
	order   []*switched
	topics  map[string]string // the topic object that each changed string now has, or ""
}

// switched is an object that the commands change.
type switched struct {
	qmgr.Replacement
	key     qmgr.Key
	checked *objdef.Def // the definition in effect when its first command was checked
	deleter *Request    // nil unless a command deletes that definition
	last    int         // the place of its last command
}

// Switch runs DEFINE, ALTER and DELETE commands for topic objects and subscriptions as one change; see qmgr.Subscriptions.Switch.
// If there is a refusal, no definition has changed, and failed is the place of its command.
func (e Executor) Switch(ctx context.Context, commands []*attr.Command, id auth.Identity, pause *putgate.Pause) (
	failed int, refusal *attr.Reply) {
	change := e.m.Catalog().Begin()
	defer change.End()
	w := &switching{objects: map[qmgr.Key]*switched{}, topics: map[string]string{}}
	requests := make([]*Request, len(commands))
	for i, c := range commands { // before any latch, because these checks wait for other changes
		x := e.newRequest(ctx, c, id)
		x.change, x.switching = change, w
		if r := x.run(); r != nil {
			return i, r
		}
		requests[i], w.objects[x.ownKey()].last = x, i
	}
	if i, r := w.stage(ctx, requests, pause); r != nil {
		return i, r
	}
	last := len(commands) - 1
	change.OnEnd(func(err error) {
		for i := 0; i <= last && err == nil; i++ {
			requests[i].logWarnings()
			if i < last { // Submit raises that of the last
				requests[i].raiseCommandEvent()
			}
		}
	})
	if r := requests[last].Submit(nil); r != nil {
		return last, r
	}
	if err := change.Wait(ctx); err != nil {
		return last, requests[last].changeFailed(err)
	}
	return 0, nil
}

func (x *Request) ownKey() qmgr.Key { return qmgr.Key{Class: objdef.ClassOf(x.c.Kind), Name: x.c.Name} }

// pending returns the definition that the commands so far give an object, and whether they change it. w may be nil.
func (w *switching) pending(k qmgr.Key) (d *objdef.Def, changed bool) {
	if w == nil || w.objects[k] == nil {
		return nil, false
	}
	return w.objects[k].Def, true
}

// prepare is the handler of each command. It changes nothing, and returns nil unless it refuses the command.
func (w *switching) prepare(x *Request) *attr.Reply {
	k := x.ownKey()
	keepsRecords := k.Class == objdef.ClassSub || x.c.Verb != "DELETE" || command.ParamOf(x.c, "AUTHREC") == "NO"
	if k.Class != objdef.ClassSub && k.Class != objdef.ClassTopic || k.Name == objdef.TemplateOf(x.c.Kind) || !keepsRecords {
		return x.notImplemented()
	}
	s := w.objects[k]
	if s == nil {
		o, err := x.await(k.Class, k.Name)
		if err != nil {
			return command.Interrupted(err)
		}
		s = &switched{key: k}
		if o != nil {
			s.checked, s.Def = o.Def(), o.Def()
		}
		w.objects[k], w.order = s, append(w.order, s)
	}
	switch verb := x.c.Verb; {
	case verb == "DEFINE" && s.Def != nil:
		return x.alreadyExists()
	case verb == "DEFINE", verb == "ALTER" && s.Def != nil:
		return w.define(x, s)
	case verb != "DELETE" && verb != "ALTER":
		return x.notImplemented()
	case s.Def == nil:
		return x.notFound(k.Name)
	case k.Class == objdef.ClassTopic:
		w.topics[s.Def.Get("TOPICSTR")] = ""
	}
	s.Def, s.deleter = nil, x
	return nil
}

// define gives an object the definition of a DEFINE or ALTER command.
func (w *switching) define(x *Request, s *switched) (refusal *attr.Reply) {
	old := s.Def
	var d *objdef.Def
	if old == nil {
		if d, refusal = x.baseDef(); refusal != nil {
			return refusal
		}
		d.StampCreated(x.m.Clock().Now())
	} else {
		d = old.Clone()
		d.StampAltered(x.m.Clock().Now())
	}
	x.applyParams(d)
	if r := x.check(d, old, new(qmgr.Object)); r != nil {
		return r
	}
	s.Def, s.Anew = d, s.Anew || old == nil
	if s.key.Class == objdef.ClassTopic {
		w.topics[d.Get("TOPICSTR")] = d.Name
		return nil
	}
	x.completeSub(old, d)
	s.RestartExpiry = s.RestartExpiry || x.restartsExpiry(old, d)
	s.Topic, refusal = x.subTopic(d, old)
	d.SetSubExtra(objdef.SubExtra{Topic: s.Topic}) // for the checks of a later ALTER
	return refusal
}

// stage latches the objects, and adds them to the change.
func (w *switching) stage(ctx context.Context, requests []*Request, pause *putgate.Pause) (failed int, refusal *attr.Reply) {
	if r := w.latch(requests[0]); r != nil {
		return 0, r
	}
	list := make([]*qmgr.Replacement, len(w.order))
	for i, s := range w.order {
		list[i] = &s.Replacement
		if r := w.checkLatched(requests[s.last], s); r != nil {
			return s.last, r
		}
	}
	refused, err := requests[0].m.Subscriptions().Switch(ctx, requests[0].change, pause, list)
	if err == nil {
		return 0, nil
	}
	if refused == nil {
		return 0, requests[0].changeFailed(err)
	}
	failed = w.objects[refused.Object.Key()].last
	if stop, is := errors.AsType[*qmgr.SubStop](err); is {
		return failed, stopRefusal(stop, refused.Object.Name)
	}
	if e, is := errors.AsType[*mqi.Error](err); is {
		return failed, requests[failed].createRefused(e, refused.Def)
	}
	return failed, requests[failed].changeFailed(err)
}

// latch reserves all objects and their managed queues at once.
func (w *switching) latch(x *Request) *attr.Reply {
	var keys []qmgr.Key
	var places []**qmgr.Object
	for _, s := range w.order {
		keys, places = append(keys, s.key), append(places, &s.Object)
		if s.deleter != nil && s.checked != nil && s.key.Class == objdef.ClassSub && objdef.ManagedQueue(s.checked) != "" {
			keys = append(keys, qmgr.Key{Class: objdef.ClassQueue, Name: objdef.ManagedQueue(s.checked)})
			places = append(places, &s.Queue)
		}
	}
	objects, refusal := x.Latch(keys...)
	for i, o := range objects {
		*places[i] = o
	}
	return refusal
}

// checkLatched runs the checks that need the object's latch.
func (w *switching) checkLatched(x *Request, s *switched) *attr.Reply {
	if s.Object.Def() != s.checked {
		return command.Conflict(mqi.MQRC_OBJECT_CHANGED, s.key.Name, "another command has defined, altered or deleted it meanwhile")
	}
	if s.deleter != nil && s.checked != nil {
		if r := s.deleter.checkDelete(s.Object); r != nil {
			return r
		}
	}
	if s.key.Class != objdef.ClassTopic || s.Def == nil || !s.Anew {
		return nil
	}
	topic := s.Def.Get("TOPICSTR")
	if owner := x.m.Catalog().ByTopic(topic); owner != nil && w.objects[owner.Key()] != nil && w.objects[owner.Key()].deleter != nil {
		return nil // the owner keeps the string reserved until the commit
	}
	return x.claimTopic(s.Object, topic)
}

// topicPath is Subscriptions.TopicPath, as the earlier commands of a Switch leave the topic objects.
func (x *Request) topicPath(topic string) []string {
	var changed map[string]string
	if x.switching != nil {
		changed = x.switching.topics
	}
	return x.m.Subscriptions().TopicPathWith(topic, changed)
}
