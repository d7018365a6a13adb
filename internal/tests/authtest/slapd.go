package authtest

import (
	"cmp"
	_ "embed"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Password is that of every user in the directory.
const Password = "directory-secret"

var (
	//go:embed testdata/slapd.conf
	slapdConf string
	//go:embed testdata/people.ldif
	people string
)

// Slapd is an OpenLDAP server with the entries of testdata/people.ldif.
type Slapd struct {
	Addr, TLSAddr string
	CA            *CA // issued the server's certificate
	t             testing.TB
}

// StartSlapd adds the lines of config and the entries of ldif. Without slapd it skips the test, unless REQUIRE_SLAPD is 1.
func StartSlapd(t testing.TB, config, ldif string) *Slapd {
	t.Helper()
	return startSlapd(t, config, "", people+"\n"+ldif)
}

// startSlapd puts config before the database's section, and databaseConfig into it.
func startSlapd(t testing.TB, config, databaseConfig, ldif string) *Slapd {
	t.Helper()
	onPath, _ := exec.LookPath("slapd")
	program, err := exec.LookPath(cmp.Or(onPath, "/usr/sbin/slapd"))
	if err != nil && os.Getenv("REQUIRE_SLAPD") != "1" {
		t.Skip("slapd is not installed")
	}
	check(t, err)
	s, dir := &Slapd{Addr: testnet.FreeAddr(t), TLSAddr: testnet.FreeAddr(t), CA: NewCA(t), t: t}, t.TempDir()
	s.CA.Install(dir, "directory")
	WriteFile(t, filepath.Join(dir, "slapd.conf"),
		"TLSCertificateFile ssl/qm.pem\nTLSCertificateKeyFile ssl/qm.pem\nTLSCACertificateFile ssl/trust.pem\n"+config+"\n"+slapdConf+databaseConfig)
	load := exec.Command(program, "-T", "add", "-q", "-f", "slapd.conf")
	load.Dir, load.Stdin = dir, strings.NewReader(ldif)
	out, err := testnet.CombinedOutput(load)
	if err != nil {
		t.Fatalf("loading the directory: %v\n%s", err, out)
	}
	server := exec.CommandContext(t.Context(), program, "-d", "0", "-f", "slapd.conf", "-h", "ldap://"+s.Addr+" ldaps://"+s.TLSAddr)
	server.Dir = dir
	check(t, testnet.StartProcess(server))
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	testnet.Eventually(t, "slapd to listen", func() bool {
		conn, err := net.Dial("tcp", s.TLSAddr)
		return err == nil && conn.Close() == nil
	})
	return s
}

func (s *Slapd) manager() *ldap.Conn {
	conn, err := ldap.DialURL("ldap://" + s.Addr)
	check(s.t, err)
	check(s.t, conn.Bind("cn=mq,dc=example,dc=org", "lookup-password"))
	return conn
}

// Delete removes an entry.
func (s *Slapd) Delete(dn string) {
	conn := s.manager()
	defer conn.Close()
	check(s.t, conn.Del(ldap.NewDelRequest(dn, nil)))
}
