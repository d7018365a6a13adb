package clients

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap"
)

// TestRefusedIsEarly: a peer has not connected until the queue manager has let it in, however well it is known who it is: who
// lacks CONNECT gets past no limit.
func TestRefusedIsEarly(t *testing.T) {
	d, _, _ := doorOf(t, "DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('guest')", "ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')",
		"REFRESH SECURITY TYPE(CONNAUTH)")
	c := New(Options{Manager: d.c.qm, Log: d.c.log, Clock: d.c.clk, Keys: d.c.keys, Early: &ports.Early{}})
	p := &silent{addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 5000}}
	if _, err := c.early.Enter(p, time.Unix(1e9, 0)); err != nil {
		t.Fatal(err)
	}
	peer := fap.Peer{Addr: p.addr, Channel: "APP", QMgr: "QM1"}
	inst, err := c.start(context.Background(), peer)
	if err != nil {
		t.Fatal(err)
	}
	defer inst.Close()
	ask := fap.ConnectRequest{Peer: peer, Instance: inst, User: "joe", ApplName: "test"}
	_, err = c.backend().Connect(context.Background(), ask)
	if _, rc := mqi.Reason(err); rc != mqi.MQRC_NOT_AUTHORIZED {
		t.Fatalf("without CONNECT: %v", err)
	}
	if waiting, connected := c.early.Counts(); waiting != 1 || connected != 0 || *c.who[inst] != (client{}) {
		t.Errorf("refused: %d peers have not connected, %d have; %+v", waiting, connected, *c.who[inst])
	}
	mustRun(t, d.c.qm, "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('guest') AUTHADD(CONNECT)")
	conn, err := c.backend().Connect(context.Background(), ask)
	if err != nil {
		t.Fatal(err)
	}
	if waiting, connected := c.early.Counts(); waiting != 0 || connected != 1 || *c.who[inst] != (client{user: "guest", appl: "test"}) {
		t.Errorf("connected: %d peers have not connected, %d have; %+v", waiting, connected, *c.who[inst])
	}
	if err := conn.Disconnect(context.Background()); err != nil {
		t.Fatal(err)
	}
}

// silent is a peer that sends nothing.
type silent struct {
	net.Conn
	addr net.Addr
}

func (s *silent) RemoteAddr() net.Addr { return s.addr }
func (s *silent) LocalAddr() net.Addr  { return nil }
