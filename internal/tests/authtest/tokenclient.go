package authtest

import (
	"context"
	"net"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
)

// WithToken makes a Go client, which has no tokens of its own, send one in place of its password.
func WithToken(o mq.Options, token string) mq.Options {
	o.User = "replaced"
	o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		return tokenConn{conn, token}, err
	}
	return o
}

type tokenConn struct {
	net.Conn
	token string
}

func (c tokenConn) Write(p []byte) (int, error) {
	var out []byte
	for rest := p; ; {
		h, _, size, whole, err := wire.CutSegment(rest, wire.DefaultTransmission)
		switch codec, _ := h.Codec(); {
		case err != nil || !whole:
			_, err := c.Conn.Write(append(out, rest...))
			return len(p), err
		case h.Type == wire.ConAuthInfo:
			credentials := &wire.ConAuth{AuthType: mqi.MQCSP_AUTH_ID_TOKEN, Token: c.token, Long: true}
			out = wire.AppendMessage(out, h, wire.API{}, credentials, codec, wire.DefaultTransmission)
		default:
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
}
