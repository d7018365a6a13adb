package authtest

import (
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/mq"
)

// MQTT has no reply queues.
func TestFlowRepliesOnlyWhereItsClientHasAuthority(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addUser("clerk")
	r.grant("PRINCIPAL('clerk')")
	r.MQSC(`ALTER QMGR CONNAUTH(FILE)
REFRESH SECURITY
DEFINE QLOCAL(PAYMENTS)
DEFINE QLOCAL(REPLIES)
DEFINE QLOCAL(REFUSED)
ALTER QLOCAL(ORDERS) BOQNAME(REFUSED) BOTHRESH(1)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(REPLIES) PRINCIPAL('clerk') AUTHADD(GET)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(ORDERS)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQREPLY)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`)
	c, err := r.connect(as("clerk"))
	check(t, err)
	defer c.Close()
	conn, err := amqp.NewConn(t.Context(), r.dial(r.startChannel("AMQP", ""), nil),
		&amqp.ConnOptions{SASLType: amqp.SASLTypePlain("clerk", Password)})
	check(t, err)
	defer conn.Close()
	session, err := conn.NewSession(t.Context(), nil)
	check(t, err)
	sender, err := session.NewSender(t.Context(), "ORDERS", &amqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	check(t, err)
	for _, queue := range []string{"PAYMENTS", "REPLIES"} {
		m := mq.NewText("hi")
		m.ReplyTo = queue
		check(t, c.Put1(t.Context(), "ORDERS", m, mq.PutOptions{}))
		check(t, sender.Send(t.Context(), &amqp.Message{Value: "hi", Properties: &amqp.MessageProperties{ReplyTo: &queue}}, nil))
		request := r.request("clerk", "POST", ordersPath, strings.NewReader("hi"))
		request.Header.Set("ibm-mq-md-replyTo", queue)
		r.send(201, r.browser(), request)
	}
	r.WaitDepth("REPLIES", 3)
	r.WaitDepth("REFUSED", 3)
	r.WaitLog("neither GET nor PUT authority on its reply queue PAYMENTS")
}
