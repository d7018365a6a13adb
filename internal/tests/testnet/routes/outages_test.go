package routes

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// waitingQueues are the queues on which a message waits between those that a trial defines.
const waitingQueues = "DLQ SYSTEM.CLUSTER.TRANSMIT.QUEUE SYSTEM.INTER.QMGR.PUBS"

// remake gives a plan new messages after a change to it.
func (p *plan) remake(change func(*message)) {
	p.messages = newMessages(rand.New(rand.NewPCG(uint64(p.seed), 3)), p)
	for i := range p.messages {
		change(&p.messages[i])
	}
}

func TestRoutesOfHighMessagesThroughOrderlyStops(t *testing.T) {
	testtier.Long(t)
	w := startNetwork(t, "", "")
	for _, s := range w.sites {
		for queue := range strings.FieldsSeq(waitingQueues + " SYSTEM.DEFAULT.LOCAL.QUEUE") {
			s.define("ALTER QLOCAL(%s) NPMCLASS(HIGH)", queue)
		}
	}
	for _, hop := range channel.hops() {
		w.sites[hop[:1]].define("ALTER QLOCAL(%s) NPMCLASS(HIGH)", hop[1:])
	}
	w.runScripts()
	w.restartEach()
	list := plans(seedRange(t, 30, 200))
	for _, p := range list {
		p.outage = restart
		if p.seed%2 == 1 && p.count(retry) == 0 { // a retry needs channels that give up
			p.outage, p.blockage = stopWhileFull, full
		}
		p.remake(func(m *message) { m.Persistence = mq.NonPersistent })
	}
	w.run(list)
}

func (w *network) restartEach() {
	for _, name := range []string{"A", "B", "C", "D"} {
		w.sites[name].stop()
		w.sites[name].Start()
		w.awaitGroup()
	}
}

var receiverInDisplay = regexp.MustCompile(`CHANNEL\(\w+\.\w\)\s+CHLTYPE\((CLUS)?RCVR\)`)

// alterReceivers changes every receiving channel, and restarts the queue managers to apply that.
func (w *network) alterReceivers(attributes string) {
	for _, s := range w.sites {
		for _, receiver := range receiverInDisplay.FindAllString(s.MQSC("DISPLAY CHANNEL(*)"), -1) {
			s.define("ALTER %s %s", strings.Join(strings.Fields(receiver), " "), attributes)
		}
	}
	w.runScripts()
	w.restartEach()
}

// stopWhileFull restarts each queue manager while receivers wait for room on the destinations.
func (w *network) stopWhileFull(trials []*trial) {
	w.alterReceivers("MRRTY(999999)")
	w.sendFrom(trials, "A", "B", "C", "D")
	time.Sleep(500 * time.Millisecond) // for receivers to pause; a slow machine only makes the round easier
	w.restartEach()
	for _, x := range trials {
		x.unblock()
	}
}

// The messages are from a user whose only authority is that of a group in the directory.
func TestRoutesThroughADirectoryOutage(t *testing.T) {
	testtier.Long(t)
	directory := testnet.NewLink(t, authtest.StartSlapd(t, "", "").Addr)
	w := startNetwork(t, "", "")
	w.directory = directory
	for _, s := range w.sites {
		s.define(`DEFINE AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) CONNAME('%s') LDAPUSER('cn=mq,dc=example,dc=org') LDAPPWD('lookup-password') +
BASEDNU('ou=people,dc=example,dc=org') SHORTUSR(uid) AUTHORMD(SEARCHGRP) BASEDNG('ou=groups,dc=example,dc=org') +
CLASSGRP(groupOfUniqueNames) GRPFIELD(cn) FINDGRP(uniqueMember) CHCKCLNT(OPTIONAL)
ALTER QMGR CONNAUTH(CORP) IGQAUT(CTX)
REFRESH SECURITY`, directory.ConnName())
		for _, object := range []string{"OBJTYPE(QMGR)", "OBJTYPE(QUEUE) PROFILE(**)", "OBJTYPE(TOPIC) PROFILE(**)", "OBJTYPE(RQMNAME) PROFILE(**)"} {
			s.define("SET AUTHREC %s GROUP('sales') AUTHADD(ALLMQI)", object)
		}
	}
	w.alterReceivers("PUTAUT(CTX)")
	list := plans(seedRange(t, 30, 200))
	for _, p := range list {
		p.outage, p.sender, p.receiver = directoryAbsent, mqClient, mqClient
		if p.legs[0].route == delay {
			p.sender = delayClient
		}
		p.remake(func(m *message) {
			m.User = "buyer"
			if p.has(route.publishes) {
				m.Report = 0 // during the outage the copies request no reports (docs/reference/identity.md)
			}
		})
	}
	w.run(list)
}

func (w *network) sendWithoutDirectory(trials []*trial) {
	w.directory.Cut()
	for _, s := range w.sites {
		s.MQSC("REFRESH SECURITY") // empties the cache
	}
	w.sendFrom(trials, "A", "B", "C", "D")
	time.Sleep(2 * time.Second) // for delays to end and movers to fail
	w.directory.Heal()
}
