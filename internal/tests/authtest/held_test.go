package authtest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// replyGate is a proxy that can hold a server's replies without losing them.
type replyGate struct {
	addr string
	open atomic.Pointer[chan struct{}] // closed while replies pass
}

func newReplyGate(t *testing.T, server string) *replyGate {
	ln, err := net.Listen("tcp", testnet.FreeAddr(t))
	check(t, err)
	g := &replyGate{addr: ln.Addr().String()}
	g.hold()()
	var relays sync.WaitGroup
	relays.Go(func() {
		for in, err := ln.Accept(); err == nil; in, err = ln.Accept() {
			out, err := net.Dial("tcp", server)
			if err != nil {
				in.Close()
				continue
			}
			relays.Go(func() { _, _ = io.Copy(out, in); out.Close() })
			relays.Go(func() { _, _ = io.Copy(gatedWriter{g, in}, out); in.Close() })
		}
	})
	t.Cleanup(func() { ln.Close(); relays.Wait() })
	return g
}

func (g *replyGate) hold() (release func()) {
	open := make(chan struct{})
	g.open.Store(&open)
	return sync.OnceFunc(func() { close(open) })
}

type gatedWriter struct {
	gate *replyGate
	to   io.Writer
}

func (w gatedWriter) Write(p []byte) (int, error) {
	<-*w.gate.open.Load()
	return w.to.Write(p)
}

// Everything before release must end without a reply of the directory.
func TestEstablishedWorkEndsWhileRepliesAreHeld(t *testing.T) {
	t.Parallel()
	gate := newReplyGate(t, StartSlapd(t, "", "").Addr)
	r := useDirectory(t, testnet.ConnName(gate.addr))
	r.MQSC(`DEFINE QLOCAL(WORK)
DEFINE QLOCAL(REPORTS)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('buyer') AUTHADD(ALTUSR)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(WORK) GROUP('sales') AUTHADD(PUT,GET,SETID)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(REPORTS) GROUP('sales') AUTHADD(PUT)`)
	c := r.connectOperator()
	release := gate.hold()
	defer release()

	r.setMaxHandles(c, "outsider", 700)
	r.setMaxHandles(c, "", 701)
	r.WaitFor("DISPLAY QMGR MAXHANDS", "MAXHANDS(701)")
	work, err := c.Open(t.Context(), "WORK", mq.Input)
	check(t, err)
	m := persistentFrom("trainee", mqi.MQRO_COD)
	m.ReplyTo = "REPORTS"
	check(t, c.Put1(t.Context(), "WORK", m, withIdentity))
	_, err = work.Get(t.Context(), mq.GetOptions{})
	check(t, err)
	_, err = c.OpenWith(t.Context(), "ORDERS", mq.Output, mq.OpenOptions{AlternateUser: "shop"})
	check(t, err)
	if r.Depth("REPORTS") != 0 {
		t.Fatal("a report was sent without a check")
	}

	release()
	r.WaitDepth("REPORTS", 1)
	r.WaitLog("outsider lacks", "CHG")
	contains(t, r.MQSC("DISPLAY QMGR MAXHANDS"), "MAXHANDS(701)")
}
