package authtest

import (
	"context"
	"errors"
	"fmt"
	"os/user"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	inPeople = ",ou=people,dc=example,dc=org"
	inGroups = ",ou=groups,dc=example,dc=org"
)

// useDirectory leaves attribute names unquoted, so that they are in upper case.
func useDirectory(t *testing.T, conname string) *rig {
	r := newRig(t, "")
	r.defineDirectory(conname)
	r.grant("GROUP('sales')")
	return r
}

func (r *rig) defineDirectory(conname string) {
	r.MQSC(`DEFINE AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) CONNAME('%s') LDAPUSER('cn=mq,dc=example,dc=org') LDAPPWD('lookup-password') +
BASEDNU('ou=people,dc=example,dc=org') SHORTUSR(uid) AUTHORMD(SEARCHGRP) BASEDNG('ou=groups,dc=example,dc=org') +
CLASSGRP(groupOfUniqueNames) GRPFIELD(cn) FINDGRP(uniqueMember) NESTGRP(YES) FAILDLAY(0)
ALTER QMGR CONNAUTH(CORP)
REFRESH SECURITY`, conname)
}

func directoryRig(t *testing.T, config, ldif string) (*rig, *Slapd) {
	t.Parallel()
	s := StartSlapd(t, config, ldif)
	return useDirectory(t, testnet.ConnName(s.Addr)), s
}

func (r *rig) alterDirectory(attributes string) {
	r.t.Helper()
	r.MQSC("ALTER AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) %s\nREFRESH SECURITY", attributes)
}

func (r *rig) waitStatus(status string) {
	r.WaitFor("DISPLAY QMSTATUS LDAPCONN", "LDAPCONN("+status+")")
}

func TestDirectoryUsersLogInOnEveryInterface(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.Restart()
	r.waitStatus("CONNECTED")
	for _, login := range []string{"buyer", "BUYER", "mail=purchasing.desk@example.org", "UID=buyer, ou=People, dc=example, dc=org"} {
		r.admits(as(login))
	}
	r.alterDirectory("USRFIELD(mail) LDAPUSER(' ')")
	const mail = "purchasing.desk@example.org"
	r.admits(as(mail))
	r.post(201, r.browser(), mail, ordersPath, "hi")
	r.post(201, r.logIn(mail), "", ordersPath, "hi")
	r.post(201, r.browser(r.ca.Issue("buyer", nil)), "", ordersPath, "hi")
	contains(t, r.local(mail, "POST", mqscPath, "DEFINE QLOCAL(X)\n"), "AMQ8135")
	r.withoutPasswords()
	r.waitStatus("INACTIVE")
	for range 8 {
		if m := r.Get("ORDERS"); m.User != "buyer" {
			t.Errorf("UserIdentifier is %q", m.User)
		}
	}
}

func TestDirectoryRefusalsAreExplainedWithoutSecrets(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.addUser("local", "sales")
	r.denies(mq.Options{}, "password are required")
	r.denies(mq.Options{User: "buyer", Password: "mistyped-secret"}, "did not accept the password")
	r.denies(mq.Options{User: "buyer"}, "password is empty")
	for _, login := range []string{"local", "b*", "*", "uid=b*", "buyer)(uid=*", `\62uyer`, "uid:dn:=buyer", "uid=b*" + inPeople, "cn=mq,dc=example,dc=org"} {
		r.denies(as(login), "no such user")
	}
	for login, cause := range map[string]string{"outsider": "lacks CONNECT", "root": "local administrator", "thirteenchars": "longer than 12",
		"twin": "matches both", "cn=twin1": "SHORTUSR(UID)", strings.Repeat("x", 1025): "1 to 1024"} {
		r.denies(as(login), cause)
	}
	for _, login := range []string{"local", "root", "b*"} {
		r.post(401, r.browser(), login, ordersPath, "hi")
	}
	r.post(401, r.browser(r.ca.Issue("root", nil)), "", ordersPath, "hi")
	r.alterDirectory("SHORTUSR(employeeNumber) USRFIELD(uid)")
	r.denies(as("buyer"), "has 0 values")
	r.alterDirectory("LDAPPWD('outdated-secret')")
	r.postpones(as("buyer"), "binding as LDAPUSER")
	r.fails("ALTER AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) SHORTUSR(' ') CHCKCLNT(OPTIONAL)\nREFRESH SECURITY", "SHORTUSR is required")
	r.denies(mq.Options{})
	r.post(401, r.browser(), "local", ordersPath, "hi")
	r.keepsSecret(Password, "lookup-password", "mistyped-secret", "outdated-secret")
}

