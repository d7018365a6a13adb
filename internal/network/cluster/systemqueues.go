package cluster

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// isSystemQueue reports whether checkQueues looks at a definition, which may be nil.
func isSystemQueue(d *objdef.Def) bool {
	return d != nil && (d.Name == commandQueue || d.Name == transmitQueue)
}

// checkQueues logs how to repair an unavailable system queue. After the repair it makes up for lost repository messages.
func (r *repository) checkQueues() {
	s := r.s
	if len(r.machines) == 0 {
		return
	}
	for i, queue := range [...]string{commandQueue, transmitQueue} {
		rc := cmp.Or(objdef.Availability(s.definition(objdef.ClassQueue, queue)))
		if rc == s.queueStatus[i] {
			continue
		}
		if s.queueStatus[i] = rc; rc == 0 {
			for _, cluster := range r.clusters() {
				r.step(cluster, repos.Repeat{})
			}
			continue
		}
		advice := objdef.Repair(queue, rc)
		if queue == transmitQueue && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME {
			advice += " USAGE(XMITQ)"
		}
		s.qm.Log().Warn().Str(obs.FieldAMQ, msgClusterWarning).Msgf("clusters cannot use queue %s: reason %d (%s). %s", queue, rc, rc.Name(), advice)
	}
}
