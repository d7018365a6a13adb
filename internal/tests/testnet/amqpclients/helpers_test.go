// Package amqpclients_test tests AMQP channels from the side of their clients.
package amqpclients_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/Azure/go-amqp"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestMain(m *testing.M) {
	if addr := os.Getenv(moverVariable); addr != "" {
		runMover(addr)
	}
	testnet.RunChild()
	leaks.VerifyTestMain(m)
}

// server is a queue manager with the running channel AMQP, whose clients run as the user app, and the queue Q.
type server struct {
	*testnet.Node
	t    testing.TB
	ctx  context.Context
	addr string
}

func newServer(t *testing.T) *server {
	t.Parallel()
	return startServer(t, testnet.Options{Embedded: true})
}

func startServer(t testing.TB, o testnet.Options) *server {
	s := serverOf(t, testnet.Start(t, "QM", o))
	s.MQSC(setup, portOf(s.addr))
	return s
}

func serverOf(t testing.TB, n *testnet.Node) *server {
	ctx, cancel := context.WithTimeout(context.Background(), 5*testnet.Timeout)
	t.Cleanup(cancel)
	return &server{Node: n, t: t, ctx: ctx, addr: testnet.FreeAddr(t)}
}

// setup takes the port. It can be repeated.
const setup = `DEFINE QLOCAL(Q) MAXDEPTH(999999) REPLACE
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('app') AUTHADD(CONNECT)
SET AUTHREC PROFILE(Q) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET,BROWSE)
SET AUTHREC PROFILE(SYSTEM.DEFAULT.MODEL.QUEUE) OBJTYPE(QUEUE) PRINCIPAL('app') AUTHADD(PUT,GET,DSP)
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('app') AUTHADD(PUB,SUB,RESUME)
DEFINE CHANNEL(AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('app') AMQPKA(0) REPLACE
START CHANNEL(AMQP)`

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t testing.TB, what string, got, want any) {
	t.Helper()
	if g, w := fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", want); g != w {
		t.Fatalf("%s: got %.300s, want %.300s", what, g, w)
	}
}

// wantError checks that an error contains all the texts.
func wantError(t testing.TB, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("got the error %v, want one with %q", err, texts)
		}
	}
}

func (s *server) refuses(command string, texts ...string) {
	s.t.Helper()
	out, err := s.TryMQSC(command)
	if err == nil {
		s.t.Fatalf("%s succeeded", command)
	}
	wantError(s.t, errors.New(out), texts...)
}

// requirePasswords makes CONNAUTH check passwords. Each user's password is "secret".
func (s *server) requirePasswords(users ...string) {
	must(s.t, qmdir.EditUsers(s.DataDir, s.Name, func(table *auth.Users) (err error) {
		for _, user := range users {
			err = errors.Join(err, table.SetForDevelopment(user, "secret", nil))
		}
		return err
	}))
	s.MQSC(`DEFINE AUTHINFO(PW) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(YES) FAILDLAY(0)
ALTER QMGR CONNAUTH(PW)
REFRESH SECURITY TYPE(CONNAUTH)`)
}

// client is a connection with one session.
type client struct {
	*server
	conn    *amqp.Conn
	session *amqp.Session
}

// tryDial also begins a session, because go-amqp reports a refusal that follows the open frame only then.
func (s *server) tryDial(o *amqp.ConnOptions) (*client, error) {
	scheme := "amqp://"
	if o != nil && o.TLSConfig != nil {
		scheme = "amqps://"
	}
	conn, err := amqp.Dial(s.ctx, scheme+s.addr, o)
	if err != nil {
		return nil, err
	}
	s.t.Cleanup(func() { conn.Close() })
	session, err := conn.NewSession(s.ctx, nil)
	if err != nil {
		<-conn.Done()
		err = errors.Join(err, conn.Err())
	}
	return &client{s, conn, session}, err
}

func (s *server) dial(containerID string) *client {
	s.t.Helper()
	c, err := s.tryDial(&amqp.ConnOptions{ContainerID: containerID})
	must(s.t, err)
	return c
}

// disconnect closes the client with this container id, and waits until the server has ended its links. go-amqp's Close
// returns without the server's reply.
func (c *client) disconnect(containerID string) {
	c.t.Helper()
	connected := func() bool {
		out, _ := c.TryMQSC("DISPLAY CHSTATUS(AMQP) CHLTYPE(AMQP) CLIENTID('" + containerID + "')")
		return strings.Contains(out, "STATUS(RUNNING)")
	}
	equal(c.t, "connected", connected(), true)
	must(c.t, c.conn.Close())
	testnet.Eventually(c.t, "the end of the connection", func() bool { return !connected() })
}

func (c *client) sender(address string, capabilities ...string) *amqp.Sender {
	c.t.Helper()
	s, err := c.session.NewSender(c.ctx, address, &amqp.SenderOptions{TargetCapabilities: capabilities})
	must(c.t, err)
	return s
}

func (c *client) receiver(address string, o *amqp.ReceiverOptions) *amqp.Receiver {
	c.t.Helper()
	r, err := c.session.NewReceiver(c.ctx, address, o)
	must(c.t, err)
	return r
}

func text(body string) *amqp.Message {
	return &amqp.Message{Header: &amqp.MessageHeader{Durable: true, Priority: 4}, Value: body}
}

func (c *client) send(address string, messages ...*amqp.Message) {
	c.t.Helper()
	s := c.sender(address)
	for _, m := range messages {
		must(c.t, s.Send(c.ctx, m, nil))
	}
	must(c.t, s.Close(c.ctx))
}

func (c *client) next(r *amqp.Receiver) *amqp.Message {
	c.t.Helper()
	m, err := r.Receive(c.ctx, nil)
	must(c.t, err)
	return m
}

// expect receives and accepts text messages.
func (c *client) expect(r *amqp.Receiver, bodies ...string) {
	c.t.Helper()
	for _, body := range bodies {
		m := c.next(r)
		equal(c.t, "body", m.Value, body)
		must(c.t, r.AcceptMessage(c.ctx, m))
	}
}
