package qmgr

import (
	"cmp"
	"context"
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Scratch is a copy of a queue manager's definitions on which commands can be tried. It has no messages, files, listeners,
// channels or group. Where a rule depends on what is open, queued or running, it reads the live queue manager
// (scratch_state.go). One goroutine uses it.
type Scratch struct {
	live, m *Manager

	deleted map[Key]bool    // the live object's state no longer applies
	cleared map[string]bool // queues
	fed     map[string]bool // destinations of new subscriptions
	started map[Key]bool    // the last START (true) or STOP (false) of an object
	group   map[Key]*Def    // QSGDISP(GROUP) definitions, read when first needed
	fresh   bool            // it is not a copy, so nothing is open, queued or running
	changed bool            // by any command so far

	outcome Outcome // of the current command
}

// Transition is one change of a definition. Old is nil for a new object, and New for a deleted one.
type Transition struct {
	Key      Key
	Old, New *Def
	Group    bool // of the QSGDISP(GROUP) definition, not of the member's copy
	Messages int  // that a deletion discards
}

// Outcome is what a command would do.
type Outcome struct {
	Reply     *attr.Reply
	Action    bool // the command changes no definition and was not run
	Changes   []Transition
	Discarded int      // messages that CLEAR removes, or RECOVER CFSTRUCT at most
	Doubts    []string // what the prediction cannot know
}

// OpenScratch copies the definitions of a queue manager. commands are the handlers of the copy, which must have no effect
// outside it.
func OpenScratch(live *Manager, commands []Command) (*Scratch, error) {
	return openScratch(live, commands, AllDefinitions(live))
}

// OpenFreshScratch is OpenScratch for a queue manager that has only the given definitions, and has never run.
func OpenFreshScratch(live *Manager, commands []Command, definitions map[Key]*Def) (*Scratch, error) {
	s, err := openScratch(live, commands, definitions)
	if err == nil {
		s.fresh, s.group = true, map[Key]*Def{}
	}
	return s, err
}

func openScratch(live *Manager, commands []Command, definitions map[Key]*Def) (*Scratch, error) {
	s := &Scratch{live: live, deleted: map[Key]bool{}, cleared: map[string]bool{}, fed: map[string]bool{}, started: map[Key]bool{}}
	log, o := zerolog.Nop(), &live.opt
	m, err := newManager(Options{Name: o.Name, Dir: o.Dir, Store: store.OpenMem(), Clock: o.Clock, Log: &log, User: o.User,
		Group: o.Group, Version: o.Version, Inserts: o.Inserts, Commands: commands, Hooks: s.checkingHooks()})
	if err != nil {
		return nil, err
	}
	s.m, m.scratch = m, s
	m.nextQID.Store(1)
	for k, d := range definitions {
		o := &Object{Class: k.Class, Name: k.Name}
		o.def.Store(d)
		m.insertLocked(o)
		if o.Def().Kind == "QLOCAL" {
			o.Queue = newQueue(m, o, m.newQID())
			m.byQID[o.qid()] = o
		}
	}
	return s, load(m)
}

// AllDefinitions returns the definitions that are in effect.
func AllDefinitions(m *Manager) map[Key]*Def {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make(map[Key]*Def, len(m.objects[ClassQueue]))
	for _, byName := range m.objects {
		for _, o := range byName {
			if d := o.Def(); d != nil {
				all[Key{o.Class, o.Name}] = d
			}
		}
	}
	return all
}

// InitialDefinitions returns what Create would give a queue manager with the name and directory of live.
func InitialDefinitions(live *Manager) (map[Key]*Def, error) {
	o := &live.opt
	m, err := newManager(Options{Name: o.Name, Dir: o.Dir, Store: store.OpenMem(), Clock: o.Clock, Log: o.Log})
	if err != nil {
		return nil, err
	}
	defer m.cancel()
	c := creator{m: m, u: &unit{}}
	if err := c.all(); err != nil {
		return nil, err
	}
	all := map[Key]*Def{}
	for _, made := range c.u.changes {
		all[Key{made.o.Class, made.o.Name}] = made.now
	}
	return all, nil
}

// checkingHooks returns the live hooks without Changed, so that features check a change but do not follow it.
func (s *Scratch) checkingHooks() (hooks []ObjectHook) {
	for _, h := range s.live.opt.Hooks {
		checking := ObjectHook{Class: h.Class, Warn: h.Warn}
		if h.Validate != nil {
			checking.Validate = func(r *Request, old, next *Def) *attr.Reply {
				if next == nil && !s.runs(Key{h.Class, old.Name}, true) {
					return nil
				}
				refusal := h.Validate(r, old, next)
				if refusal != nil && s.changed {
					s.Doubt("the refusal may depend on the present state of a cluster, group or channel, which earlier commands can change")
				}
				return refusal
			}
		}
		hooks = append(hooks, checking)
	}
	return hooks
}

// Close frees the copy.
func (s *Scratch) Close() error { return s.m.Stop(context.Background(), store.Immediate) }

// Definitions returns the copy's definitions whose names match a pattern.
func (s *Scratch) Definitions(pattern string, c Class) []*Def { return s.m.Definitions(pattern, c) }

// Defined reports whether the copy has an object.
func (s *Scratch) Defined(k Key) bool { return s.m.Defined(k.Class, k.Name) }

// Try runs a command on the copy.
func (s *Scratch) Try(ctx context.Context, c *attr.Command, id auth.Identity) Outcome {
	s.outcome = Outcome{}
	reply := s.m.Execute(ctx, c, id)
	s.outcome.Reply = reply
	return s.outcome
}

// Doubt records what the prediction for the current command cannot know.
func (s *Scratch) Doubt(text string) {
	if !slices.Contains(s.outcome.Doubts, text) {
		s.outcome.Doubts = append(s.outcome.Doubts, text)
	}
}

// Scratch returns the copy on which the command is being tried, or nil if it runs on a live queue manager.
func (r *Request) Scratch() *Scratch { return r.x.m.scratch }

// GroupDefinition returns a QSGDISP(GROUP) definition as the commands so far would leave it, or nil.
func (s *Scratch) GroupDefinition(k Key) (*Def, error) {
	if s.group == nil {
		defs, err := s.live.sharing().Definitions()
		if err != nil {
			return nil, err
		}
		s.group = map[Key]*Def{}
		for _, d := range defs {
			s.group[Key{objdef.ClassOf(d.Kind), d.Name}] = d
		}
	}
	return s.group[k], nil
}

// SetGroupDefinition changes what GroupDefinition has returned. Nil deletes it.
func (s *Scratch) SetGroupDefinition(k Key, d *Def) {
	s.outcome.Changes = append(s.outcome.Changes, Transition{Key: k, Old: s.group[k], New: d, Group: true})
	s.group[k] = d
}

// record notes the changes of a unit that is being submitted.
func (s *Scratch) record(changes []change) {
	for _, c := range changes {
		t := Transition{Key: Key{c.o.Class, c.o.Name}, Old: c.old, New: c.now}
		switch {
		case c.now == nil:
			if q := s.liveQueue(c.o); q != nil && !s.cleared[c.o.Name] {
				t.Messages = q.depth()
			}
			s.deleted[t.Key] = true
			delete(s.started, t.Key)
		case c.old == nil && c.now.Kind == "SUB":
			s.fed[c.now.Get("DEST")] = true
		case c.now.Kind == "TOPIC" && !objdef.Blank(c.now.Get("CLUSTER")):
			s.checkRouting(c.old, c.now)
		}
		s.outcome.Changes, s.changed = append(s.outcome.Changes, t), true
	}
}

// checkRouting raises a doubt if the cluster could refuse a topic because of another that it does not know yet.
func (s *Scratch) checkRouting(old, d *Def) {
	if !s.changed || old != nil && old.Get("CLUSTER") == d.Get("CLUSTER") {
		return
	}
	if slices.ContainsFunc(s.Definitions("*", ClassTopic), func(t *Def) bool {
		return t.Get("CLUSTER") == d.Get("CLUSTER") && t.Get("CLROUTE") != d.Get("CLROUTE")
	}) {
		s.Doubt("CLROUTE was not checked against the clustered topics that earlier commands define")
	}
}

// intercept answers the commands that must not run on the copy, and returns nil for the others.
func (s *Scratch) intercept(x *exec) *attr.Reply {
	c := x.c
	clears := c.Verb == "CLEAR" && c.Object == "QLOCAL"
	s.outcome.Action = !slices.Contains([]string{"DEFINE", "ALTER", "DELETE", "SET"}, c.Verb)
	if x.group() != nil && (clears || !s.outcome.Action) {
		if r := x.group().Try(&Request{x}); r != nil {
			return r
		}
	}
	switch {
	case !s.outcome.Action, c.Verb == "CLEAR": // its handlers only count
		return nil
	case c.Verb == "RECOVER":
		s.outcome.Discarded = s.depthOfStructure(c.Name)
	case c.Verb == "START", c.Verb == "STOP":
		return s.startOrStop(x)
	}
	return command.Done("")
}

// startOrStop remembers the state that a START or STOP asks for.
func (s *Scratch) startOrStop(x *exec) *attr.Reply {
	c := x.c
	if c.Object == "CONN" {
		s.Doubt("later commands are checked as if the connection kept its objects open")
	}
	if c.Name == "" || !slices.Contains([]string{"LISTENER", "SERVICE", "CHANNEL", "FLOW"}, c.Object) {
		return command.Done("")
	}
	k := Key{Class(c.Object), c.Name}
	o := s.m.Lookup(k.Class, k.Name)
	switch {
	case o == nil && (command.Yes(c, "IGNSTATE") || k.Class == ClassChannel && s.InCluster()):
		s.Doubt("the object is not defined on this queue manager")
		return command.Done("")
	case o == nil:
		return command.NotFoundOf(k.Class, k.Name)
	case k.Class == ClassChannel && !objdef.Blank(o.Def().Get("XMITQ")):
		s.Doubt("this can change GET and TRIGGER of transmission queue " + o.Def().Get("XMITQ") + ", and whether it is open")
	case c.Object == "FLOW":
		s.Doubt("later commands are checked against the queues that the flow has open now")
	}
	// Starting a channel that waits for its partner leaves it as idle as it was.
	if c.Verb == "STOP" || k.Class != ClassChannel || slices.Contains([]string{"SDR", "SVR", "RQSTR", "AMQP"}, objdef.ChlType(o.Def().Kind)) {
		s.started[k] = c.Verb == "START"
	}
	return command.Done("")
}

func (s *Scratch) depthOfStructure(name string) (messages int) {
	for _, q := range s.live.QueueMetrics(nil) {
		if IsShared(q.Def) && q.Def.Get("CFSTRUCT") == name {
			messages += q.Depth
		}
	}
	return messages
}

// InCluster reports whether the copy is a member of a cluster.
func (s *Scratch) InCluster() bool {
	return slices.ContainsFunc(s.Definitions("*", ClassChannel), func(d *Def) bool {
		return d.Kind == "CHANNEL(CLUSRCVR)" && !objdef.Blank(cmp.Or(d.Get("CLUSTER"), d.Get("CLUSNL")))
	})
}

// clear stands in for the removal of a queue's messages.
func (s *Scratch) clear(x *exec, o *Object) *attr.Reply {
	if use := x.useOf(o); use.open || use.uncommitted {
		return command.Failed(mqi.MQRC_OBJECT_IN_USE, command.MsgInUse, o.Name)
	}
	if q := s.liveQueue(o); q != nil && !s.cleared[o.Name] {
		s.outcome.Discarded = q.depth()
	}
	s.cleared[o.Name] = true
	delete(s.fed, o.Name)
	return x.success(o.Name)
}
