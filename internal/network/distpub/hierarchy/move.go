package hierarchy

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A child that moves keeps its old parent until the new route works. It finds that out with probes: proxy subscriptions to
// unique topic strings, which travel behind the earlier ones.

const (
	// MaxMove is how long a move waits for its probes.
	MaxMove = 30 * time.Second
	// MaxSilence is how long a parent may owe a receipt before a move takes it for unreachable.
	MaxSilence = 10 * time.Second

	probePrefix  = "SYSTEM.MOVE/qmgrd.probe/"
	askSuffix    = "/ask"
	answerSuffix = "/answer"
)

// IsProbe reports whether a topic string is a probe, or the answer to one.
func IsProbe(topic string) bool { return strings.HasPrefix(topic, probePrefix) }

// AnswerTo returns the topic string with which a root answers a probe, once the members of its clusters have confirmed it.
// It is blank if the probe needs no answer.
func AnswerTo(probe string) string {
	if stem, asks := strings.CutSuffix(probe, askSuffix); asks && IsProbe(probe) {
		return stem + answerSuffix
	}
	return ""
}

// Moving reports whether an old parent still serves in place of the one that PARENT names.
func (s State) Moving() bool { return s.Old.Active }

// Serving returns the relation that owns the current epoch. It is not Active if there is none.
func (s State) Serving() Parent {
	if s.Moving() {
		return s.Old
	}
	return s.Parent
}

// Candidate returns the new parent of a move once it has accepted, or "".
func (s State) Candidate() string {
	if s.Moving() && s.Parent.Active {
		return s.Parent.Name
	}
	return ""
}

// OtherParent returns, for either parent of a move, the other one. The child passes nothing between them.
func (s State) OtherParent(name string) string {
	switch {
	case !s.Moving():
	case name == s.Old.Name:
		return s.Candidate()
	case name == s.Candidate():
		return s.Old.Name
	}
	return ""
}

// UnconfirmedSwitch returns the last former parent, if the serving one took over from it without a confirmed route.
func (s State) UnconfirmedSwitch() (left Former, found bool) {
	if !s.Serving().Active || len(s.Owners) == 0 || s.Owners[len(s.Owners)-1].Confirmed {
		return Former{}, false
	}
	for _, f := range s.Former {
		served := slices.ContainsFunc(s.Owners, func(o Owner) bool { return o.Name == f.Name }) // a cancelled move's parent has not
		if f.Parent && served && f.Until > left.Until {
			left = f
		}
	}
	return left, left.Name != "" && left.Name != s.Serving().Name
}

// Progress is what a child knows about a move whose new parent has accepted.
type Progress struct {
	Subscribes func(parent, topic string) bool // whether a parent has that proxy subscription here
	OldDown    bool                            // the old parent cannot be reached
	NewDown    bool
	Waited     time.Duration
}

// Switch makes the new parent the owner from a new epoch onwards, and leaves the old one.
type Switch struct {
	Doubt string // why the new route is unconfirmed; blank if it is confirmed
}

// Move returns the switch that is due, or else the probe that each parent is to have.
func (n Node) Move(s State, p Progress) (due *Switch, probes map[string]string) {
	old, next := s.Old.Name, s.Parent.Name
	stem := fmt.Sprintf("%s%s/%d/", probePrefix, n.Name, s.Parent.Since)
	var confirmed bool
	switch {
	case slices.ContainsFunc(s.Old.Ancestors, func(a string) bool { return slices.Contains(s.Parent.Ancestors, a) }):
		probes = map[string]string{old: stem + "old", next: stem + "new"}
		confirmed = p.Subscribes(next, probes[old]) && p.Subscribes(old, probes[next])
	case s.Old.Clustered && s.Parent.Clustered:
		probes = map[string]string{next: stem + "new" + askSuffix}
		if p.Subscribes(next, AnswerTo(probes[next])) {
			probes[old] = stem + "old" + askSuffix
			confirmed = p.Subscribes(old, AnswerTo(probes[old]))
		}
	default:
		return &Switch{"they are in separate hierarchies"}, nil
	}
	switch {
	case confirmed:
		return &Switch{}, nil
	case p.NewDown:
	case p.OldDown:
		return &Switch{old + " cannot be reached"}, nil
	case p.Waited >= MaxMove:
		return &Switch{fmt.Sprintf("the route between them has not answered for %v", MaxMove)}, nil
	}
	return nil, probes
}

func (w Switch) apply(s *step) {
	if s.Candidate() != "" {
		s.leaveOld(s.newEpoch(), w.Doubt)
	}
}

// leaveOld ends a move. The new parent owns the epochs from until, now or when it accepts.
func (s *step) leaveOld(until Epoch, doubt string) {
	old := s.Old
	s.end(old, until)
	s.Old = Parent{}
	if s.Parent.Active {
		s.assign(Owner{From: until, Name: s.Parent.Name, Confirmed: doubt == ""})
	}
	if doubt == "" {
		s.note("the move from parent %s to %s is complete", old.Name, s.Parent.Name)
		return
	}
	s.warn("parent %s is left for %s before the new route is confirmed, because %s. Publications may be missing",
		old.Name, s.Parent.Name, doubt)
}

// onOldReply handles a reply of the parent that is being left.
func (s *step) onOldReply(m Message) {
	switch {
	case m.Kind == Defer:
	case m.Kind == Refuse, slices.Contains(m.Ancestors, s.self.Name), len(m.Ancestors) >= MaxDepth:
		s.leaveOld(s.newEpoch(), "it cannot remain the parent")
	case s.self.Recovering && m.Ended > s.self.Remembers:
		s.leaveOld(m.Ended, "") // that happened after the backup
	default:
		s.Old = accepted(s.Old.Name, m)
	}
}
