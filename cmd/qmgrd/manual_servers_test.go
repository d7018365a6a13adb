//go:build !race && !invariants

package main

import (
	"archive/zip"
	"bytes"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.uber.org/zap"

	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// guideFixtures provide what a guide assumes and a shell cannot make. Each returns a check for after the guide has run.
var guideFixtures = map[string]func(*guideShell) (afterwards func()){
	"queue-sharing-groups.md": provideEtcd, "identity.md": provideIdentities, "flow-import.md": provideProject}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// startProtectedEtcd returns the URL of an etcd that requires a certificate from ca, and the password of user mq.
func startProtectedEtcd(t *testing.T, ca *authtest.CA) string {
	dir := t.TempDir()
	ca.Install(dir, "etcd")
	config, keys := embed.NewConfig(), filepath.Join(dir, "ssl/qm.pem")
	clients, peers := []url.URL{{Scheme: "https", Host: testnet.FreeAddr(t)}}, []url.URL{{Scheme: "http", Host: testnet.FreeAddr(t)}}
	config.ListenClientUrls, config.AdvertiseClientUrls, config.ListenPeerUrls, config.AdvertisePeerUrls = clients, clients, peers, peers
	config.Dir, config.InitialCluster = filepath.Join(dir, "data"), config.InitialClusterFromName(config.Name)
	config.ClientTLSInfo = transport.TLSInfo{CertFile: keys, KeyFile: keys, TrustedCAFile: filepath.Join(dir, "ssl/trust.pem"), ClientCertAuth: true}
	config.ZapLoggerBuilder, config.BcryptCost, config.UnsafeNoFsync = embed.NewZapLoggerBuilder(zap.NewNop()), 4, true
	etcd, err := embed.StartEtcd(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(etcd.Close)
	<-etcd.Server.ReadyNotify()
	client := v3client.New(etcd.Server)
	defer client.Close()
	must := func(_ any, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, user := range []string{"root", "mq"} {
		must(client.UserAdd(t.Context(), user, "passw0rd"))
		must(client.UserGrantRole(t.Context(), user, "root"))
	}
	must(client.AuthEnable(t.Context()))
	return clients[0].String()
}

func provideEtcd(s *guideShell) func() {
	ca := authtest.NewCA(s.t)
	port := portOf(startProtectedEtcd(s.t, ca))
	s.ports["etcd1:2379"], s.ports["etcd2:2379"], s.ports["etcd3:2379"] = port, port, port
	s.env = []string{"CA=" + ca.PEM(), "CLIENT=" + ca.Issue("member", nil).PEM}
	return func() {}
}

func provideIdentities(s *guideShell) func() {
	t, issuer := s.t, authtest.StartIssuer(s.t)
	s.ports[":3890"], s.ports[":8443"] = portOf(authtest.StartSlapd(t, "", "").Addr), portOf(issuer.Addr)
	s.env = []string{"ISSUER_CA=" + issuer.CA.PEM(), "DIRECTORY_PASSWORD=" + authtest.Password}
	token := issuer.Sign(issuer.Key, map[string]any{"iss": s.localize("", "https://localhost:8443/realms/shop")})
	return func() {
		c, err := mq.Connect(t.Context(), authtest.WithToken(mq.Options{Addr: s.localize("", "127.0.0.1:1414"), Channel: "APP.SVRCONN"}, token))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Put1(t.Context(), "ORDERS", mq.NewText("hi"), mq.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}

// provideProject writes the supported flows of flow_import.txt as the interchange file Booking.zip.
func provideProject(s *guideShell) func() {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for _, f := range must(txtar.ParseFile("../../testdata/script/flow_import.txt")).Files {
		if strings.HasPrefix(f.Name, "Quotes/") && f.Name != "Quotes/Web.msgflow" {
			must(must(archive.Create(f.Name)).Write(f.Data))
		}
	}
	orExit(archive.Close())
	authtest.WriteFile(s.t, filepath.Join(s.dir, "Booking.zip"), file.String())
	return func() {}
}
