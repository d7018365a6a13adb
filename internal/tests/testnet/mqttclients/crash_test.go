package mqttclients_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	v5 "github.com/eclipse/paho.golang/packets"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// sender publishes the numbers from 0 up with a durable session, and repeats what a crash has interrupted.
type sender struct {
	id     string
	qos    byte
	next   int
	stages map[uint16]byte // the reply that each number, plus 1, awaits
}

// run returns when all numbers below end are complete, or the connection fails. After each reply it calls progress.
func (p *sender) run(s *server, end int, progress func()) error {
	c, err := s.tryConnect(hello{id: p.id, durable: true})
	if err != nil {
		return err
	}
	defer c.nc.Close()
	first := map[byte]byte{1: v5.PUBACK, 2: v5.PUBREC}[p.qos]
	send := func(id uint16, dup bool) {
		if p.stages[id] == v5.PUBCOMP {
			c.ack(v5.PUBREL, id)
		} else {
			c.write(c.publishPacket(message{topic: "home/" + p.id, body: fmt.Sprint(id - 1), qos: p.qos, id: id, dup: dup}))
		}
	}
	for id := range uint16(p.next + 1) {
		if p.stages[id] != 0 {
			send(id, true)
		}
	}
	for {
		for ; len(p.stages) < 8 && p.next < end; p.next++ {
			p.stages[uint16(p.next+1)] = first
			send(uint16(p.next+1), false)
		}
		if len(p.stages) == 0 {
			return nil
		}
		r, err := c.read()
		if err != nil || r.kind != p.stages[r.id] || r.kind != v5.PUBCOMP && r.code() != 0 {
			return fmt.Errorf("got %+v, %v", r, err)
		}
		if r.kind == v5.PUBREC {
			p.stages[r.id] = v5.PUBCOMP
			send(r.id, false)
		} else {
			delete(p.stages, r.id)
		}
		progress()
	}
}

// receiver keeps the state of a client's session, and counts what it passes to its application.
type receiver struct {
	held map[uint16]bool
	got  map[string]int // by topic and body
}

// run returns when the last message has arrived, or the connection fails.
func (r *receiver) run(s *server) error {
	c, err := s.tryConnect(hello{id: "receiver", durable: true})
	if err != nil {
		return err
	}
	defer c.nc.Close()
	for r.got["home/end "] == 0 {
		m, err := c.read()
		switch {
		case err != nil:
			return err
		case m.kind == v5.PUBREL:
			delete(r.held, m.id)
			c.ack(v5.PUBCOMP, m.id)
		case m.kind == v5.PUBLISH && m.qos == 1:
			r.got[m.topic+" "+m.body]++
			c.ack(v5.PUBACK, m.id)
		case m.kind == v5.PUBLISH:
			if !r.held[m.id] {
				r.got[m.topic+" "+m.body]++
			}
			r.held[m.id] = true
			c.ack(v5.PUBREC, m.id)
		}
	}
	return nil
}

// runOn starts a queue manager whose store is on a disk in memory.
func runOn(t *testing.T, dir string, disk *crashfs.FS, script string) (stop func()) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ready, ended, stops := make(chan struct{}), make(chan error, 1), make(chan daemon.StopRequest, 1)
	o := daemon.Options{Name: "QM", DataDir: dir, Log: io.Discard, Stops: stops}
	if script != "" {
		o.Scripts = []string{filepath.Join(dir, "setup.mqsc")}
		must(t, os.WriteFile(o.Scripts[0], []byte(script), 0o600))
	}
	go func() {
		defer l.Close()
		ended <- daemon.Simulate(context.Background(), o, daemon.Simulation{Listener: l, Ready: func(*qmgr.Manager) { close(ready) },
			Store: func(o *store.Options) { o.Dir, o.FS, o.SegmentSize = "/store", disk, 256<<10 }})
	}()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	return func() {
		stops <- daemon.StopRequest{Mode: store.Preempt, Why: "a command"}
		<-ended // its disk may have gone
	}
}

