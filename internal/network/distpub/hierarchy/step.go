package hierarchy

import (
	"fmt"
	"reflect"
	"slices"
)

// Node identifies the local queue manager.
type Node struct {
	Name, QMID string
	Clustered  bool // it has clustered topics
	// Recovering says that it holds all publications, and may have forgotten the relations that began after Remembers.
	Recovering bool
	Remembers  Epoch
}

// Event is an input of the state machine.
type Event interface{ apply(*step) }

type (
	// SetParent reports the PARENT attribute; "" is none.
	SetParent string
	// Announce repeats the state to all relations: at start and on REFRESH QMGR.
	Announce struct{}
	// Repeat announces the relation to one queue manager, which may have missed a message.
	Repeat string
	// Retry repeats a request that was refused or deferred.
	Retry struct{}
	// Observe reports the epoch of a received publication.
	Observe Epoch
	// Forget drops a child, or a parent that is being left, without its consent.
	Forget string
	// Receive delivers a valid message.
	Receive struct {
		From    string
		Message Message
		// ToPredecessor says that it is addressed to the queue manager that this one has replaced.
		ToPredecessor bool
	}
)

// Send is a message for another queue manager.
type Send struct {
	To      string
	Message Message
}

// Effects are carried out after the new state is stored.
type Effects struct {
	Sends []Send
	// Refusal says why the parent relation was refused. Retries with the same result do not repeat it.
	Refusal string
	// Notes describe changes of relations, and Warnings those after which publications may be missing.
	Notes, Warnings []string
}

type step struct {
	State
	Effects
	self Node
	now  Epoch
}

// Step applies an event at the wall-clock time now.
func (n Node) Step(old State, now Epoch, event Event) (State, Effects) {
	s := step{State: old, self: n, now: now}
	s.Children, s.Former = slices.Clone(old.Children), slices.Clone(old.Former)
	event.apply(&s)
	s.Clustered = n.Clustered && len(s.Children) > 0
	s.propagate(old)
	return s.State, s.Effects
}

// propagate tells the neighbors of a new epoch, and the children of new ancestors.
func (s *step) propagate(old State) {
	advanced := s.Epoch > old.Epoch
	if s.Parent.Active && (advanced || !old.Parent.Active) {
		s.send(s.Parent.Name, Message{Kind: Advance})
	}
	if s.Moving() && advanced {
		s.send(s.Old.Name, Message{Kind: Advance})
	}
	if advanced || !reflect.DeepEqual(s.acceptance(), old.acceptance()) {
		for _, c := range s.Children {
			s.sendAccept(c)
		}
	}
}

func (s *step) send(to string, m Message) {
	if m.Epoch == 0 {
		m.Epoch = s.Epoch
	}
	s.Sends = append(s.Sends, Send{to, m})
}

func (s *step) note(format string, a ...any) { s.Notes = append(s.Notes, fmt.Sprintf(format, a...)) }

func (s *step) warn(format string, a ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, a...))
}

// sendJoin sends the request for the relation to a parent, if there is one.
func (s *step) sendJoin(to string) {
	for _, p := range []Parent{s.Parent, s.Old} {
		if p.Name == to && p.Since != 0 {
			s.send(to, Message{Kind: Join, Since: p.Since, QMID: s.self.QMID, Level: Level, Resumed: p.Active})
		}
	}
}

// acceptance is what all children are told.
func (s State) acceptance() Message {
	p := s.Serving()
	return Message{Kind: Accept, Level: Level, Ancestors: p.Ancestors, Departed: max(s.Departed, p.Departed),
		Clustered: p.Clustered || !p.Active && s.Clustered}
}

func (s *step) sendAccept(c Child) {
	s.Clustered = s.self.Clustered
	m := s.acceptance()
	m.Since, m.First, m.Ended = c.Since, c.First, c.Ended
	s.send(c.Name, m)
}

func (s *step) sendLeave(f Former) {
	s.send(f.Name, Message{Kind: Leave, Since: f.Since, Epoch: f.Until})
}

func (s *step) newEpoch() Epoch {
	s.Epoch = max(s.Epoch+1, s.now)
	return s.Epoch
}

func (s *step) remember(f Former) {
	s.Former = append(s.Former, f)
	s.Former = s.Former[max(0, len(s.Former)-maxFormer):]
}

