package mq_test

import (
	"context"
	"net"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/mq"
)

// The first host has vanished, and the process on the second hangs. Either would use up the time for connecting.
func TestSilentAddressesAreSkipped(t *testing.T) {
	testtier.Long(t)
	s := serve(t, nil)
	hanging, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hanging.Close()
	c, err := mq.Connect(ctx, mq.Options{Addr: "vanished," + hanging.Addr().String() + "," + s.addr, Channel: "C",
		Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == "vanished" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		}})
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}
