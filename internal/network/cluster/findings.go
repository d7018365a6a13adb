package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Warnings are shown by qmgrd top for warningWindow, up to maxWarnings of them.
const (
	warningWindow = 10 * time.Minute
	maxWarnings   = 10
)

// warnings holds what the error log has been told, for Findings.
type warnings struct {
	mu       invariants.Ranked[invariants.Leaf]
	recent   []warning // the oldest first
	mistakes []string  // in the present definitions
}

type warning struct {
	text string
	at   time.Time
}

func (w *warnings) add(text string, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Contains(w.mistakes, text) {
		return
	}
	w.recent = append(slices.DeleteFunc(w.recent, func(old warning) bool { return old.text == text }), warning{text, now})
	w.recent = w.recent[max(len(w.recent)-maxWarnings, 0):]
}

// setMistakes replaces the mistakes, which stay until they are corrected and no longer.
func (w *warnings) setMistakes(texts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mistakes = texts
}

// Findings implements diagnosis.Source. Like the error log, they are for administrators.
func (s *Service) Findings(admin bool) (list []diagnosis.Finding) {
	if !admin {
		return nil
	}
	add := func(problem, cause string) {
		list = append(list, diagnosis.Finding{Kind: "queue manager", Name: s.qm.Name(), Problem: problem, Cause: cause})
	}
	now, w := s.now(), &s.warnings
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, text := range w.mistakes {
		add(diagnosis.NotInCluster, text)
	}
	for _, recent := range slices.Backward(w.recent) {
		if age := now.Sub(recent.at); age < warningWindow {
			add(diagnosis.ClusterWarning, fmt.Sprintf("%v ago: %s", age.Truncate(time.Second), recent.text))
			list[len(list)-1] = list[len(list)-1].LastSeen(age)
		}
	}
	return list
}

// ReceiverClusters returns, in order, the clusters that the cluster-receiver channels name.
func (s *Service) ReceiverClusters() (names []string) {
	for _, d := range s.definitions(objdef.ClassChannel) {
		if d.Get("CHLTYPE") == "CLUSRCVR" {
			names = append(names, s.clustersOf(d)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
