package executor

import (
	"cmp"
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Scratch is a copy of a queue manager's definitions on which commands can be tried. It has no messages, files, listeners,
// channels or group. Where a rule depends on what is open, queued or running, it reads the live queue manager
// (scratch_state.go). One goroutine uses it.
type Scratch struct {
	// PartSize limits the subscriptions that are loaded at one time (scratch_parts.go).
	PartSize int
	// Redacted says that the user of the copy may learn neither a secret nor anything about the server's files.
	Redacted bool
	// Switched says that new subscriptions will be part of a Switch, which does not fail because of retained publications.
	Switched bool

	live, m *qmgr.Manager
	parts   parts

	deleted map[qmgr.Key]bool        // the live object's state no longer applies
	cleared map[string]bool          // queues
	fed     map[string]bool          // destinations of new subscriptions
	started map[qmgr.Key]bool        // the last START (true) or STOP (false) of an object
	group   map[qmgr.Key]*objdef.Def // QSGDISP(GROUP) definitions, read when first needed
	fresh   bool                     // it is not a copy, so nothing is open, queued or running
	changed bool                     // by any command so far

	outcome Outcome // of the current command
}

// Transition is one change of a definition. Old is nil for a new object, and New for a deleted one.
type Transition struct {
	Key      qmgr.Key
	Old, New *objdef.Def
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
	ReadsUse  bool     // the reply depends on whether a queue is open or has messages
}

// OpenScratch copies the definitions of a queue manager. commands are the handlers of the copy, which must have no effect
// outside it.
func OpenScratch(live *qmgr.Manager, commands []Command) (*Scratch, error) {
	return openScratch(live, commands, live.Catalog().Definitions())
}

// OpenRedactedScratch is OpenScratch without the secrets.
func OpenRedactedScratch(live *qmgr.Manager, commands []Command) (*Scratch, error) {
	definitions := live.Catalog().Definitions()
	for k, d := range definitions {
		definitions[k] = Redact(d)
	}
	s, err := openScratch(live, commands, definitions)
	s.Redacted = true
	return s, err
}

// OpenFreshScratch is OpenScratch for a queue manager that has only the given definitions, and has never run.
func OpenFreshScratch(live *qmgr.Manager, commands []Command, definitions map[qmgr.Key]*objdef.Def) (*Scratch, error) {
	s, err := openScratch(live, commands, definitions)
	if err == nil {
		s.fresh, s.group = true, map[qmgr.Key]*objdef.Def{}
	}
	return s, err
}

func openScratch(live *qmgr.Manager, commands []Command, definitions map[qmgr.Key]*objdef.Def) (s *Scratch, err error) {
	s = &Scratch{PartSize: DefaultPartSize, live: live, deleted: map[qmgr.Key]bool{}, cleared: map[string]bool{}, fed: map[string]bool{},
		started: map[qmgr.Key]bool{}}
	original := For(live).registry
	s.m, err = live.Copy(s.parts.split(definitions), &Registry{Commands: commands, Checks: s.adaptChecks(original.Checks), Group: original.Group,
		Inserts: original.Inserts, scratch: s})
	return s, err
}

// adaptChecks returns the live queue manager's checks with the doubts that their use on a copy raises.
func (s *Scratch) adaptChecks(checks []Check) (adapted []Check) {
	for _, check := range checks {
		if validate := check.Validate; validate != nil {
			check.Validate = func(r *Request, old, next *objdef.Def) *attr.Reply {
				if next == nil && !s.runs(qmgr.Key{Class: check.Class, Name: old.Name}, true) {
					return nil
				}
				refusal := validate(r, old, next)
				if refusal != nil && s.changed {
					s.Doubt("the refusal may depend on the present state of a cluster, group or channel, which earlier commands can change")
				}
				return refusal
			}
		}
		adapted = append(adapted, check)
	}
	return adapted
}

// Manager returns the copy, for reading its definitions.
func (s *Scratch) Manager() *qmgr.Manager { return s.m }

// Close frees the copy.
func (s *Scratch) Close() error { return s.m.Stop(context.Background(), store.Immediate) }

// Definitions returns the copy's definitions of a class, in name order.
func (s *Scratch) Definitions(c objdef.Class) []*objdef.Def {
	defs := s.m.Definitions("*", c)
	if c == objdef.ClassSub || c == objdef.ClassQueue {
		defs = append(defs, s.parts.definitions(c)...)
		slices.SortFunc(defs, func(a, b *objdef.Def) int { return cmp.Compare(a.Name, b.Name) })
	}
	return defs
}

// Defined reports whether the copy has an object.
func (s *Scratch) Defined(k qmgr.Key) bool {
	return s.parts.unloaded[k] != nil || s.m.Defined(k.Class, k.Name)
}

// Definition returns an object of the copy, or nil.
func (s *Scratch) Definition(k qmgr.Key) *objdef.Def {
	if u := s.parts.unloaded[k]; u != nil {
		keys, defs := u.objects()
		return defs[slices.Index(keys, k)]
	}
	if o := s.m.Lookup(k.Class, k.Name); o != nil {
		return o.Def()
	}
	return nil
}

// Try runs a command on the copy.
func (s *Scratch) Try(ctx context.Context, c *attr.Command, id auth.Identity) Outcome {
	s.outcome = Outcome{}
	if err := s.loadFor(ctx, c); err != nil {
		return Outcome{Reply: command.Interrupted(err)}
	}
	reply := For(s.m).Execute(ctx, c, id)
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
func (x *Request) Scratch() *Scratch { return x.registry.scratch }

// GroupDefinition returns a QSGDISP(GROUP) definition as the commands so far would leave it, or nil.
func (s *Scratch) GroupDefinition(k qmgr.Key) (*objdef.Def, error) {
	if s.group == nil {
		defs, err := s.live.Group().Definitions()
		if err != nil {
			return nil, err
		}
		s.group = map[qmgr.Key]*objdef.Def{}
		for _, d := range defs {
			if s.Redacted {
				d = Redact(d)
			}
			s.group[qmgr.Key{Class: objdef.ClassOf(d.Kind), Name: d.Name}] = d
		}
	}
	return s.group[k], nil
}

// SetGroupDefinition changes what GroupDefinition has returned. Nil deletes it.
func (s *Scratch) SetGroupDefinition(k qmgr.Key, d *objdef.Def) {
	s.outcome.Changes = append(s.outcome.Changes, Transition{Key: k, Old: s.group[k], New: d, Group: true})
	s.group[k] = d
}

// record notes the transitions of a change that is being submitted.
func (s *Scratch) record(changes []catalog.Transition[*qmgr.Object]) {
	for _, c := range changes {
		t := Transition{Key: c.Object.Key(), Old: c.Old, New: c.New}
		switch {
		case c.New == nil:
			if q := s.liveQueue(c.Object); q != nil && !s.cleared[c.Object.Name] {
				t.Messages = q.Use().Depth
			}
			s.deleted[t.Key] = true
			delete(s.started, t.Key)
		case c.Old == nil && c.New.Kind == "SUB":
			s.noteSubscription(c.New)
			s.parts.loaded = append(s.parts.loaded, c.New.Name)
		case c.New.Kind == "TOPIC" && !objdef.Blank(c.New.Get("CLUSTER")):
			s.checkRouting(c.Old, c.New)
		}
		s.outcome.Changes, s.changed = append(s.outcome.Changes, t), true
	}
}

// noteSubscription records what a new subscription may put on its destination. The copy has no retained publications.
func (s *Scratch) noteSubscription(d *objdef.Def) {
	dest := d.Get("DEST")
	s.fed[dest] = true
	if o := s.m.Lookup(objdef.ClassQueue, dest); o != nil { // an alias leads to its target, a remote queue to its transmission queue
		s.fed[cmp.Or(o.Def().Get("TARGET"), o.Def().Get("XMITQ"), o.Def().Get("RQMNAME"), dest)] = true
	}
	if qmName := d.Get("DESTQMGR"); !objdef.Blank(qmName) && qmName != s.m.Name() {
		s.fed[qmName] = true
	}
	filter, err := pubsub.ParseFilter(d.SubExtra().Topic, qmgr.SubScheme(d))
	if err != nil || s.fresh || s.Switched || d.Yes("REQONLY") {
		return
	}
	tree := s.live.Topics()
	for next := (pubsub.Page{}); !next.Done() && tree.RetainedCount() > 0; {
		var found []pubsub.RetainedAt
		if found, next = tree.RetainedMatching(filter, next); len(found) > 0 {
			s.Doubt("the command fails if its destination cannot take the retained publications that match it")
			return
		}
	}
}

// checkRouting raises a doubt if the cluster could refuse a topic because of another that it does not know yet.
func (s *Scratch) checkRouting(old, d *objdef.Def) {
	if !s.changed || old != nil && old.Get("CLUSTER") == d.Get("CLUSTER") {
		return
	}
	if slices.ContainsFunc(s.Definitions(objdef.ClassTopic), func(t *objdef.Def) bool {
		return t.Get("CLUSTER") == d.Get("CLUSTER") && t.Get("CLROUTE") != d.Get("CLROUTE")
	}) {
		s.Doubt("CLROUTE was not checked against the clustered topics that earlier commands define")
	}
}

// intercept answers the commands that must not run on the copy, and returns nil for the others.
func (s *Scratch) intercept(x *Request) *attr.Reply {
	c := x.c
	clears := c.Verb == "CLEAR" && c.Object == "QLOCAL"
	s.outcome.Action = !slices.Contains([]string{"DEFINE", "ALTER", "DELETE", "SET"}, c.Verb)
	if x.registry.Group != nil && (clears || !s.outcome.Action) {
		if r := x.registry.Group.Try(x); r != nil {
			return r
		}
	}
	switch {
	case !s.outcome.Action, c.Verb == "CLEAR", c.Verb == "MOVE": // their handlers only check and count
		return nil
	case c.Verb == "RECOVER":
		s.outcome.Discarded = s.depthOfStructure(c.Name)
	case c.Verb == "START", c.Verb == "STOP":
		return s.startOrStop(x)
	}
	return command.Done("")
}

// startOrStop remembers the state that a START or STOP asks for.
func (s *Scratch) startOrStop(x *Request) *attr.Reply {
	c := x.c
	if c.Object == "CONN" {
		s.Doubt("later commands are checked as if the connection kept its objects open")
	}
	if c.Name == "" || !slices.Contains([]string{"LISTENER", "SERVICE", "CHANNEL", "FLOW"}, c.Object) {
		return command.Done("")
	}
	k := qmgr.Key{Class: objdef.Class(c.Object), Name: c.Name}
	o := s.m.Lookup(k.Class, k.Name)
	switch {
	case o == nil && (command.Yes(c, "IGNSTATE") || k.Class == objdef.ClassChannel && s.InCluster()):
		s.Doubt("the object is not defined on this queue manager")
		return command.Done("")
	case o == nil:
		return command.NotFoundOf(k.Class, k.Name)
	case k.Class == objdef.ClassChannel && !objdef.Blank(o.Def().Get("XMITQ")):
		s.Doubt("this can change GET and TRIGGER of transmission queue " + o.Def().Get("XMITQ") + ", and whether it is open")
	case c.Object == "FLOW" && s.Redacted:
		s.Doubt("a flow is checked only for an administrator, because that needs the source of its ESQL")
	case c.Object == "FLOW":
		if x.handler != nil { // it only checks
			if reply := x.handler.Run(x); reply.Failed() {
				return reply
			}
		}
		s.Doubt("later commands are checked against the queues that the flow has open now")
	}
	// Starting a channel that waits for its partner leaves it as idle as it was.
	if c.Verb == "STOP" || k.Class != objdef.ClassChannel ||
		slices.Contains([]string{"SDR", "SVR", "RQSTR", "AMQP", "MQTT"}, objdef.ChlType(o.Def().Kind)) {
		s.started[k] = c.Verb == "START"
	}
	return command.Done("")
}

func (s *Scratch) depthOfStructure(name string) (messages int) {
	for _, q := range s.live.QueueMetrics(nil) {
		if qmgr.IsShared(q.Def) && q.Def.Get("CFSTRUCT") == name {
			messages += q.Depth
		}
	}
	return messages
}

// InCluster reports whether the copy is a member of a cluster.
func (s *Scratch) InCluster() bool {
	return slices.ContainsFunc(s.Definitions(objdef.ClassChannel), func(d *objdef.Def) bool {
		return d.Kind == "CHANNEL(CLUSRCVR)" && !objdef.Blank(cmp.Or(d.Get("CLUSTER"), d.Get("CLUSNL")))
	})
}

// clear stands in for the removal of a queue's messages.
func (s *Scratch) clear(x *Request, o *qmgr.Object) *attr.Reply {
	if use := x.useOf(o); use.Open || use.Uncommitted {
		return queueInUse(mqi.MQRC_OBJECT_IN_USE, o.Name, true)
	}
	if q := s.liveQueue(o); q != nil && !s.cleared[o.Name] {
		s.outcome.Discarded = q.Use().Depth
	}
	s.cleared[o.Name] = true
	delete(s.fed, o.Name)
	return x.Success(o.Name)
}
