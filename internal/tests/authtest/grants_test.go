package authtest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os/user"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-ldap/ldap/v3"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func group(dn, member string) string {
	return "dn: " + dn + "\nobjectClass: groupOfUniqueNames\nuniqueMember: uid=" + member + inPeople + "\n\n"
}

func TestCreatorsGroupDoesNotReachTheDirectory(t *testing.T) {
	testtier.Long(t)
	me, err := user.Current()
	check(t, err)
	primary, err := user.LookupGroupId(me.Gid)
	check(t, err)
	dn := "cn=" + primary.Name + inGroups
	s := StartSlapd(t, "", group(dn, "outsider"))
	useDirectory(t, testnet.ConnName(s.Addr)).denies(as("outsider"), "lacks CONNECT")

	r := &rig{t: t, https: "qmgrd", Node: testnet.Start(t, "QM1", testnet.Options{Release: testnet.ThirdRelease})}
	r.MQSC("DEFINE QLOCAL(ORDERS)\nDEFINE CHANNEL(APP) CHLTYPE(SVRCONN)")
	r.grant("GROUP('sales')")
	r.Upgrade()
	r.defineDirectory(testnet.ConnName(s.Addr))
	r.admits(as("buyer"))
	r.denies(as("outsider"), "lacks CONNECT")
	r.grant("GROUP('" + dn + "')")
	r.admits(as("outsider"))

	var fix []string
	for _, f := range decode[[]audit.Finding](t, r.findings()) {
		if strings.HasPrefix(f.Text, "group "+primary.Name+" has full authority") {
			fix = f.Fix
		}
	}
	if len(fix) == 0 {
		t.Fatalf("no finding in %s", r.findings())
	}
	r.MQSC("%s", strings.Join(fix, "\n"))
	r.fails("DISPLAY AUTHREC GROUP('" + primary.Name + "')")
}

func TestDirectoryUsersActOnMessagesAndAdminister(t *testing.T) {
	testtier.Long(t)
	r, _ := directoryRig(t, "", "")
	r.MQSC("DEFINE QLOCAL(OTHER)\nSET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) GROUP('sales') AUTHADD(GET,BROWSE,INQ)")
	r.admits(as("buyer"))
	act := func(status int, action, queue, body string) {
		t.Helper()
		req := r.request("buyer", "POST", "/qmgrd/messages/"+action+"?queue="+queue, strings.NewReader(body))
		req.Header.Set("Content-Type", "application/json")
		r.send(status, r.browser(), req)
	}
	act(403, "move", "ORDERS", `{"all":true,"to":"OTHER"}`)
	act(403, "delete", "OTHER", `{"all":true}`)
	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(OTHER) GROUP('sales') AUTHADD(ALL)")
	act(200, "move", "ORDERS", `{"all":true,"to":"OTHER"}`)
	r.WaitDepth("OTHER", 1)
	act(200, "retry", "OTHER", `{"all":true}`)
	act(200, "delete", "OTHER", `{"all":true}`)
	r.WaitDepth("OTHER", 0)

	r.send(403, r.browser(), r.request("operator", "GET", "/qmgrd/export", nil))
	r.addINI("Security:\nDirectoryAdminGroup=CN=support, ou=groups,dc=example,dc=org")
	r.Restart()
	r.send(200, r.logIn("operator"), r.request("", "GET", "/qmgrd/export", nil))
	r.send(403, r.browser(), r.request("outsider", "GET", "/qmgrd/export", nil)) // in another group named support
	r.denies(as("operator"), "*MQADMIN")
}

func TestFlowsAndChannelRulesMatchNamesAsRecordsDo(t *testing.T) {
	testtier.Long(t)
	r, _ := directoryRig(t, "", person("Eve", "uid: Eve"))
	r.MQSC(`DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(HTTPINPUT) URLPATH('/echo')
DEFINE FNODE(OUT) FLOW(F) NTYPE(HTTPREPLY)
DEFINE FWIRE(F) FROM(IN) TO(OUT)`)
	for list, caller := range map[string]string{"HTTPUSER(' ') HTTPGRP('sales')": "buyer", "HTTPUSER('eve') HTTPGRP(' ')": "Eve",
		"HTTPUSER(' ') HTTPGRP('cn=sales" + inGroups + "')": "buyer"} {
		r.MQSC("ALTER FLOW(F) %s\nSTART FLOW(F)", list)
		r.post(200, r.browser(), caller, "/flows/echo", "hi")
		r.post(403, r.browser(), "outsider", "/flows/echo", "hi")
		r.MQSC("STOP FLOW(F)")
	}
	r.grant("PRINCIPAL(EVE)")
	r.admits(as("eve"))
	r.MQSC("SET CHLAUTH(APP) TYPE(BLOCKUSER) USERLIST('eve')")
	r.denies(as("eve"), "USERLIST(eve)")
}

