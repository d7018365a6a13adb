package clients

import (
	"context"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/server/fap/engine"
)

// ServeLocal serves the client protocol to a program on the local socket. No channel is involved: CHCKLOCL applies.
func (c *Server) ServeLocal(ctx context.Context, conn net.Conn, peer auth.Identity, pid int) {
	backend := &engine.Backend{
		Manager: c.qm,
		Local:   true,
		PID:     pid,
		Start: func(_ context.Context, p fap.Peer) (*fap.Instance, error) {
			return &fap.Instance{Channel: p.Channel, QMgr: c.qm.Name(), QMID: c.qm.ID(), Heartbeat: 300,
				MaxMsg: 100 << 20, ShareCnv: 1, PlainPasswords: true, Close: func() {}}, nil
		},
		Identify: func(ctx context.Context, r fap.ConnectRequest) (auth.Identity, error) {
			var attempt access.ClientAttempt
			credentials(&attempt, &r)
			return c.qm.Access().AdmitLocal(ctx, peer, attempt.Credentials)
		},
		Connected: func(fap.ConnectRequest, auth.Identity) { peercred.LoggedIn(conn) },
	}
	c.open.add(conn)
	defer c.open.remove(conn)
	c.local.ServeConn(ctx, conn, backend)
}
