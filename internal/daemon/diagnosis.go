package daemon

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/network/inquiry"
	"github.com/qmgrd/qmgrd/internal/server/web"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func (d *daemon) examiner() *diagnosis.Examiner {
	e := &diagnosis.Examiner{Manager: d.qm, Channels: d.channels, Clusters: d.clusters, PubSub: d.pubsub, Flows: d.flows,
		Process: processFindings{d}}
	for _, set := range d.ownPorts {
		e.Ports = append(e.Ports, set)
	}
	return e
}

// processFindings reports the queue manager itself.
type processFindings struct{ d *daemon }

// Findings implements diagnosis.Source.
func (p processFindings) Findings(bool) []diagnosis.Finding {
	var status api.Status
	p.d.ha.addStatus(&status)
	return p.d.ownFindings(status.NativeHA)
}

func (d *daemon) newInquiries() *inquiry.Service {
	return inquiry.New(inquiry.Options{Manager: d.qm, Findings: d.findings, Go: d.group.Go, Channels: d.channels})
}

// findings does without statusNow, because the command server runs before the start is complete.
func (d *daemon) findings(admin bool) []diagnosis.Finding {
	listens := len(d.listeners.Bound()) > 0 || d.sim.Listener != nil
	list := web.Findings(context.Background(), d.examiner(), network{d}.Channels(), listens, admin)
	if !d.commands.Running() {
		list = append(list, diagnosis.Finding{Kind: "queue manager", Name: d.opt.Name, Problem: diagnosis.NoCommandServer,
			Cause: "other queue managers show this one as unknown; run strmqcsv"})
	}
	return list
}

func (n network) View(ctx context.Context, id auth.Identity, seconds int) (*netview.View, error) {
	return n.d.commands.inquiries.View(ctx, id, seconds)
}
