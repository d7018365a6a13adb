package daemon

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/nativeha"
	"github.com/qmgrd/qmgrd/internal/replica"
	"github.com/qmgrd/qmgrd/internal/web"
)

func TestHTTPPeersCountUntilTheyLogIn(t *testing.T) {
	now := clock.NewFake(time.Now())
	d := &daemon{clk: now, log: new(zerolog.Nop())}
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := d.limited("http", inner)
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
	web.LoggedIn(user)
	oldest, newest := connect()
	d.early.files = descriptorOf(newest.(*limitedConn).Conn) + 4*minEarly // the loop below comes close to this
	for range 3 * minEarly {
		connect()
	}
	if n := len(d.early.open); n > d.early.files/4 {
		t.Errorf("%d peers hold descriptors, of %d", n, d.early.files)
	}
	_ = oldest.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := oldest.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest idle peer: %v", err)
	}
	if _, err := user.Write([]byte("x")); err != nil {
		t.Errorf("the peer that logged in: %v", err)
	}
	socket := user.(*limitedConn).Conn
	d.early.files = descriptorOf(socket)
	if all, _ := d.early.limits(socket); all != minEarly {
		t.Errorf("%d peers may wait although no descriptor is left", all)
	}
}

func TestCheckReportsAnOpenReplicationPort(t *testing.T) {
	at := func(address string) []replica.Instance { return []replica.Instance{{Name: "a", Address: address}} }
	for _, c := range []struct {
		ha   nativeha.Config
		open bool
	}{
		{nativeha.Config{PlainReplication: true, Instances: at("192.0.2.1:9414")}, true},
		{nativeha.Config{PlainReplication: true, Instances: at("127.0.0.1:9414"), LocalAddress: "0.0.0.0:"}, true},
		{nativeha.Config{PlainReplication: true, Instances: at("127.0.0.1:9414")}, false},
		{nativeha.Config{PlainReplication: true, Instances: at("192.0.2.1:9414"), KeyRepository: "keys"}, false},
	} {
		d := &daemon{}
		d.cfg.NativeHA = c.ha
		if found := d.settingFindings(nil); (len(found) == 1 && strings.Contains(found[0].Text, "replication")) != c.open {
			t.Errorf("%+v: %v", c.ha, found)
		}
	}
}
