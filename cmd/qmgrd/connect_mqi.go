package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web"
	"github.com/qmgrd/qmgrd/mq"
)

// connectLocal makes an MQI connection through the local socket. A blank o.QueueManager is the default one.
func connectLocal(ctx context.Context, o mq.Options) (*mq.Conn, error) {
	dir, err := paths.DataDir("")
	if err == nil && o.QueueManager == "" {
		o.QueueManager, err = defaultQM(dir)
	}
	if err != nil {
		return nil, err
	}
	cl, err := connect(dir, o.QueueManager)
	if err != nil {
		return nil, err
	}
	conn, err := paths.DialSocket(ctx, paths.Socket(paths.Locate(dir, o.QueueManager), o.QueueManager))
	if err != nil {
		return nil, cl.unreachable(err)
	}
	if err := upgradeToMQI(conn); err != nil {
		conn.Close()
		return nil, err
	}
	o.Addr, o.Channel = "local:0", "SYSTEM.LOCAL.SOCKET"
	o.Dial = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	return mq.Connect(ctx, o)
}

func upgradeToMQI(conn net.Conn) error {
	const request = "POST /qmgrd/mqi HTTP/1.1\r\nHost: qmgrd\r\nibm-mq-rest-csrf-token: qmgrd\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n"
	if _, err := fmt.Fprintf(conn, request, web.MQIProtocol); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil) // the server sends nothing more until the client speaks
	if err != nil || resp.StatusCode == http.StatusSwitchingProtocols {
		return err
	}
	return readRefusal(resp)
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
