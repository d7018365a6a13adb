package amqpclients_test

import (
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestClusterQueue(t *testing.T) {
	s := newServer(t)
	far := testnet.Start(t, "FAR", testnet.Options{Embedded: true})
	far.MQSC(`ALTER QMGR REPOS(C)
DEFINE CHANNEL(C.FAR) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')
DEFINE QLOCAL(ORDERS) CLUSTER(C)`, far.ConnName())
	s.MQSC(`DEFINE CHANNEL(C.QM) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')
DEFINE CHANNEL(C.FAR) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s')
SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET)`, s.ConnName(), far.ConnName())
	s.WaitFor("DISPLAY CLUSQMGR(FAR) ALL", "QMTYPE(REPOS)")
	c := s.dial("c")
	for _, address := range []string{"ORDERS", "queue://FAR/ORDERS"} {
		c.send(address, text(address))
		equal(t, "body", string(far.Get("ORDERS").Body), address)
	}
	// A queue elsewhere cannot be read. Its name must not become a topic, on which the consumer would wait in vain.
	_, err := c.session.NewReceiver(s.ctx, "ORDERS", nil)
	wantError(t, err, "amqp:not-allowed", "cluster queue")
	news := c.receiver("NEWS", nil) // no member has such a queue
	c.send("NEWS", text("published"))
	c.expect(news, "published")
}

func TestReplicatedQueueManager(t *testing.T) {
	testtier.Long(t)
	// not parallel: see TestAnUpgradeOpensNoPort
	group := testnet.StartReplicated(t, "QM")
	s := serverOf(t, nil)
	group.MQSC(setup, portOf(s.addr))
	// An election can end any attempt, so a message can arrive more than once.
	withClient := func(what string, use func(*amqp.Session) error) {
		group.Retry(what, func(*testnet.Node) error {
			c, err := s.tryDial(nil)
			if err != nil {
				return err
			}
			return use(c.session)
		})
	}
	receive := func(session *amqp.Session) error {
		r, err := session.NewReceiver(s.ctx, "Q", nil)
		if err != nil {
			return err
		}
		m, err := r.Receive(s.ctx, nil)
		if err == nil {
			equal(t, "body", m.Value, "accepted")
		}
		return err
	}
	withClient("a send", func(session *amqp.Session) error {
		sender, err := session.NewSender(s.ctx, "Q", nil)
		if err != nil {
			return err
		}
		return sender.Send(s.ctx, text("accepted"), nil)
	})
	withClient("a delivery that stays unsettled", receive)
	group.Active().Kill()
	withClient("a delivery from the next active instance", receive)
}
