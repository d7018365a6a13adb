package group_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const etcdFlag = "-etcd.config"

// runEtcdChild makes the test binary a plain etcd server that ends with its parent.
func runEtcdChild() {
	if len(os.Args) != 3 || os.Args[1] != etcdFlag {
		return
	}
	config, err := embed.ConfigFromFile(os.Args[2])
	if err == nil {
		_, err = embed.StartEtcd(config)
	}
	if err != nil {
		log.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(0)
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func loopbackCertificate(t *testing.T) (certFile, keyFile string) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)
	template := &x509.Certificate{DNSNames: []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour)}
	c, err := certtest.Issue(template, private, nil)
	check(t, err)
	return writeFile(t, c.CertPEM), writeFile(t, c.KeyPEM)
}

const etcdConfig = `name: n%d
data-dir: %s
listen-peer-urls: %s
initial-advertise-peer-urls: http://%[8]s
listen-client-urls: %[4]s
advertise-client-urls: %[4]s
initial-cluster: %s
client-transport-security: {cert-file: %s, trusted-ca-file: %[6]s, key-file: %s, client-cert-auth: true}
bcrypt-cost: 4
log-level: fatal
`

// startEtcd starts three etcd processes that require a client certificate and a password.
func startEtcd(t *testing.T, links *network, settings ...string) (c node.Config, nodes []*member, processes []*os.Process) {
	c.CertFile, c.CertKeyFile = loopbackCertificate(t)
	c.CAFile, c.User, c.PasswordFile = c.CertFile, "root", writeFile(t, "secret\r\n")
	var cluster []string
	for i := range 3 {
		peer := testnet.FreeAddr(t) // a node's requests name this address
		c.Endpoints = append(c.Endpoints, "https://"+testnet.FreeAddr(t))
		nodes = append(nodes, &member{config: node.Config{Listen: testnet.FreeAddr(t), Advertise: peer, Instance: peer}})
		links.serve(t, nodes[i])
		cluster = append(cluster, fmt.Sprintf("n%d=http://%s", i, peer))
	}
	self, err := os.Executable()
	check(t, err)
	for i := range 3 {
		config := fmt.Sprintf(etcdConfig, i, t.TempDir(), "http://"+nodes[i].config.Listen, c.Endpoints[i], strings.Join(cluster, ","),
			c.CertFile, c.CertKeyFile, nodes[i].config.Advertise)
		cmd := exec.Command(self, etcdFlag, writeFile(t, config+strings.Join(settings, "\n")))
		cmd.Stderr = os.Stderr
		stdin, err := cmd.StdinPipe()
		check(t, err)
		check(t, cmd.Start())
		t.Cleanup(func() { stdin.Close(); _ = cmd.Wait() })
		processes = append(processes, cmd.Process)
	}
	requirePassword(t, c)
	return c, nodes, processes
}

func etcdTLS(t *testing.T, c node.Config) *tls.Config {
	settings, err := transport.TLSInfo{CertFile: c.CertFile, KeyFile: c.CertKeyFile, TrustedCAFile: c.CAFile}.ClientConfig()
	check(t, err)
	return settings
}

func requirePassword(t *testing.T, c node.Config) {
	settings := etcdTLS(t, c)
	client, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints, TLS: settings, Logger: zap.NewNop(), DialTimeout: testnet.Timeout})
	check(t, err)
	defer client.Close()
	_, err = client.UserAdd(t.Context(), c.User, "secret")
	check(t, err)
	_, err = client.UserGrantRole(t.Context(), c.User, "root")
	check(t, err)
	_, err = client.AuthEnable(t.Context())
	check(t, err)
}

func TestExternalCluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var links network
	config, nodes, processes := startEtcd(t, &links)
	wrong := config
	wrong.Group, wrong.Member, wrong.Dir = "QSG1", "WRONG", filepath.Join(t.TempDir(), "group")
	wrong.CAFile, _ = loopbackCertificate(t)
	equal(t, strings.Contains(fmt.Sprint(node.Create(t.Context(), &wrong, "", nil)), "unknown authority"), true)
	denied := config
	denied.PasswordFile = writeFile(t, "wrong")
	newMember(t, "DENIED", denied, testnet.Options{}).startsDespiteASharedDefinition(t)
	a, b := startPair(t, config)
	defineWork(a)
	a.WaitFor("DISPLAY CFSTATUS(APP)", "SIZEMAX(1468006)") // 70% of etcd's default quota
	runHistory(t, []*member{a, b}, func(func()) {
		links.isolated.Store(nodes[slices.Index(config.Endpoints, a.faults.etcd(t).Endpoints()[0])])
	})
	equal(t, a.service.Stats().FencesLost, 0)
	links.isolated.Store(nil)
	runHistory(t, []*member{a, b}, func(func()) { check(t, processes[0].Kill()) })

	p := &paths{TB: t, a: a, b: b}
	p.reset()
	p.runAgent()
	sent := p.sendNumbered(small, small)
	wantTexts(t, p.received(2), sent...)

	// A new password ends the members' tokens, and their clients cannot get new ones.
	before := a.faults.etcd(t)
	_, err := before.UserChangePassword(t.Context(), config.User, "changed")
	check(t, err)
	check(t, os.WriteFile(config.PasswordFile, []byte("changed"), 0o600))
	testnet.Eventually(t, "a new client", func() bool { c, err := a.faults.Store.Client(); return err == nil && c != before })
	for _, m := range []*member{a, b} {
		m.waitUsable(t, "WORK")
	}

	check(t, os.WriteFile(config.PasswordFile, []byte("wrong"), 0o600))
	b.Restart()
	b.WaitFor("DISPLAY GROUP", "credentials")
	wantReason(t, b.tryOpen(t, "WORK", mq.Output), mqi.MQRC_CF_STRUC_AUTH_FAILED)
}

func TestEmbeddedEtcdRequiresTheGroupKey(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	answers := func(scheme string, certificates ...tls.Certificate) bool {
		settings := &tls.Config{InsecureSkipVerify: true}
		if len(certificates) > 0 {
			settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificates[0], nil }
		}
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: settings}}
		resp, err := client.Get(scheme + a.config.Listen + "/members")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}
	own, err := tls.LoadX509KeyPair(a.config.Path(node.KeyFile), a.config.Path(node.KeyFile))
	check(t, err)
	other, err := tls.LoadX509KeyPair(loopbackCertificate(t))
	check(t, err)
	equal(t, [...]bool{answers("https://", own), answers("https://", other), answers("https://"), answers("http://")}, [...]bool{true, false, false, false})
}
