package distpub

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/network/distpub/incident"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// The engine's side of package incident: it logs each incident when it begins, and lists it as a finding until it ends.

// report notes a sign of an incident, and logs it if it is the first.
func (e *Engine) report(s incident.Subject, p incident.Period) {
	began := e.incidents.Add(s, p, e.m.Clock().Now())
	if began {
		i := incident.Incident{Subject: s, Period: p, Ongoing: s.Cause == incident.ForgottenNeighbor}
		e.log.eventf(zerolog.WarnLevel, logID(i.Cause), "%s", i.Describe())
	}
}

// noteOverlap adds the finding for overlapping changes of parent. The caller logs what they have caused.
func (e *Engine) noteOverlap(neighbor string) {
	now := e.m.Clock().Now()
	e.incidents.Add(incident.Subject{Cause: incident.OverlappingMoves, Peer: pubsub.Peer{QMgr: neighbor}}, incident.Instant(now), now)
}

func logID(cause incident.Cause) string {
	switch cause {
	case incident.TwoRoutes:
		return msgDoubled
	case incident.OverlappingMoves:
		return msgUnconfirmed
	}
	return msgMissed
}

func (e *Engine) incidentFindings() (list []diagnosis.Finding) {
	for _, i := range e.incidents.Current(e.m.Clock().Now()) {
		f := diagnosis.Finding{Kind: "queue manager", Name: i.Peer.QMgr, Problem: diagnosis.MissedPublications,
			Cause: fmt.Sprintf("%s (%s)", i.Describe(), logID(i.Cause))}
		switch i.Cause {
		case incident.LateTopic:
			f.Kind, f.Name = "cluster", i.Peer.Cluster
		case incident.TwoRoutes:
			f.Problem = diagnosis.Doubled
		}
		list = append(list, f)
	}
	slices.SortFunc(list, func(a, b diagnosis.Finding) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Cause, b.Cause))
	})
	return list
}
