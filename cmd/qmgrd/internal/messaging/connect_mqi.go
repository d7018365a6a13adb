package messaging

import (
	"context"
	"net"
	"net/http"
	"os"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/client/local"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// connectLocal makes an MQI connection through the local socket. A blank o.QueueManager is the default one.
func connectLocal(ctx context.Context, o mq.Options) (*mq.Conn, error) {
	dir, err := paths.DataDir("")
	if err == nil && o.QueueManager == "" {
		o.QueueManager, err = cli.DefaultQM(dir)
	}
	if err != nil {
		return nil, err
	}
	if _, err := cli.Connect(dir, o.QueueManager); err != nil {
		return nil, err
	}
	conn, err := paths.DialSocket(ctx, paths.Socket(paths.Locate(dir, o.QueueManager), o.QueueManager))
	if err != nil {
		return nil, cli.Unreachable(o.QueueManager, err)
	}
	if err := upgradeToMQI(conn); err != nil {
		conn.Close()
		return nil, err
	}
	o.Addr, o.Channel = local.Addr, local.Channel
	o.Dial = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	return mq.Connect(ctx, o)
}

func upgradeToMQI(conn net.Conn) error {
	resp, err := local.Upgrade(conn, os.Getpid())
	if err != nil || resp.StatusCode == http.StatusSwitchingProtocols {
		return err
	}
	return api.ReadFailure(resp)
}

// connectClient makes an MQI connection as MQSERVER or the channel definition table says.
func connectClient(ctx context.Context, o mq.Options) (conn *mq.Conn, err error) {
	places, err := clientenv.Places(os.Getenv)
	for _, place := range places {
		o.Addr, o.Channel, o.CCDT, o.TLS = place.Addr, place.Channel, place.CCDT, place.TLS
		if conn, err = mq.Connect(ctx, o); err == nil {
			break
		}
	}
	return conn, err
}
