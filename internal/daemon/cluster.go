package daemon

import (
	"os"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster"
	"github.com/qmgrd/qmgrd/internal/server/fap"
)

// addClusters adds cluster support. It must follow the channels in the list of features.
func (d *daemon) addClusters(f *features) error {
	auto := d.cfg.AutoCluster
	if err := auto.Validate(); err != nil {
		d.log.Error().Str(obs.FieldAMQ, "AMQ7090E").Msgf("the AutoCluster stanza of qm.ini sets up no uniform cluster: %v", err)
		auto = cluster.AutoCluster{}
	}
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	hosts := []string{host}
	if len(d.cfg.NativeHA.Instances) > 0 {
		hosts = d.cfg.NativeHA.Hosts()
	}
	d.clusters = cluster.New(cluster.Options{Channels: d.channels, Clients: &d.balanced, User: f.options.User, Hosts: hosts, Auto: auto})
	d.clusters.Register(&f.options)
	d.channels.SetCluster(d.clusters)
	d.metrics = append(d.metrics, d.clusters.Metrics)
	f.providers = append(f.providers, admin.Provider{Object: "QMSTATUS", Amend: d.clusters.AmendStatus})
	return nil
}

// addClusterDisplays must follow addAdmin, whose handlers it extends.
func (d *daemon) addClusterDisplays(f *features) error {
	d.clusters.ExtendDisplays(executor.In(&f.options).Commands)
	return nil
}

// balancedClients implements cluster.Clients. The server is set once clients are accepted.
type balancedClients struct{ server atomic.Pointer[fap.Server] }

func (b *balancedClients) List() (out []cluster.Client) {
	if s := b.server.Load(); s != nil {
		for _, c := range s.Clients() {
			out = append(out, cluster.Client{Connections: c.Connections, Obstacle: string(c.Obstacle), Returns: c.Returns})
		}
	}
	return out
}

func (b *balancedClients) Move(connection mqi.ID, qmgr string) bool {
	return b.server.Load().Move(connection, qmgr)
}