func TestServerWithoutTheEntriesIsPassedOver(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	empty := testnet.ConnName(startSlapd(t, "", "", "").Addr)
	r := useDirectory(t, empty)
	r.waitStatus("ERROR")
	r.postpones(as("buyer"), "No Such Object")
	r.alterDirectory("CONNAME('" + empty + "," + testnet.ConnName(StartSlapd(t, "", "").Addr) + "')")
	r.admits(as("uid=buyer" + inPeople))
	r.admits(as("buyer"))
}

func TestNamesakesBeyondTheSizeLimitDoNotRefuseAUser(t *testing.T) {
	testtier.Long(t)
	var ldif strings.Builder
	for i := range 520 {
		unit := fmt.Sprint("ou=unit", i, inGroups)
		ldif.WriteString("dn: " + unit + "\nobjectClass: organizationalUnit\n\n" + group("cn=trainees,"+unit, "outsider"))
	}
	r, _ := directoryRig(t, "", ldif.String())
	r.alterDirectory("LDAPUSER(' ')") // the directory's manager has no limit
	r.admits(as("trainee"))
	r.MQSC("DELETE AUTHREC OBJTYPE(QMGR) GROUP('sales')")
	r.grant("GROUP('trainees')")
	r.denies(as("trainee"), "lacks CONNECT")
	r.grant("GROUP('cn=trainees" + inGroups + "')")
	r.admits(as("trainee"))
	r.denies(as("outsider"), "size limit")
}

func TestAMQPClientsAreNotToldThatAnOutageIsFinal(t *testing.T) {
	testtier.Long(t)
	r, link, _ := outageRig(t)
	addr := testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	r.MQSC("DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s)\nSTART CHANNEL(AMQP)", port)
	dial := func(password string) error {
		c, err := amqp.Dial(t.Context(), "amqp://"+addr, &amqp.ConnOptions{SASLType: amqp.SASLTypePlain("buyer", password)})
		if err == nil {
			c.Close()
		}
		return err
	}
	contains(t, fmt.Sprint(dial("wrong")), "auth failed")
	link.Cut()
	if err := dial(Password); !errors.Is(err, io.EOF) {
		t.Errorf("%v, want a socket that is closed without an outcome", err)
	}
	link.Heal()
	testnet.Eventually(t, "a login", func() bool { return dial(Password) == nil })
}

// The clock stands still, so no probe runs: after the first request, the link must carry nothing.
func TestDeadServersAreNotCalledUntilAProbeSucceeds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	link, now := testnet.NewLink(t, StartSlapd(t, "", "").Addr), clock.NewFake(time.Now())
	link.Cut()
	d := newDirectory(t, now, nil, map[string]string{"CONNAME": link.ConnName()}, func(func()) {})
	login := func() error { _, err := d.Login(t.Context(), "buyer", Password); return err }
	for range 3 {
		if err := login(); !errors.Is(err, auth.ErrUnavailable) || link.Bytes() > 0 {
			t.Fatalf("%v, after sending %d bytes", err, link.Bytes())
		}
		link.Heal()
	}
	watched := make(chan struct{})
	go func() { d.Watch(t.Context()); close(watched) }()
	testnet.Eventually(t, "a refusal to start a probe", func() bool { return login() == nil })
	d.Close()
	<-watched
}

func (s *Slapd) setPassword(dn, password string) {
	conn := s.manager()
	defer conn.Close()
	_, err := conn.PasswordModify(ldap.NewPasswordModifyRequest(dn, "", password))
	check(s.t, err)
}

func TestChangesInTheDirectoryEndSessionsWithoutARefresh(t *testing.T) {
	testtier.Long(t)
	r, s := directoryRig(t, "", "")
	changed, removed, other := r.logIn("buyer"), r.logIn("trainee"), r.logIn("stock")
	s.setPassword("uid=buyer"+inPeople, "another-secret")
	s.Delete("uid=trainee" + inPeople)
	testnet.Eventually(t, "both sessions to end", func() bool { return r.status(changed) == 401 && r.status(removed) == 401 })
	r.post(201, other, "", ordersPath, "hi")
	r.admits(mq.Options{User: "buyer", Password: "another-secret"})
}
