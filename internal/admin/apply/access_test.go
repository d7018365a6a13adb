package apply_test

import (
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

var mappedUser = regexp.MustCompile(`MCAUSER\((\w+)\)`)

// accessOf asks the queue manager itself what group g may do, and as whom some addresses connect.
func accessOf(n *testnet.Node) map[string]bool {
	access := map[string]bool{}
	for _, queue := range []string{"A", "APP.X", "APP.Y", "APP.Y.Z", "OTHER"} {
		out, _ := n.TryMQSC("DISPLAY ENTAUTH OBJTYPE(QUEUE) GROUP('g') OBJNAME(" + queue + ")") // it fails without any record
		_, list, _ := strings.Cut(out, "AUTHLIST(")
		for _, authority := range []string{"PUT", "GET", "BROWSE"} {
			access[queue+" "+authority] = strings.Contains(list, authority)
		}
	}
	for _, address := range []string{"10.1.0.1", "10.2.0.1", "11.0.0.1"} {
		out := n.MQSC("DISPLAY CHLAUTH(IN) MATCH(RUNCHECK) ADDRESS('%s') CLNTUSER('c')", address)
		if user := mappedUser.FindStringSubmatch(out); user != nil {
			access[address+" as "+user[1]] = true
		} else if !strings.Contains(out, "NOACCESS") {
			access[address+" as "+n.Attr("DISPLAY CHANNEL(IN)", "MCAUSER")] = true
		}
	}
	if out, _ := n.TryMQSC("DISPLAY CHANNEL(DEVICES) CHLTYPE(MQTT) USECLTID"); strings.Contains(out, "USECLTID(YES)") {
		rule := n.MQSC("DISPLAY CHLAUTH(DEVICES) MATCH(RUNCHECK) ADDRESS('10.1.0.1') CLNTUSER('c')")
		access["a device as any user"] = !strings.Contains(rule, "NOACCESS")
	}
	maps.DeleteFunc(access, func(_ string, has bool) bool { return !has })
	return access
}

// stepThrough runs a plan one command at a time, and returns the access at the beginning and after each.
func stepThrough(t *testing.T, n *testnet.Node, r *apply.Report) (states []map[string]bool) {
	states = append(states, accessOf(n))
	for _, step := range r.Plan {
		n.MQSC("%s", step.Command)
		states = append(states, accessOf(n))
	}
	for i, state := range states {
		for access := range state {
			if !states[0][access] && !states[len(states)-1][access] {
				t.Fatalf("%s after command %d of\n%s", access, i, r.Script())
			}
		}
	}
	return states
}

func TestNoCommandOfAPlanOpensAccess(t *testing.T) {
	testtier.Long(t)
	rng, n := testnet.Rand(t), start(t)
	n.MQSC("ALTER QMGR CHLAUTH(ENABLED); DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('w')")
	const closed = "SET CHLAUTH(DEVICES) TYPE(ADDRESSMAP) ADDRESS('*') "
	n.MQSC("DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) MCAUSER('d') USECLTID(YES); " + closed + "USERSRC(NOACCESS)")
	stepThrough(t, n, n.Apply(closed+`ACTION(REMOVE); ALTER CHANNEL(DEVICES) CHLTYPE(MQTT) USECLTID(NO)
ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('x')`, apply.DryRun, false))
	templates := append([]string{"ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('{w|x}')"}, accessTemplates...)
	commands := 0
	for range testnet.Rounds(t, 30, 300) {
		saved := export(n)
		changeAtRandom(rng, n, 15, templates)
		next := export(n)
		for _, script := range []string{saved, next} {
			r := n.Apply(script, apply.DryRun, true)
			if r.Failed() {
				contains(t, r.Script(), "in every order")
				break
			}
			stepThrough(t, n, r)
			noDrift(t, n, script)
			commands += len(r.Plan)
		}
	}
	if commands < 100 {
		t.Errorf("only %d commands were tested", commands)
	}
}

func TestMovingAGrantInterruptsNobody(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('w'); DEFINE QLOCAL(APP.X)")
	const grant = "SET AUTHREC OBJTYPE(QUEUE) PROFILE('%s') GROUP('g') AUTHADD(PUT)"
	base := export(n)
	n.MQSC(grant, "APP.X")
	for i, state := range stepThrough(t, n, n.Apply(base+fmt.Sprintf(grant, "APP.*"), apply.DryRun, true)) {
		if !state["APP.X PUT"] {
			t.Errorf("no PUT after command %d", i)
		}
	}
}

func TestPlanWithoutASafeOrderIsRefused(t *testing.T) {
	n := start(t)
	const script = `ALTER QMGR CHLAUTH(ENABLED); DEFINE CHANNEL(IN) CHLTYPE(RCVR) SSLCIPH(ANY_TLS13) SSLPEER('CN=%s')
SET CHLAUTH(IN) TYPE(ADDRESSMAP) ADDRESS('*') MCAUSER('%[1]s')`
	n.MQSC(script, "old")
	mustBeRefused(t, n, fmt.Sprintf(script, "new"), false, "in every order")
}

func TestBlockListsAreJoinedIfNoOtherOrderIsSafe(t *testing.T) {
	n := start(t)
	n.MQSC("ALTER QMGR CHLAUTH(ENABLED); DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('w')")
	base := export(n)
	const rules = `SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('%s') ACTION(REPLACE)
SET CHLAUTH(IN) TYPE(ADDRESSMAP) ADDRESS('*') MCAUSER('%s')`
	n.MQSC(rules, "10.1.*", "u")
	text := mustApply(t, n, base+fmt.Sprintf(rules, "10.2.*", "v"), false)
	if !regexp.MustCompile(`ADDRLIST\('10.1.\*','10.2.\*'\).*\n.*MCAUSER\('v'\).*\n.*ADDRLIST\('10.2.\*'\)`).MatchString(text) {
		t.Error(text)
	}
}
