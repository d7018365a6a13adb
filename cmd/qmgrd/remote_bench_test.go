package main

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/top"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// distantAddress forwards to target, half a round trip late in each direction. Unlike testnet.Link, it does not limit the bandwidth.
// It does not model TCP's slow start.
func distantAddress(t testing.TB, target string, roundTrip time.Duration) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var relays sync.WaitGroup
	relays.Go(func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			out, err := net.Dial("tcp", target)
			if err != nil {
				in.Close()
				continue
			}
			relays.Go(func() { relayLate(out, in, roundTrip/2) })
			relays.Go(func() { relayLate(in, out, roundTrip/2) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		relays.Wait()
	})
	return listener.Addr().String()
}

func relayLate(to, from net.Conn, delay time.Duration) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 4096)
	go func() {
		defer close(pieces)
		buffer := make([]byte, 64<<10)
		for n, err := from.Read(buffer); err == nil; n, err = from.Read(buffer) {
			pieces <- piece{append([]byte(nil), buffer[:n]...), time.Now().Add(delay)}
		}
	}()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // the opposite relay notices a broken connection
	}
	to.Close()
}

// BenchmarkTopRefresh times one refresh of top with 10,000 queues. The target for remote is twice local plus two round trips.
// An idle refresh carries no queues. A full one carries all, as the first does, and as any does while all queues are busy.
func BenchmarkTopRefresh(b *testing.B) {
	const queues, roundTrip = 10000, 50 * time.Millisecond
	r := newRemoteRig(b)
	var script strings.Builder
	for i := range queues {
		fmt.Fprintf(&script, "DEFINE QLOCAL(APP.QUEUE.%05d)\n", i)
	}
	r.mqsc(script.String())
	r.addContext("distant", distantAddress(b, r.https, roundTrip), "--user ops --password-file password")
	b.Setenv("XDG_CONFIG_HOME", r.home+"/.config")
	for _, load := range []string{"idle", "full"} {
		for _, place := range []struct{ name, qm string }{{"local", "QM1"}, {"remote", "@distant"}} {
			b.Run(load+"/"+place.name, func(b *testing.B) {
				client, err := cli.Reach(r.data, place.qm)
				if err != nil {
					b.Fatal(err)
				}
				defer client.Close()
				view, known := top.NewView(""), &api.Top{}
				refresh := func() {
					reply, err := client.Top(b.Context(), known)
					if err != nil {
						b.Fatal(err)
					} else if len(reply.Queues) < queues {
						b.Fatalf("%d queues", len(reply.Queues))
					}
					view.Feed(reply)
					view.Text(80)
					if load == "idle" {
						known = reply
					}
				}
				for range 5 { // connects and logs in
					refresh()
				}
				for b.Loop() {
					refresh()
				}
			})
		}
	}
}
