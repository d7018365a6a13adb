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

// Inquired lists the partners that have been or will be asked.
func (s State) Inquired() iter.Seq[string] { return maps.Keys(s.inquiries) }

// AwaitsAnswer reports whether a partner has been asked, and has not denied a relation.
func (s State) AwaitsAnswer(name string) bool { return s.inquiries[name].progress == asked }

// AskAgain has the next Inquire ask a queue manager, whether or not it is a partner.
func (s State) AskAgain(name string) State { return s.withProgress(name, unasked) }

// Denied notes that a partner is neither parent nor child.
func (s State) Denied(name string) State { return s.withProgress(name, unrelated) }

// Heard notes any message. linked says whether there is a link to its sender.
func (s State) Heard(m *proxysub.Message, linked bool) State {
	if i, inquired := s.inquiries[m.From]; inquired && m.Cluster == "" && !i.exists {
		if i.progress == misnamed {
			i.progress = asked
		}
		s = s.ownInquiries()
		s.inquiries[m.From] = inquiry{i.progress, true}
	}
	if m.Receipt == nil && linked { // a receipt has no epoch, so it could not show a change
		s.heard = true
	}
	return s
}

// Inquire returns the partners to ask now. While relations are not enabled an answer has no effect, so all are asked afterwards.
func (s State) Inquire(f Facts, enabled bool) (next State, ask []string) {
	s = s.ownInquiries()
	for _, name := range s.partners(f) {
		if _, known := s.inquiries[name]; !known {
			s.inquiries[name] = inquiry{}
		}
	}
	for name, i := range s.inquiries {
		switch {
		case i.ended():
		case !enabled:
			i.progress = unasked
		case i.progress == unasked:
			i.progress, ask = asked, append(ask, name)
		}
		s.inquiries[name] = i
	}
	return s, ask
}

// Reached notes to which queue manager the channel of a transmission queue is connected. If that has another name, the wait for the
// queue's name is dropped. Its inquiry has been sent all the same, so a child behind a gateway joins again.
func (s State) Reached(queue, manager string, f Facts) (next State, dropped bool) {
	guesses := !s.trustsRelations(f) && !s.HoldsForAll()
	exists := s.inquiries[queue].exists || queue == f.Parent || f.Hierarchy.Related(queue)
	if !guesses || exists || manager == queue || !s.AwaitsAnswer(queue) {
		return s, false
	}
	return s.withProgress(queue, misnamed), true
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
