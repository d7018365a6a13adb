package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/client/pkg/v3/types"
	etcdconfig "go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/features"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// compactionStep is how many records one step of a compaction visits. It bounds the pages that the step copies.
const compactionStep, smallCompactionStep = 128, 8

// compactionReserve bounds how far etcd's own limit lies above the group's quota. Compaction copies the pages
// that it changes, large messages included, and at etcd's limit even gets fail.
const compactionReserve = 1 << 30

// electionTicks is the number of heartbeats in an election timeout.
const electionTicks = 10

func (c Config) quota() int64 { return cmp.Or(c.QuotaBytes, embeddedQuota) }

// etcdSettings configures a node. cluster lists the nodes that a new one joins, and is otherwise empty.
//
// It does not use etcd's package embed, because importing that makes every qmgrd command read the host's routing table
// through netlink sockets. TestSettingsAreThoseOfEmbeddedEtcd compares the result with that package's.
func (c Config) etcdSettings(cluster string, log *zap.Logger) (etcdconfig.ServerConfig, error) {
	self, err := types.NewURLs([]string{scheme + c.Advertise})
	if err != nil {
		return etcdconfig.ServerConfig{}, fmt.Errorf("the advertised address %q is not valid: %w", c.Advertise, err)
	}
	nodes := types.URLsMap{c.Instance: self}
	if cluster != "" {
		nodes, err = types.NewURLsMap(cluster)
	}
	electionMs := min(max(c.LeaseSeconds*100, 500), 1000)
	return etcdconfig.ServerConfig{
		Name:                c.Instance,
		DataDir:             c.Path(etcdDir),
		Logger:              log,
		PeerURLs:            self,
		ClientURLs:          self,
		NewCluster:          cluster == "",
		InitialPeerURLsMap:  nodes,
		InitialClusterToken: c.Instance,
		PeerTLSInfo: transport.TLSInfo{
			CertFile: c.Path(certFile), KeyFile: c.Path(KeyFile), TrustedCAFile: c.Path(certFile), ServerName: c.serverName(),
			MinVersion: tls.VersionTLS12,
		},
		QuotaBackendBytes:       c.quota() + min(c.quota(), compactionReserve),
		TickMs:                  uint(electionMs / electionTicks),
		ElectionTicks:           electionTicks,
		SnapshotCount:           maxEntries,
		SnapshotCatchUpEntries:  maxEntries,
		MaxWALFiles:             0, // see raftLog
		CompactionBatchLimit:    compactionStep,
		CompactionSleepInterval: time.Millisecond,
		MaxLearners:             sharing.MaxMembers,
		StrictReconfigCheck:     false, // it delays every change by five seconds; rebalance checks reachability instead

		// The rest are etcd's defaults.
		MaxSnapFiles:                5,
		BackendFreelistType:         bolt.FreelistMapType,
		InitialElectionTickAdvance:  true,
		PreVote:                     true,
		AutoCompactionMode:          "periodic",
		MaxTxnOps:                   128,
		MaxRequestBytes:             1536 << 10,
		MaxConcurrentStreams:        math.MaxUint32,
		WarningApplyDuration:        100 * time.Millisecond,
		WarningUnaryRequestDuration: 300 * time.Millisecond,
		AuthToken:                   "simple",
		BcryptCost:                  uint(bcrypt.DefaultCost),
		TokenTTL:                    300,
		CompactHashCheckTime:        time.Minute,
		DowngradeCheckTime:          5 * time.Second,
		V2Deprecation:               etcdconfig.V2DeprDefault,
		ServerFeatureGate:           features.NewDefaultServerFeatureGate(c.Instance, nil),
		Metrics:                     "basic",
	}, err
}