func (name SetParent) apply(s *step) {
	if string(name) == s.Parent.Name {
		return
	}
	s.cancelMove()
	switch {
	case string(name) == s.Parent.Name:
		s.note("the move is cancelled, and %s remains the parent", name)
		return
	case s.Parent.Active && name != "":
		s.Old = s.Parent
		s.note("moving to parent %s; publications travel through %s until the new route works", name, s.Old.Name)
	default:
		s.leave()
	}
	s.Parent = Parent{Name: string(name)}
	if name != "" {
		s.join()
	}
}

func (s *step) cancelMove() {
	if s.Moving() {
		s.leave()
		s.Parent, s.Old = s.Old, Parent{}
	}
}

func (s *step) join() {
	if s.childIndex(s.Parent.Name) >= 0 {
		s.refused(loopReason(s.self.Name, s.Parent.Name))
		return
	}
	if s.Parent.Since == 0 {
		s.Parent.Since = s.newEpoch()
	}
	s.Parent.Retry = false
	s.sendJoin(s.Parent.Name)
}

// unused is the end of a relation that has owned no epoch.
const unused Epoch = 1

// leave ends the relation to the queue manager that PARENT names, or withdraws the request.
func (s *step) leave() {
	switch p := s.Parent; {
	case p.Active && s.Moving():
		s.end(p, unused)
	case p.Active:
		s.end(p, s.newEpoch())
		s.warn("parent %s is left, so publications no longer travel to or from it", p.Name)
	case p.Since != 0:
		f := Former{Name: p.Name, Since: p.Since, Until: unused, Parent: true}
		if s.self.Recovering { // a late acceptance must not pass for that of a forgotten relation
			s.remember(f)
		}
		s.sendLeave(f)
	}
}

// end ends an accepted relation to a parent.
func (s *step) end(p Parent, until Epoch) {
	f := Former{Name: p.Name, Since: p.Since, Until: until, Parent: true, Leaving: true}
	if until != unused {
		s.Departed = until
		s.assign(Owner{From: until})
	}
	s.remember(f)
	s.sendLeave(f)
}

func (s *step) refused(reason string) {
	if reason != s.Parent.Refusal {
		s.Refusal = reason
	}
	s.leave()
	s.Parent = Parent{Name: s.Parent.Name, Retry: true, Refusal: reason}
}

func loopReason(child, parent string) string {
	return fmt.Sprintf("%s is an ancestor of %s, so the hierarchy would have a loop", child, parent)
}

func (Announce) apply(s *step) {
	for _, f := range s.Former {
		if f.Leaving {
			s.sendLeave(f)
		}
	}
	s.sendJoin(s.Old.Name)
	if s.Parent.Name != "" {
		s.join()
	}
	for _, c := range s.Children {
		s.sendAccept(c)
	}
}

func (name Repeat) apply(s *step) {
	if i := s.childIndex(string(name)); i >= 0 {
		s.sendAccept(s.Children[i])
	} else if string(name) == s.Parent.Name || string(name) == s.Old.Name {
		s.sendJoin(string(name))
	} else if !s.IsGone(string(name)) {
		s.send(string(name), Message{Kind: Unknown})
	}
}

func (Retry) apply(s *step) {
	if s.Parent.Retry {
		s.join()
	}
}

func (epoch Observe) apply(s *step) { s.Epoch = max(s.Epoch, Epoch(epoch)) }

func (name Forget) apply(s *step) {
	if i := s.childIndex(string(name)); i >= 0 {
		s.dropChild(i, s.newEpoch())
		s.warn("child %s is removed, so publications no longer travel to or from it", name)
	}
	if s.Moving() && string(name) == s.Old.Name {
		s.leaveOld(s.newEpoch(), "RESET QMGR has removed it")
	}
	s.confirmLeft(string(name), s.Epoch)
	for i, f := range s.Former {
		s.Former[i].Gone = f.Gone || f.Name == string(name)
	}
}

func (s *step) dropChild(i int, until Epoch) {
	c := s.Children[i]
	s.remember(Former{Name: c.Name, Since: c.Since, Until: until})
	s.Children = slices.Delete(s.Children, i, i+1)
}

// confirmLeft completes the departure from every relation to parent that began no later than since.
func (s *step) confirmLeft(parent string, since Epoch) {
	for i, f := range s.Former {
		if f.Name == parent && f.Since <= since {
			s.Former[i].Leaving = false
		}
	}
}
