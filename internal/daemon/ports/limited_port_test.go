package ports

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestHTTPPeersCountUntilTheyLogIn(t *testing.T) {
	now := clock.NewFake(time.Now())
	var e Early
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := e.Limit("http", inner, now, new(zerolog.Nop()))
	defer l.Close()
	connect := func() (client, server net.Conn) {
		now.Advance(earlyGrace)
		if client, err = net.Dial("tcp", l.Addr().String()); err == nil {
			server, err = l.Accept()
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close(); server.Close() })
		return client, server
	}
	_, user := connect()
	peercred.LoggedIn(user)
	oldest, newest := connect()
	e.files = descriptorOf(newest.(*limitedConn).Conn) + 4*minEarly // the loop below comes close to this
	for range 3 * minEarly {
		connect()
	}
	if n := len(e.open); n > e.files/4 {
		t.Errorf("%d peers hold descriptors, of %d", n, e.files)
	}
	_ = oldest.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := oldest.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest idle peer: %v", err)
	}
	if _, err := user.Write([]byte("x")); err != nil {
		t.Errorf("the peer that logged in: %v", err)
	}
	socket := user.(*limitedConn).Conn
	e.files = descriptorOf(socket)
	if all, _ := e.limits(socket); all != minEarly {
		t.Errorf("%d peers may wait although no descriptor is left", all)
	}
}
