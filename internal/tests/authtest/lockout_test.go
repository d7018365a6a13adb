package authtest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/Azure/go-amqp"
	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// failFiftyLogins makes 50 concurrent logins through each interface, and expects the directory to be unavailable for all.
func (r *rig) failFiftyLogins(user string) {
	amqpAddr := testnet.FreeAddr(r.t)
	_, port, _ := net.SplitHostPort(amqpAddr)
	r.MQSC("DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s)\nSTART CHANNEL(AMQP)", port)
	send := func(c *http.Client, req *http.Request) error {
		resp, err := c.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		if resp.StatusCode < 300 {
			return nil
		}
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	post := func(basicUser, path, body string) *http.Request {
		return r.request(basicUser, "POST", path, strings.NewReader(body))
	}
	browser, withCertificate := r.browser(), r.browser(r.ca.Issue(user, nil))
	for name, c := range map[string]struct {
		want  string
		login func() error
	}{
		"client":      {"2059", func() error { return r.put(as(user)) }},
		"Basic":       {"503", func() error { return send(browser, post(user, ordersPath, "hi")) }},
		"certificate": {"503", func() error { return send(withCertificate, post("", ordersPath, "hi")) }},
		"console": {"503", func() error {
			return send(browser, post("", loginPath, fmt.Sprintf(`{"username":%q,"password":%q}`, user, Password)))
		}},
		"local socket": {"2059", func() error {
			req := post(user, ordersPath, "hi")
			req.URL.Scheme = "http"
			return send(r.HTTP(), req)
		}},
		"AMQP": {"EOF", func() error {
			_, err := amqp.Dial(r.t.Context(), "amqp://"+amqpAddr, &amqp.ConnOptions{SASLType: amqp.SASLTypePlain(user, Password)})
			return err
		}},
	} {
		var logins sync.WaitGroup
		for range 50 {
			logins.Go(func() {
				if err := c.login(); err == nil || !strings.Contains(err.Error(), c.want) {
					r.t.Errorf("%s: %v, want %s", name, err, c.want)
				}
			})
		}
		logins.Wait()
	}
}

const lookupAccount = "cn=lookup,dc=example,dc=org"

// lockingSlapd locks an account after five failures.
func lockingSlapd(t *testing.T) *Slapd {
	t.Parallel()
	return startSlapd(t, "", "moduleload ppolicy\noverlay ppolicy\nppolicy_default cn=policy,dc=example,dc=org\n", people+`
dn: cn=policy,dc=example,dc=org
objectClass: device
objectClass: pwdPolicy
pwdAttribute: userPassword
pwdLockout: TRUE
pwdMaxFailure: 5

dn: `+lookupAccount+`
objectClass: person
sn: lookup
userPassword: lookup-password
`)
}

func TestWrongLDAPPWDDoesNotLockTheAccount(t *testing.T) {
	testtier.Long(t)
	s := lockingSlapd(t)
	var servers []string
	for range 6 {
		servers = append(servers, testnet.NewLink(t, s.Addr).ConnName())
	}
	r := useDirectory(t, strings.Join(servers, ","))
	r.alterDirectory("LDAPUSER('" + lookupAccount + "') LDAPPWD('outdated-secret')")
	r.failFiftyLogins("buyer")
	r.WaitLog("tried again after REFRESH SECURITY")
	contains(t, r.local("", "GET", "/qmgrd/status", ""), "cannot be used: binding as LDAPUSER")
	conn := s.manager()
	defer conn.Close()
	failures := func() int {
		found, err := conn.Search(&ldap.SearchRequest{BaseDN: lookupAccount, Filter: "(objectClass=*)", Attributes: []string{"pwdFailureTime"}})
		check(t, err)
		return len(found.Entries[0].GetAttributeValues("pwdFailureTime"))
	}
	if n := failures(); n != 2 {
		t.Errorf("the directory counts %d failures, want 2", n)
	}
	r.alterDirectory("LDAPPWD('lookup-password')")
	r.admits(as("buyer"))

	r.write("start.mqsc", "ALTER AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) LDAPPWD('outdated-secret')\nREFRESH SECURITY")
	for range 2 { // the second start has the wrong password from the beginning
		r.Restart()
		r.postpones(as("buyer"), "binding as LDAPUSER")
		if n := failures(); n > 4 {
			t.Errorf("a start causes %d failures", n)
		}
		again, err := ldap.DialURL("ldap://" + s.Addr)
		check(t, err)
		check(t, errors.Join(again.Bind(lookupAccount, "lookup-password"), again.Close())) // resets the count
	}
}

func TestClosedAccountLosesSessionsAndCertificates(t *testing.T) {
	testtier.Long(t)
	s := lockingSlapd(t)
	r := useDirectory(t, testnet.ConnName(s.Addr))
	conn := s.manager()
	defer conn.Close()
	console, otherConsole, certificate := r.logIn("buyer"), r.logIn("buyer"), r.browser(r.ca.Issue("buyer", nil))
	for range 5 {
		if err := r.put(mq.Options{User: "buyer", Password: "guess"}); !errors.Is(err, mq.NotAuthorized) {
			t.Fatal(err)
		}
	}
	r.MQSC("REFRESH SECURITY")
	r.post(401, console, "", ordersPath, "hi")
	r.post(201, certificate, "", ordersPath, "hi") // a lockout concerns the password

	replace(t, conn, "uid=buyer"+inPeople, "pwdAccountLockedTime", "000001010000Z")
	r.MQSC("REFRESH SECURITY")
	r.post(401, certificate, "", ordersPath, "hi")

	replace(t, conn, "uid=buyer"+inPeople, "pwdAccountLockedTime")
	r.MQSC("REFRESH SECURITY")
	r.post(401, otherConsole, "", ordersPath, "hi")
	r.post(201, r.logIn("buyer"), "", ordersPath, "hi")
}

// replace sets an attribute of an entry, or removes it.
func replace(t *testing.T, conn *ldap.Conn, dn, attribute string, values ...string) {
	t.Helper()
	change := ldap.NewModifyRequest(dn, nil)
	change.Replace(attribute, values)
	check(t, conn.Modify(change))
}

func TestCertificateOutsideTheTrustDirectoryIsNamed(t *testing.T) {
	testtier.Long(t)
	r, s := directoryRig(t, "", "")
	der := string(s.CA.root.Leaf.Raw)
	r.write("ssl/corp-CA.cer", der)
	r.MQSC(refreshKeys)
	r.alterDirectory("SECCOMM(ANON) CONNAME('" + testnet.ConnName(s.TLSAddr) + "')")
	r.postpones(as("buyer"), "to trust corp-CA.cer, move it into")
	r.write("ssl/trust/corp-CA.cer", der)
	r.MQSC(refreshKeys)
	r.admitsSoon(as("buyer"))
}