func TestEveryAuthorizationMethodFindsGroups(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.admits(as("stock")) // its DN has a comma and parentheses
	r.admits(as(`cn=Stock\, North (Night)` + inPeople))
	for _, method := range []string{"SEARCHGRP) FINDGRP(uniqueMember", "SRCHGRPSN) FINDGRP(businessCategory", "SEARCHUSR) FINDGRP(seeAlso"} {
		r.alterDirectory("NESTGRP(NO) AUTHORMD(" + method + ")")
		r.admits(as("buyer"))
		r.denies(as("trainee"), "lacks CONNECT")
		r.alterDirectory("NESTGRP(YES)")
		r.admits(as("trainee"))
		r.denies(as("outsider"), "lacks CONNECT")
	}
	r.alterDirectory("CHCKCLNT(OPTIONAL)")
	r.MQSC("ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('trainee')")
	r.admits(mq.Options{})

	r.addUser("outsider", "sales")
	r.denies(as("outsider"), "lacks CONNECT")
	r.alterDirectory("AUTHORMD(OS)")
	r.admits(as("outsider"))
	r.denies(as("buyer"), "lacks CONNECT")
}

func TestDirectoryUserIsNoAdministratorByName(t *testing.T) {
	me, err := user.Current()
	check(t, err)
	names, entries := slices.Compact([]string{"root", me.Username, "mqm"}), ""
	for _, name := range names[1:] { // the directory already has root
		entries += person("namesake-"+name, "uid: "+name)
	}
	r, _ := directoryRig(t, "", entries)
	r.addUser("outsider", "mqm")
	r.MQSC("ALTER QMGR CHLAUTH(DISABLED)")
	r.alterDirectory("AUTHORMD(OS) CHCKLOCL(OPTIONAL)")
	amqpAddr, mqttAddr := r.startChannel("AMQP", ""), r.startChannel("MQTT", "")
	for protocol, try := range r.logins("outsider", amqpAddr, mqttAddr) {
		if err := try(); err != nil {
			t.Errorf("a member of the local group mqm, %s: %v", protocol, err)
		}
	}
	for _, name := range names {
		r.denies(as(name), name+" is the name of a local administrator; log in as another")
		r.post(401, r.browser(), name, ordersPath, "hi")
		r.post(401, r.browser(), "", loginPath, fmt.Sprintf(`{"username":%q,"password":%q}`, name, Password))
		r.post(401, r.browser(r.ca.Issue(name, nil)), "", ordersPath, "hi")
		for _, err := range []error{r.sendAMQP(amqpAddr, name, Password), r.connectMQTT(mqttAddr, name, Password)} {
			if !errors.Is(err, errDenied) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	contains(t, r.local(me.Username, "POST", mqscPath, "DEFINE QLOCAL(X)\n"), "AMQ8006I") // the kernel has named this caller
}

func TestAuthorityRecordsNameDirectoryEntries(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.alterDirectory("USRFIELD(mail)")
	r.MQSC("DELETE AUTHREC OBJTYPE(QMGR) GROUP('sales')")
	r.grant("GROUP('support')") // two groups have this name
	r.grant("GROUP('cn=" + strings.Repeat("x", 1021) + "')")
	r.Restart()
	for entity, user := range map[string]string{
		"PRINCIPAL('buyer')": "buyer", "PRINCIPAL('purchasing.desk@example.org')": "buyer", "GROUP(SALES)": "buyer",
		`PRINCIPAL('CN=stock\2c north (night), OU=people, DC=example, DC=org')`: "stock",
		"GROUP('cn=Support, ou=abroad" + inGroups + "')":                        "outsider", "GROUP('cn=mqm" + inGroups + "')": "operator",
	} {
		r.denies(as("uid="+user), "lacks CONNECT")
		r.grant(entity)
		r.admits(as("uid=" + user))
		r.MQSC("DELETE AUTHREC OBJTYPE(QMGR) %s", entity)
	}
}

func TestDirectoryGroupMqmGrantsNothing(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.denies(as("operator"), "lacks CONNECT")
	r.grant("PRINCIPAL('operator')")
	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.ADMIN.COMMAND.QUEUE) PRINCIPAL('operator') AUTHADD(PUT)")
	c, err := r.connect(as("operator"))
	check(t, err)
	defer c.Close()
	r.setMaxHandles(c, "", 777)
	r.WaitLog("operator lacks", "CHG")
	r.MQSC("SET AUTHREC OBJTYPE(QMGR) GROUP('cn=mqm%s') AUTHADD(CHG,DSP)", inGroups)
	r.setMaxHandles(c, "", 777)
	r.WaitFor("DISPLAY QMGR MAXHANDS", "MAXHANDS(777)")
}

func TestGroupLimitsRefuseTheLogin(t *testing.T) {
	testtier.Long(t)
	var ldif strings.Builder
	group := func(name, member string) string {
		fmt.Fprintf(&ldif, "dn: cn=%s\nobjectClass: groupOfUniqueNames\nuniqueMember: %s\n\n", name+inGroups, member)
		return "cn=" + name + inGroups
	}
	outermost := "uid=outsider" + inPeople
	for i := range 17 {
		outermost = group(fmt.Sprint("level", i+1), outermost)
	}
	for i := range 999 { // and two more in people.ldif
		group(fmt.Sprint("team", i), "uid=operator"+inPeople)
	}
	r, s := directoryRig(t, "", ldif.String())
	r.grant("GROUP('level16','team998')")
	r.denies(as("outsider"), "more than 16 levels")
	r.denies(as("operator"), "more than 1000 groups")
	s.Delete(outermost)
	s.Delete("cn=team0" + inGroups)
	r.admits(as("outsider"))
	r.admits(as("operator"))
}

func TestLoginsFollowTheAvailableServers(t *testing.T) {
	t.Parallel()
	s := StartSlapd(t, "", "")
	first, second := testnet.NewLink(t, s.Addr), testnet.NewLink(t, s.Addr)
	first.Cut()
	r := useDirectory(t, first.ConnName()+","+second.ConnName())
	r.admits(as("buyer"))
	second.Cut()
	r.postpones(as("buyer"), "directory is unavailable")
	r.waitStatus("ERROR")
	r.Restart()
	r.alterDirectory("CHCKCLNT(OPTIONAL)")
	r.postpones(mq.Options{}, "groups of user")
	for range 12 { // an outage must not count as password guessing
		r.post(503, r.browser(), "buyer", ordersPath, "hi")
	}
	first.Heal()
	r.admitsSoon(as("buyer"))
	r.post(201, r.browser(), "buyer", ordersPath, "hi")
	r.waitStatus("CONNECTED")
}

func TestSilentDirectoryDelaysOnlyLogins(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	link := testnet.NewLink(t, StartSlapd(t, "", "").Addr)
	r := useDirectory(t, strings.Repeat(link.ConnName()+",", 9)+link.ConnName())
	established, err := r.connect(as("buyer"))
	check(t, err)
	defer established.Close()
	console := r.logIn("buyer")
	link.Mute(false, true)
	sent := link.Bytes()
	logins := make(chan error, 20)
	for range cap(logins) {
		go func() { logins <- r.put(as("trainee")) }()
	}
	testnet.Eventually(t, "a login to wait", func() bool { return link.Bytes() > sent })
	for range 20 {
		check(t, established.Put1(t.Context(), "ORDERS", mq.NewText("hi"), mq.PutOptions{}))
	}
	r.post(201, console, "", ordersPath, "hi")
	contains(t, r.MQSC("DISPLAY QMSTATUS\nDISPLAY ENTAUTH PRINCIPAL('buyer') OBJTYPE(QMGR)"), "CONNECT,INQ")
	if len(logins) > 0 {
		t.Error("established connections waited until a login had ended")
	}
	for range cap(logins) { // without the login's own limit, the handshake's would break the connection
		if err := <-logins; !errors.Is(err, mq.Reason(mqi.MQRC_Q_MGR_NOT_AVAILABLE)) {
			t.Errorf("%v, want 2059", err)
		}
	}
	r.waitStatus("ERROR")
	link.Heal()
	r.admitsSoon(as("trainee"))
}

func TestDirectoryOverTLS(t *testing.T) {
	testtier.Long(t)
	r, s := directoryRig(t, "", "")
	r.alterDirectory("SECCOMM(YES) CONNAME('" + testnet.ConnName(s.TLSAddr) + "')")
	r.postpones(as("buyer"), "failed to verify certificate") // before anything is sent
	r.write("ssl/trust.pem", s.CA.PEM())
	r.write("ssl/qm.pem", "")
	r.Restart()
	r.waitStatus("CONNECTED")
	r.admits(as("buyer"))

	strict := StartSlapd(t, "TLSVerifyClient demand", "")
	strict.CA.Install(r.Dir(), "QM1")
	r.MQSC(refreshKeys)
	r.alterDirectory("CONNAME('" + testnet.ConnName(strict.TLSAddr) + "')")
	r.admits(as("buyer"))
	r.alterDirectory("SECCOMM(ANON)")
	r.postpones(as("buyer"), "directory is unavailable")
}

func TestRemovedDirectoryUserLosesTheConsole(t *testing.T) {
	r, s := directoryRig(t, "", "")
	console := r.logIn("buyer")
	s.Delete("uid=buyer" + inPeople)
	r.denies(as("buyer"), "no such user")
	r.MQSC("REFRESH SECURITY")
	r.post(401, console, "", ordersPath, "hi")
}

func TestGroupsAreCachedAndOutliveAnOutage(t *testing.T) {
	t.Parallel()
	s, now := StartSlapd(t, "", ""), clock.NewFake(time.Now())
	link := testnet.NewLink(t, s.Addr)
	attributes := map[string]string{"CONNAME": link.ConnName(), "SECCOMM": "NO", "SHORTUSR": "uid", "BASEDNU": inPeople[1:],
		"AUTHORMD": "SEARCHUSR", "FINDGRP": "seeAlso", "GRPFIELD": "cn", "BASEDNG": inGroups[1:], "CLASSGRP": "groupOfUniqueNames"}
	config, err := directory.ParseConfig(func(k string) string { return attributes[k] })
	check(t, err)
	run := true
	d := directory.New(config, directory.Options{Clock: now, Log: new(zerolog.Nop()), Go: func(f func(context.Context)) {
		if run {
			f(t.Context())
		}
	}})
	inSales := func(e auth.Entry, err error) bool {
		check(t, err)
		return slices.Contains(e.Names, auth.DirectoryEntity(auth.Group, "sales"))
	}
	before := inSales(d.FindQuickly("buyer"))
	s.Delete("cn=sales" + inGroups)
	now.Advance(4 * time.Minute)
	if !before || !inSales(d.Find(t.Context(), "buyer")) {
		t.Error("the groups were not cached")
	}
	now.Advance(time.Minute)
	link.Cut()
	if _, err := d.Find(t.Context(), "buyer"); !errors.Is(err, auth.ErrUnavailable) {
		t.Errorf("a new connection got outdated groups: %v", err)
	}
	run = false // lookups never end and the clock stands still, so any wait would hang
	if _, err := d.FindQuickly("trainee"); !errors.Is(err, auth.ErrUnavailable) || !inSales(d.FindQuickly("buyer")) {
		t.Errorf("established connections did not get the last known groups: %v", err)
	}
	link.Heal()
	watched := make(chan struct{})
	go func() { d.Watch(t.Context()); close(watched) }()
	testnet.Eventually(t, "a probe", func() bool { _, err := d.Find(t.Context(), "buyer"); return err == nil })
	d.Close()
	<-watched
	if inSales(d.Find(t.Context(), "buyer")) {
		t.Error("the groups did not expire")
	}
}

// 0.0.0.0 is not a loopback address, yet without the guard it would reach only this test's own server.
func TestLoopbackOnlyCoversDirectoriesAndIssuers(t *testing.T) {
	t.Parallel()
	issuer := StartIssuer(t)
	link := testnet.NewLink(t, issuer.Addr)
	addr := strings.Replace(link.Addr, "127.0.0.1", "0.0.0.0", 1)
	r := useDirectory(t, testnet.ConnName(addr))
	r.WaitLog("SECCOMM(NO) sends plaintext")
	r.addINI("JWKS:\nIssuerName=" + issuer.Name + "\nAudience=orders\nEndpoint=https://" + addr)
	r.MQSC("REFRESH SECURITY")
	r.postpones(as("buyer"), "QMGRD_LOOPBACK_ONLY")
	r.postpones(bearer(issuer.Sign(issuer.Key, nil)), "QMGRD_LOOPBACK_ONLY")
	if link.Bytes() > 0 {
		t.Error("the server was called")
	}
}

func TestTLSToAPlainDirectoryPortIsExplained(t *testing.T) {
	r, _ := directoryRig(t, "", "")
	r.alterDirectory("SECCOMM(ANON)")
	r.postpones(as("buyer"), "needs its ldaps port")
	contains(t, r.post(503, r.browser(), "buyer", ordersPath, "hi"), "the directory is unavailable")
}
