package web

import (
	"context"
	"net"
	"os"
	"os/user"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/memory/socketbuffers"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// Admins says who may do everything beside root: the uid the manager runs as and the members of a group.
type Admins struct {
	UID   int
	Group string // may be ""
}

// Identify makes an identity of a peer. A uid without an account is its number.
func (a Admins) Identify(p peercred.Peer) auth.Identity {
	id := auth.Identity{User: strconv.Itoa(p.UID), UID: p.UID, PID: p.PID, Origin: "local"}
	id.Admin = p.UID == 0 || p.UID == a.UID
	u, err := user.LookupId(id.User)
	if err != nil {
		return id
	}
	id.User = u.Username
	gids, err := u.GroupIds()
	if err != nil {
		return id
	}
	for _, gid := range gids {
		name := gid
		if g, err := user.LookupGroupId(gid); err == nil {
			name = g.Name
		}
		id.Groups = append(id.Groups, name)
		id.Admin = id.Admin || a.Group != "" && name == a.Group
	}
	return id
}

// connContext stores who is at the other end, once for a connection. A connection whose peer cannot be told, such as
// one over TCP, has an identity without rights.
func (s *Server) connContext(ctx context.Context, c net.Conn) context.Context {
	exchange.LimitUnsent(c)
	socketbuffers.Bound(c)
	if tcp, ok := peercred.Socket(c).(*net.TCPConn); ok { // a get whose client is gone would keep its messages locked
		adminsock.LimitSilence(tcp, adminsock.SilenceLimit, func() { tcp.Close() })
	}
	pid := 0
	id := auth.Identity{User: "nobody", UID: -1, Origin: "http"}
	if s.opt.LoopbackAdmin && c.LocalAddr().Network() == "tcp" {
		// --http-insecure: everybody on this machine is the manager's own user, as the flag's help says.
		id = s.opt.Admins.Identify(peercred.Peer{UID: os.Getuid()})
		id.Origin = "http"
	}
	if p, err := peercred.Of(c); err == nil {
		id = s.opt.Admins.Identify(p)
		pid = p.PID
	}
	return exchange.WithIdentity(exchange.WithConn(ctx, c, pid), id)
}
