package authtest

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/go-ldap/ldap/v3"
	"golang.org/x/text/encoding/unicode"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const (
	domainRoot    = "DC=corp,DC=example"
	inUsers       = ",CN=Users," + domainRoot
	adminPassword = "Provision-secret-1"
)

// domain is a Samba domain controller that locks an account after five failures.
type domain struct {
	t    *testing.T
	ca   *CA
	conn *ldap.Conn // as its administrator
}

// startDomain needs root and a private network namespace, because a domain controller has fixed ports. e2e/ad provides both.
func startDomain(t *testing.T) *domain {
	if os.Getenv("QMGRD_TEST_AD") != "1" {
		t.Skip("run make e2e-ad")
	}
	d, dir := &domain{t: t, ca: NewCA(t)}, t.TempDir()
	d.ca.Install(dir, "dc")
	config := filepath.Join(dir, "etc", "smb.conf")
	args := []string{"domain", "provision", "--realm=CORP.EXAMPLE", "--domain=CORP", "--host-name=dc", "--host-ip=127.0.0.1",
		"--server-role=dc", "--dns-backend=NONE", "--adminpass=" + adminPassword, "--targetdir=" + dir, "--configfile=/dev/null"}
	options := []string{"server services=ldap", "interfaces=127.0.0.1", "bind interfaces only=yes", "old password allowed period=0",
		"vfs objects=dfs_samba4 acl_xattr xattr_tdb", "log file=" + dir + "/log", "pid directory=" + dir, "ncalrpc dir=" + dir + "/rpc",
		"tls keyfile=" + dir + "/ssl/qm.pem", "tls certfile=" + dir + "/ssl/qm.pem", "tls cafile=" + dir + "/ssl/trust.pem"}
	for i := range options {
		options[i] = "--option=" + options[i]
	}
	if out, err := exec.Command("samba-tool", append(args, options...)...).CombinedOutput(); err != nil {
		t.Fatalf("provisioning the domain: %v\n%s", err, out)
	}
	server := exec.CommandContext(t.Context(), "samba", append(options, "--interactive", "--model=single", "--configfile="+config)...)
	server.Stdout, server.Stderr = t.Output(), t.Output()
	server.Cancel = func() error { return server.Process.Signal(syscall.SIGTERM) }
	check(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() })
	testnet.Eventually(t, "Samba to listen", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:636")
		return err == nil && conn.Close() == nil
	})
	d.conn = d.dial()
	t.Cleanup(func() { d.conn.Close() })
	check(t, d.conn.Bind("CN=Administrator"+inUsers, adminPassword))
	replace(t, d.conn, domainRoot, "lockoutThreshold", "5")
	replace(t, d.conn, domainRoot, "pwdProperties", "0") // no rules for passwords
	return d
}

func (d *domain) dial() *ldap.Conn {
	conn, err := ldap.DialURL("ldaps://127.0.0.1", ldap.DialWithTLSConfig(&tls.Config{RootCAs: d.ca.Client().RootCAs, ServerName: "127.0.0.1"}))
	check(d.t, err)
	return conn
}

func (d *domain) bind(dn, password string) error {
	conn := d.dial()
	defer conn.Close()
	return conn.Bind(dn, password)
}

func (d *domain) add(name, class string, attributes map[string][]string) (dn string) {
	entry := ldap.NewAddRequest("CN="+ldap.EscapeDN(name)+inUsers, nil)
	entry.Attribute("objectClass", []string{class})
	for attribute, values := range attributes {
		if len(values) > 0 {
			entry.Attribute(attribute, values)
		}
	}
	check(d.t, d.conn.Add(entry))
	return entry.DN
}

func unicodePassword(password string) string {
	encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(`"` + password + `"`)
	return encoded
}

// addUser gives the user's DN a comma and an accent.
func (d *domain) addUser(account string) (dn string) {
	return d.add(fmt.Sprintf("Équipe, %s", account), "user", map[string][]string{"sAMAccountName": {account},
		"userPrincipalName": {account + "@corp.example"}, "unicodePwd": {unicodePassword(Password)}, "userAccountControl": {"512"}})
}

func (d *domain) addGroup(name string, members ...string) (dn string) {
	return d.add(name, "group", map[string][]string{"sAMAccountName": {name}, "member": members})
}

func (d *domain) read(dn, attribute string) string {
	found, err := d.conn.Search(&ldap.SearchRequest{BaseDN: dn, Filter: "(objectClass=*)", Attributes: []string{attribute}})
	check(d.t, err)
	return found.Entries[0].GetAttributeValue(attribute)
}

// queueManager uses the domain with the settings of the manual, and trusts its CA as Windows exports it.
func (d *domain) queueManager(t *testing.T, lookupDN string) *rig {
	r := newRig(t, "Security:\nDirectoryAdminGroup=CN=mq-admins"+inUsers)
	r.write("ssl/trust/corp-CA.cer", string(d.ca.root.Leaf.Raw))
	r.MQSC(refreshKeys)
	r.MQSC(`DEFINE AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) CONNAME('127.0.0.1') SECCOMM(ANON) LDAPUSER('%s') LDAPPWD('%s') +
BASEDNU('%[3]s') CLASSUSR('user') SHORTUSR('sAMAccountName') AUTHORMD(SEARCHGRP) BASEDNG('%[3]s') CLASSGRP('group') +
GRPFIELD('sAMAccountName') FINDGRP('member') NESTGRP(YES) FAILDLAY(0)
ALTER QMGR CONNAUTH(CORP)
REFRESH SECURITY`, strings.ReplaceAll(lookupDN, "'", "''"), Password, domainRoot)
	r.grant("GROUP('sales')")
	return r
}
