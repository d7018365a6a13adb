package nativeha

import (
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
)

// Metrics is an obs.Source. The label ha_instance names the reporting instance, because Prometheus sets the label instance.
func (i *Instance) Metrics(emit func(obs.Sample)) {
	i.linkMetrics(emit)
	now := i.node.Status()
	labels, values := []string{"qmgr", "ha_instance"}, []string{i.opt.QueueManager, now.Name}
	for _, s := range []obs.Sample{
		{Name: "qmgrd_nativeha_active", Help: "1 if this instance is the active one.", Value: number(now.Role == replica.RoleActive)},
		{Name: "qmgrd_nativeha_has_quorum", Help: "1 if this instance is active or follows the active one.", Value: number(now.Role != replica.RoleUnknown)},
		{Name: "qmgrd_nativeha_in_sync_instances", Help: "Instances that vote and have caught up.", Value: float64(now.Quorum)},
		{Name: "qmgrd_nativeha_term", Help: "The election term, which rises with each failover.", Value: float64(now.Term)},
		{Name: "qmgrd_nativeha_snapshots_installed_total", Help: "Full copies of the data that this instance received.", Counter: true,
			Value: float64(now.SnapshotsInstalled)},
		{Name: "qmgrd_nativeha_rebuilds_total", Help: "Times that this instance replaced its whole store.", Counter: true, Value: float64(now.Rebuilds)},
		{Name: "qmgrd_nativeha_repairs_total", Help: "Damaged records that this instance repaired.", Counter: true, Value: float64(now.Repairs)},
	} {
		s.Labels, s.Values = labels, values
		emit(s)
	}
	for _, peer := range now.Instances {
		if peer.Name == now.Name {
			emit(obs.Sample{Name: "qmgrd_nativeha_damaged_records", Help: "Damaged records that this instance has not repaired yet.",
				Labels: labels, Values: values, Value: float64(peer.Damaged)})
			emit(obs.Sample{Name: "qmgrd_nativeha_ready", Help: "0 if this instance could not start the queue manager.",
				Labels: labels, Values: values, Value: number(peer.NotReady == "")})
			continue
		}
		for _, s := range []obs.Sample{
			{Name: "qmgrd_nativeha_peer_connected", Help: "1 if this instance reaches the other one.", Value: number(peer.Connected)},
			{Name: "qmgrd_nativeha_peer_in_sync", Help: "1 if the other instance votes and has caught up.", Value: number(peer.InSync)},
			{Name: "qmgrd_nativeha_peer_ready", Help: "0 if the other instance could not take over.", Value: number(peer.NotReady == "")},
			{Name: "qmgrd_nativeha_peer_backlog_bytes", Help: "Bytes of log that the other instance lacks.", Value: float64(peer.Backlog)},
		} {
			s.Labels, s.Values = []string{"qmgr", "ha_instance", "peer"}, []string{i.opt.QueueManager, now.Name, peer.Name}
			emit(s)
		}
	}
	if expiries := i.opt.Keys.Expiries(); len(expiries) > 0 {
		first := expiries[0].At
		for _, e := range expiries {
			if e.At.Before(first) {
				first = e.At
			}
		}
		emit(obs.Sample{Name: "qmgrd_nativeha_certificate_expiry_timestamp_seconds", Help: "When the first certificate of KeyRepository expires.",
			Labels: labels, Values: values, Value: float64(first.Unix())})
	}
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
