package node

import (
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	etcdconfig "go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// A new release of etcd may add a setting whose default is not its zero value.
func TestSettingsAreThoseOfEmbeddedEtcd(t *testing.T) {
	t.Parallel()
	c := Config{Group: "QSG1", Member: "SETTINGS", Dir: filepath.Join(t.TempDir(), "group")}
	if err := Create(t.Context(), &c, "", nil); err != nil {
		t.Fatal(err)
	}
	ours, err := c.etcdSettings("", zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	self := []url.URL{{Scheme: "https", Host: c.Advertise}}
	settings := embed.NewConfig()
	settings.Name, settings.Dir = c.Instance, t.TempDir()
	settings.ListenPeerUrls, settings.ListenClientUrls = nil, nil
	settings.AdvertisePeerUrls, settings.AdvertiseClientUrls = self, self
	settings.InitialCluster, settings.InitialClusterToken = c.Instance+"="+scheme+c.Advertise, c.Instance
	settings.PeerTLSInfo, settings.QuotaBackendBytes = ours.PeerTLSInfo, ours.QuotaBackendBytes
	settings.TickMs, settings.ElectionMs = ours.TickMs, 10*ours.TickMs
	settings.SnapshotCount, settings.SnapshotCatchUpEntries, settings.MaxWalFiles = maxEntries, maxEntries, 0
	settings.CompactionBatchLimit, settings.CompactionSleepInterval = compactionStep, time.Millisecond
	settings.MaxLearners, settings.StrictReconfigCheck = sharing.MaxMembers, false
	settings.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	embedded, err := embed.StartEtcd(settings)
	if err != nil {
		t.Fatal(err)
	}
	defer embedded.Close()

	theirs := embedded.Server.Cfg
	ignored := cmp.Options{
		cmpopts.IgnoreFields(etcdconfig.ServerConfig{}, "DataDir", "Logger", "ServerFeatureGate"),
		// These serve discovery and etcd's own listeners, which a node does not use.
		cmpopts.IgnoreFields(etcdconfig.ServerConfig{}, "DiscoveryCfg", "CORS", "HostWhitelist", "EnableGRPCGateway"),
		cmpopts.IgnoreFields(transport.TLSInfo{}, "HandshakeFailure"),
		cmpopts.IgnoreUnexported(transport.TLSInfo{}),
	}
	if diff := cmp.Diff(theirs, ours, ignored); diff != "" {
		t.Errorf("the settings differ (-etcd +ours):\n%s", diff)
	}
	if diff := cmp.Diff(theirs.ServerFeatureGate.KnownFeatures(), ours.ServerFeatureGate.KnownFeatures()); diff != "" {
		t.Errorf("the features differ (-etcd +ours):\n%s", diff)
	}
}

func TestSettingsOfAJoiningNode(t *testing.T) {
	t.Parallel()
	c := Config{Instance: "b", Advertise: "127.0.0.1:2"}
	settings, err := c.etcdSettings("a=https://127.0.0.1:1,b=https://127.0.0.1:2", zap.NewNop())
	if err != nil || settings.NewCluster || len(settings.InitialPeerURLsMap) != 2 {
		t.Errorf("new cluster %v, nodes %v, error %v", settings.NewCluster, settings.InitialPeerURLsMap, err)
	}
	c.Advertise = "127.0.0.1"
	if _, err := c.etcdSettings("", zap.NewNop()); err == nil || !strings.Contains(err.Error(), "advertised address") {
		t.Errorf("an address without a port gives %v", err)
	}
}
