package sharing

import (
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/qmgrd/qmgrd/internal/version"
)

// releaseProof returns the table that every supported release writes together with its fence. With an external etcd, it excludes
// only 0.2.0.
func (m *Member) releaseProof() Table {
	if m.opt.DeliveryQueue != "" && m.opt.LinkAddress != "" {
		return synced
	}
	return levels
}

// refuseOldMembers fails if another active member has joined without its key in the table of releaseProof.
func (m *Member) refuseOldMembers(active, proofs []*mvccpb.KeyValue) error {
	for _, member := range active {
		_, name := m.keys.split(string(member.Key))
		if name != m.opt.Name && !slices.ContainsFunc(proofs, func(p *mvccpb.KeyValue) bool { return p.ModRevision == member.ModRevision }) {
			return fmt.Errorf("member %s is active with 0.8.0 or earlier; %s", name, version.UpgradeStep)
		}
	}
	return nil
}