func createOn(t *testing.T, dir string, disk *crashfs.FS) {
	must(t, os.MkdirAll(filepath.Join(paths.Dir(dir, "QM"), qmdir.ErrorsDir), 0o700))
	must(t, os.WriteFile(filepath.Join(paths.Dir(dir, "QM"), config.FileName), fmt.Appendf(nil, config.Initial, "QM"), 0o600))
	s, err := store.Start(store.Options{Dir: "/store", FS: disk, SegmentSize: 256 << 10})
	must(t, err)
	must(t, qmgr.Create(qmgr.Options{Name: "QM", Store: s, Clock: clock.Real(), Log: new(zerolog.Nop()), User: "mqm", Group: "mqm"}))
	must(t, s.Close(store.Immediate, nil))
}

func TestAcknowledgedPublicationsSurvivePowerLoss(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const perCut = 40
	dir, random, cuts := t.TempDir(), testnet.Rand(t), testtier.Rounds(12, 300)
	disk, s := crashfs.New(t.TempDir()), &server{t: t, addr: testnet.FreeAddr(t), version: 4}
	createOn(t, dir, disk)
	stop := runOn(t, dir, disk, fmt.Sprintf(setup, portOf(s.addr)))
	s.resume("receiver").subscribe(2, "home/#").disconnect()
	senders := []*sender{{id: "one", qos: 1, stages: map[uint16]byte{}}, {id: "two", qos: 2, stages: map[uint16]byte{}}}
	r := &receiver{held: map[uint16]bool{}, got: map[string]int{}}
	for cut := range cuts {
		s.version = byte(3 + cut%3)
		received := make(chan error, 1)
		if cut%4 < 2 {
			go func() { received <- r.run(s) }()
		} else { // a delivery before the cut would hide a missing sync
			received <- nil
		}
		var after *crashfs.FS
		replies := 1 + random.IntN(perCut)
		_ = senders[cut%2].run(s, (cut/2+1)*perCut, func() { // the cut ends it
			if replies--; replies == 0 {
				var err error
				after, err = disk.Crash(crashfs.Keep(random.IntN(3)), random.Uint64(), t.TempDir())
				must(t, err)
				stop()
			}
		})
		<-received
		disk, stop = after, runOn(t, dir, after, "")
	}
	defer stop()
	for _, p := range senders {
		must(t, p.run(s, cuts/2*perCut, func() {}))
	}
	s.dial("last").publish("home/end", 1, "")
	must(t, r.run(s))
	for i := range cuts / 2 * perCut {
		if once, twice := r.got[fmt.Sprint("home/one ", i)], r.got[fmt.Sprint("home/two ", i)]; once == 0 || twice != 1 {
			t.Errorf("message %d arrived %d times with QoS 1, and %d times with QoS 2", i, once, twice)
		}
	}
}

func TestMosquittoReceivesEachMessageOnceAcrossTenKills(t *testing.T) {
	testtier.Long(t)
	for version, name := range versionNames {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t, "QM", version, testnet.Options{Process: true})
			output, err := os.Create(filepath.Join(t.TempDir(), "received"))
			must(t, err)
			defer output.Close()
			sub := s.relayForMosquitto().mosquitto("mosquitto_sub", "-c", "-i", "s1", "-q", "2", "-t", "home/#")
			sub.Stdout, sub.Stderr = output, os.Stderr
			must(t, sub.Start())
			t.Cleanup(func() { _ = sub.Wait() }) // the end of the test has killed it
			s.awaitSessions(1, 1)
			lines := func() []string {
				text, err := os.ReadFile(output.Name())
				must(t, err)
				return strings.Fields(string(text[:bytes.LastIndexByte(text, '\n')+1]))
			}
			p, random := &sender{id: "p", qos: 2, stages: map[uint16]byte{}}, testnet.Rand(t)
			for kill := range 10 {
				s.WaitFor("DISPLAY CHSTATUS(MQTT) CLIENTID('s1')", "RUNNING")
				replies := 50 + random.IntN(150)
				_ = p.run(s, 100*(kill+1), func() { // the kill ends it
					if replies--; replies == 0 {
						s.Kill()
					}
				})
				equal(t, "running", s.Running(), false)
				s.Start()
			}
			must(t, p.run(s, 1000, func() {}))
			s.dial("last").publish("home/end", 2, "end")
			testnet.Eventually(t, "the last message", func() bool { return slices.Contains(lines(), "end") })
			for i, line := range lines()[:len(lines())-1] {
				equal(t, "message", line, strconv.Itoa(i))
			}
			equal(t, "messages", len(lines()), 1001)
		})
	}
}
