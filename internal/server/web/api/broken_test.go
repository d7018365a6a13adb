package api

import (
	"bufio"
	"io"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
)

func TestStreamsEndIfTheQueueManagerEndsBeforeItsReply(t *testing.T) {
	socket := filepath.Join(t.TempDir(), paths.SocketName)
	l, err := paths.ListenUnix(socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = http.ReadRequest(bufio.NewReader(conn))
			conn.Close()
		}
	}()
	c := NewClient("QM1", adminsock.New(socket), func(err error) error { return err })
	idleInput, _ := io.Pipe()
	_, get := c.Get(t.Context(), GetRequest{Queue: "Q"}, nil)
	_, subscribe := c.Get(t.Context(), GetRequest{Subscription: &Subscription{Topic: "t"}}, nil)
	_, put := c.Put(t.Context(), PutRequest{Queue: "Q"}, idleInput)
	for i, err := range []error{get, subscribe, put} {
		if !adminsock.ClosedByPeer(err) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
