package recovery

import (
	"iter"
	"maps"

	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
)

// During the hold, each partner is asked whether it is a parent or child. One that is announces its relation, and any other answers
// with a bare receipt.

type progress int

const (
	unasked progress = iota
	asked
	unrelated
	misnamed // taken for unrelated, until it sends a message
)

type inquiry struct {
	progress progress
	exists   bool // it has sent a message, so its name is that of a queue manager
}

func (i inquiry) ended() bool { return i.progress == unrelated || i.progress == misnamed }

// ownInquiries returns a copy of the state whose inquiries may be changed.
func (s State) ownInquiries() State {
	s.inquiries = maps.Collect(maps.All(s.inquiries))
	return s
}

func (s State) withProgress(name string, p progress) State {
	s = s.ownInquiries()
	s.inquiries[name] = inquiry{p, s.inquiries[name].exists}
	return s
}

// inquired lists the partners that have been or will be asked.
func (s State) inquired() iter.Seq[string] { return maps.Keys(s.inquiries) }

// AwaitsAnswer reports whether a partner has been asked, and has not denied a relation.
func (s State) AwaitsAnswer(name string) bool { return s.inquiries[name].progress == asked }

// Denied is a partner's answer that it is neither parent nor child.
type Denied struct{ Name string }

func (e Denied) apply(s *step) {
	if s.AwaitsAnswer(e.Name) {
		s.State = s.withProgress(e.Name, unrelated)
	}
}

// Heard is the arrival of any message.
type Heard struct {
	Message *proxysub.Message
	Linked  bool // there is a link to its sender
}

func (e Heard) apply(s *step) {
	if !s.Holds() {
		return
	}
	m := e.Message
	if i, inquired := s.inquiries[m.From]; inquired && m.Cluster == "" && !i.exists {
		if i.progress == misnamed {
			i.progress = asked
		}
		s.State = s.ownInquiries()
		s.inquiries[m.From] = inquiry{i.progress, true}
	}
	if m.Receipt == nil && e.Linked { // a receipt has no epoch, so it could not show a change
		s.heard = true
	}
}

// Inquire asks the partners that have not been asked yet. It precedes each Tick of a hold.
type Inquire struct {
	Enabled  bool // relations can change; otherwise an answer has no effect, so all partners are asked again afterwards
	Channels []Channel
	Facts
}

// Channel is a channel that is connected.
type Channel struct {
	Queue string // its transmission queue
	QMgr  string // at its other end
}

func (e Inquire) apply(s *step) {
	if !s.Holds() {
		return
	}
	s.State = s.ownInquiries()
	for _, name := range s.partners(e.Facts) {
		if _, known := s.inquiries[name]; !known {
			s.inquiries[name] = inquiry{}
		}
	}
	for name, i := range s.inquiries {
		switch {
		case i.ended():
		case !e.Enabled:
			i.progress = unasked
		case i.progress == unasked:
			i.progress, s.effects.Ask = asked, append(s.effects.Ask, name)
		}
		s.inquiries[name] = i
	}
	for _, c := range e.Channels {
		if s.isMisnamed(c, e.Facts) { // the inquiry has been sent all the same, so a child behind a gateway joins again
			s.State = s.withProgress(c.Queue, misnamed)
			s.note(Note{Kind: NoteMisnamed, Queue: c.Queue, QMgr: c.QMgr})
		}
	}
}

// isMisnamed reports whether a channel shows that the name of its transmission queue is probably no queue manager's.
func (s State) isMisnamed(c Channel, f Facts) bool {
	guesses := !s.trustsRelations(f) && !s.HoldsForAll()
	exists := s.inquiries[c.Queue].exists || c.Queue == f.Parent || f.Hierarchy.Related(c.Queue)
	return guesses && !exists && c.QMgr != c.Queue && s.AwaitsAnswer(c.Queue)
}

// trustsRelations reports whether nothing suggests that a parent or child was forgotten.
func (s State) trustsRelations(f Facts) bool {
	p := f.Hierarchy.Serving()
	return s.Trusted && p.Name == f.Parent && (p.Active || f.Parent == "")
}

// partners lists the queue managers that may be forgotten neighbors.
func (s State) partners(f Facts) (names []string) {
	if s.trustsRelations(f) {
		return nil
	}
	for _, p := range f.Partners {
		if !p.Unserved || s.HoldsForAll() {
			names = append(names, p.Name)
		}
	}
	return names
}
