package sim

import (
	"regexp"
	"slices"
	"strings"
)

// A warning of missed or doubled publications needs a cause in the plan. No plan has one for two routes.

// Log entries, and the words that tell their causes apart.
const (
	missedPublications  = "AMQ5838W"
	doubledPublications = "AMQ5839W"

	guessedEpoch      = "was unknown here when a parent changed"
	lateTopic         = "has only learned after its restore that topic"
	forgottenNeighbor = "is a neighbor that was missing from the restored"
)

var forgottenName = regexp.MustCompile(`(\w+) (?:in cluster C )?` + forgottenNeighbor)

type warning struct {
	node   *node
	period int
	text   string
}

func (w *world) noteWarning(n *node, entry string) {
	if strings.Contains(entry, missedPublications) || strings.Contains(entry, doubledPublications) {
		w.locked(func() { w.warnings = append(w.warnings, warning{n, w.period, entry}) })
	}
}

func (w *world) checkWarnings() {
	for _, warning := range w.warnings {
		if !w.explains(warning) {
			w.violate(needlessWarning, warning.node, nil, "%s", warning.text)
		}
	}
}

func (w *world) explains(warning warning) bool {
	if strings.Contains(warning.text, guessedEpoch) {
		return w.mayGuessEpoch(warning.node, warning.period, warning.period)
	}
	if strings.Contains(warning.text, lateTopic) { // a member that is removed forgets the topic, and really publishes only locally
		return w.between(0, warning.period, []string{restore, rehost}).on(warning.node).exist() &&
			w.between(warning.period, warning.period, []string{removeMember}).on(warning.node).exist()
	}
	found := forgottenName.FindStringSubmatch(warning.text)
	return found != nil && w.between(0, warning.period, []string{restore, recreate}).on(warning.node).where(func(d *disturbance) bool {
		forgot := slices.ContainsFunc(d.forgotten(), func(l link) bool { return l.neighbor.name == found[1] })
		return forgot || w.between(0, warning.period, []string{restore}).where(func(r *disturbance) bool {
			return r.node.name == found[1] && r.revivesRelationUnknownTo(d)
		}).exist()
	}).exist()
}

// revivesRelationUnknownTo reports whether a restore brings back a relation to the predecessor of a replaced queue manager, which
// cannot know that it had ended.
func (d *disturbance) revivesRelationUnknownTo(replaced *disturbance) bool {
	a, b := d.node, replaced.node
	related := d.saved.parents[a] == b || d.saved.parents[b] == a
	unknown := replaced.saved == nil || replaced.sinceBackup(relationChanges...).on(a, b).exist()
	return related && d.saved.taken.Before(replaced.started) && unknown
}
