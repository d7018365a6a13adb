package recovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/version"
)

const heartbeatInterval = 50 * time.Millisecond

// site is a group of one without a queue manager.
type site struct {
	*Link
	t       *testing.T
	store   store.Store
	stopped chan struct{}
	live    chan error
	host    string // by which the other site calls it, if not by address
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// startSite calls peer, unless that is nil.
func startSite(t *testing.T, dir, name string, peer *site) *site {
	return startSiteOn(t, vfs.OS(), dir, name, peer)
}

func startSiteOn(t *testing.T, fsys vfs.FS, dir, name string, peer *site) *site {
	return startSiteWith(t, store.Options{Dir: dir, FS: fsys, SegmentSize: 256 << 10, RemoteLogLimit: 1 << 30}, name, peer)
}

func startSiteWith(t *testing.T, o store.Options, name string, peer *site, edits ...func(*Config)) *site {
	o.Clock, o.MemoryLimit = clock.Real(), 2<<20
	s := &site{t: t, stopped: make(chan struct{}), live: make(chan error, 1)}
	c := Config{QueueManager: "QM1", Name: name, Peer: "east", Enabled: true, Listen: net.JoinHostPort("127.0.0.1", "0"),
		Store: o,
		Log:   new(zerolog.Nop()), OnWaiting: func() {}, StopServing: func() { close(s.stopped) }}
	role := history.Recovery
	if name == "east" {
		c.Peer, role = "west", history.Live
	}
	c.ReadRole = func() (history.Role, error) { return role, nil }
	if peer != nil {
		ip, port, _ := net.SplitHostPort(peer.listener.Addr().String())
		c.Addresses = []string{net.JoinHostPort(cmp.Or(peer.host, ip), port)}
	}
	for _, edit := range edits {
		edit(&c)
	}
	node, err := replica.Start(replica.Config{Name: name, Instances: []replica.Instance{{Name: name}}, Store: c.Store,
		HeartbeatInterval: heartbeatInterval,
		Link:              &replica.Link{Role: string(role), Enabled: true, Required: true}})
	must(t, err)
	lead, err := node.AwaitLeader(t.Context())
	must(t, err)
	s.store = lead.Store
	s.Link, err = New(c, node)
	must(t, err)
	t.Cleanup(s.kill)
	go func() {
		err := s.AwaitLive(context.Background(), lead, false)
		s.Admitted()
		s.live <- err
	}()
	s.await(func(now Status) bool { return now.Status != Unknown })
	return s
}

func (s *site) kill() {
	err := s.node.Close()
	if _, mayLosePower := s.cfg.Store.FS.(*crashfs.FS); !mayLosePower {
		must(s.t, err)
	}
	s.Close()
}

func (s *site) await(met func(Status) bool) {
	s.t.Helper()
	for limit := time.Now().Add(time.Minute); !met(s.Status()); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(limit) {
			s.t.Fatalf("%+v", s.Status())
		}
	}
}

func (s *site) contents() map[string]string {
	all := map[string]string{}
	must(s.t, s.store.Live(func(m store.Live) error {
		rec, err := s.store.Read(m.Q, m.S)
		all[fmt.Sprint(m.Q, m.S)] = string(rec.Head) + string(rec.Body)
		return err
	}), s.store.Range(store.TableMeta, nil, nil, func(key, value []byte) error { all[string(key)] = string(value); return nil }))
	return all
}

func (s *site) wantCopyAt(other *site) {
	s.t.Helper()
	s.await(func(now Status) bool { return now.Status == Normal && now.Backlog == 0 })
	if want, got := s.contents(), other.contents(); !maps.Equal(got, want) {
		s.t.Fatalf("the copy differs, with %d records of %d", len(got), len(want))
	}
}

// work replaces the message on a queue again and again. It reuses the numbers.
func (s *site) work(q store.QID, rounds, size int) {
	for i := range rounds {
		tx := &store.Tx{}
		tx.Remove(q, store.Seq(1+i%2), true)
		tx.Put(q, store.Seq(2-i%2), store.Rec{Head: fmt.Append(nil, i), Body: bytes.Repeat([]byte{byte(i)}, size), Persistent: true})
		tx.Set(store.TableMeta, fmt.Append(nil, "round", q, i), []byte("done"))
		if err := s.store.Commit(context.Background(), tx); err != nil {
			s.t.Error(err)
		}
	}
}

func TestStreamResumesAmongStagedBatchesAndReverses(t *testing.T) {
	east := startSite(t, t.TempDir(), "east", nil)
	west := startSite(t, t.TempDir(), "west", east)
	must(t, <-east.live)
	east.wantCopyAt(west)
	var work sync.WaitGroup
	work.Go(func() { east.work(1, 200, 100) })
	work.Go(func() { east.work(2, 10, 1<<20) })
	for range 10 {
		time.Sleep(15 * time.Millisecond)
		west.chosen.Load().close(errReplaced)
	}
	work.Wait()
	east.wantCopyAt(west)
	want := east.contents()
	west.await(func(Status) bool { return west.Switch(t.Context(), func(Status) {}) == nil })
	<-east.stopped
	must(t, east.store.Close(store.Immediate, nil), east.Finish(t.Context()))
	east.kill()
	east = startSite(t, east.cfg.Store.Dir, "east", west)
	if must(t, <-west.live); !maps.Equal(west.contents(), want) {
		t.Fatal("the switch has changed the data")
	}
	west.work(1, 10, 200)
	if west.wantCopyAt(east); east.Status().Rebases != 0 {
		t.Error("the stream has not simply reversed")
	}
}

func TestInterruptedLoadIsFinishedOnlyWithItsCopy(t *testing.T) {
	east := startSite(t, t.TempDir(), "east", nil)
	dir := t.TempDir()
	west := startSite(t, dir, "west", east)
	must(t, <-east.live)
	east.work(1, 2, 100)
	east.wantCopyAt(west)
	west.kill()
	tx, body := &store.Tx{}, make([]byte, 100_000)
	tx.DropQueue(1)
	for q := range store.QID(300) {
		tx.Put(2+q, 1, store.Rec{Head: []byte("head"), Body: body, Persistent: true})
	}
	err := east.store.Commit(t.Context(), tx)
	must(t, err)

	west = startSite(t, dir, "west", nil)
	scratch := west.scratch()
	scratch.Dir += ".elsewhere"
	must(t, east.lead.Log.Export(func(at store.Applied, size int64, file io.Reader) error {
		return errors.Join(store.ReceiveCopy(scratch, size, file), west.call(t.Context(), func() error {
			return west.change(west.stored.Load(east.state().At(at.Index)))
		}))
	}))
	_, forced := west.Failover(t.Context())
	if _, backup := west.Snapshot(t.Context()); forced == nil || backup == nil || RequireWhole(west.store) == nil {
		t.Fatal("half a copy can be used")
	}
	west.kill()
	must(t, os.Rename(scratch.Dir, west.scratch().Dir))
	west = startSite(t, dir, "west", nil)
	west.await(func(now Status) bool { return now.Status == Disconnected })
	if !maps.Equal(west.contents(), east.contents()) {
		t.Error("the copy differs")
	}
	if written := west.store.Stats().BytesWritten; written > 1<<20 {
		t.Errorf("a shared body was loaded as %d bytes", written)
	}
}

func TestInterruptedReplacementOfTheOnlyCopyIsFinishedWithoutTheLiveGroup(t *testing.T) {
	for _, suffix := range []string{nextScratchSuffix, ""} { // before and after the last rename
		east := startSite(t, t.TempDir(), "east", nil)
		dir := t.TempDir()
		west := startSite(t, dir, "west", east)
		must(t, <-east.live)
		east.work(1, 2, 100)
		east.wantCopyAt(west)
		west.kill()

		west = startSite(t, dir, "west", nil)
		scratch := west.scratch()
		scratch.Dir += ".elsewhere"
		must(t, west.call(t.Context(), func() error { return west.change(west.stored.Load(west.stored.State)) }))
		tx := &store.Tx{}
		tx.Put(2, 1, store.Rec{Head: []byte("head"), Body: []byte("newer"), Persistent: true})
		must(t, east.store.Commit(t.Context(), tx))
		must(t, east.lead.Log.Export(func(_ store.Applied, size int64, file io.Reader) error { return store.ReceiveCopy(scratch, size, file) }))
		const stamp = 12345
		must(t, writeCopyHeader(scratch, copyHeader{stamp: stamp}))
		west.kill()
		must(t, os.RemoveAll(west.scratch().Dir), os.Rename(scratch.Dir, west.scratch().Dir+suffix))

		west = startSite(t, dir, "west", nil)
		west.await(func(now Status) bool { return now.Status == Disconnected })
		if must(t, RequireWhole(west.store)); !maps.Equal(west.contents(), east.contents()) {
			t.Error("the copy differs")
		}
		if got := west.state().Position.Stamp; got != stamp {
			t.Errorf("the copy has the stamp %d, want its own, %d", got, stamp)
		}
	}
}

// A live group whose memory is restored writes other entries with the same era and indexes.
func TestCopyRemembersThatItsLastEntryDiffers(t *testing.T) {
	east := startSite(t, t.TempDir(), "east", nil)
	west := startSite(t, t.TempDir(), "west", east)
	must(t, <-east.live)
	east.wantCopyAt(west)
	east.work(1, 2, 100)
	east.wantCopyAt(west)
	must(t, west.call(t.Context(), func() error {
		other := west.stored.State
		other.Position.Sum++
		return west.change(other)
	}))
	west.await(func(now Status) bool {
		return now.Status == Partitioned && !east.state().Contains(west.state().Position)
	})
}

// repairClock counts an instance's pauses between attempts at a repair. Each lasts for the heartbeat timeout.
type repairClock struct {
	clock.Clock
	pauses atomic.Int64
}

func (c *repairClock) After(d time.Duration) <-chan time.Time {
	if d == 2*heartbeatInterval {
		c.pauses.Add(1)
	}
	return c.Clock.After(d)
}

func TestGroupOfOneKeepsItsDamagedStore(t *testing.T) {
	dir := t.TempDir()
	s := startSite(t, dir, "west", nil)
	tx := &store.Tx{}
	tx.Put(1, 1, store.Rec{Head: []byte("head"), Body: []byte("victim"), Persistent: true})
	tx.Put(1, 2, store.Rec{Head: []byte("head"), Body: []byte("intact"), Persistent: true})
	err := s.store.Commit(t.Context(), tx)
	must(t, err, s.store.Checkpoint(t.Context()))
	s.kill()
	name := filepath.Join(dir, "state.db")
	state, err := os.ReadFile(name)
	must(t, err, os.WriteFile(name, bytes.ReplaceAll(state, []byte("victim"), []byte("VICTIM")), 0o600))
	clk := &repairClock{Clock: clock.Real()}
	s = startSiteWith(t, s.cfg.Store, "west", nil, func(c *Config) { c.Store.Clock = clk })
	if _, err := s.store.Read(1, 1); !errors.Is(err, store.ErrCorrupt) {
		t.Fatal(err)
	}
	const attempts = 3
	before := clk.pauses.Load()
	s.await(func(Status) bool { return clk.pauses.Load() > before+attempts }) // the first pause can follow an earlier attempt
	_, err = s.store.Read(1, 2)
	must(t, err)
	s.kill()
	must(t, os.Truncate(name, 100))
	_, err = replica.Start(replica.Config{Name: "west", Instances: []replica.Instance{{Name: "west"}}, Store: s.cfg.Store, Link: &replica.Link{}})
	if _, gone := os.Stat(name); err == nil || gone != nil {
		t.Fatalf("the start gave %v, and the store %v", err, gone)
	}
}

func TestLagIsTheAgeOfTheOldestUnconfirmedCommit(t *testing.T) {
	var p progress
	p.restart(10, 10, time.UnixMilli(1000))
	p.note(12, time.UnixMilli(5000))
	p.note(15, time.UnixMilli(7000))
	for _, c := range [][2]int64{{10, 4000}, {11, 4000}, {12, 2000}, {15, 0}} {
		p.confirm(uint64(c[0]), 0)
		if _, lag := p.lag(time.UnixMilli(9000)); lag != c[1] {
			t.Errorf("after entry %d the lag is %d, want %d", c[0], lag, c[1])
		}
	}
}

func TestOldSiteIsRefusedButStillPreventsStandalone(t *testing.T) {
	east := startSiteWith(t, store.Options{Dir: t.TempDir(), FS: vfs.OS()}, "east", nil, func(c *Config) { c.Version = "0.9.0" })
	west := startSite(t, t.TempDir(), "west", east)
	west.awaitProblem(version.UpgradeStep)
	err := RequireIdleSource(t.Context(), west.cfg, store.OpenMem(), func(doubt error) { t.Errorf("only a warning: %v", doubt) })
	if !errors.Is(err, replica.ErrGroupRuns) {
		t.Errorf("got %v", err)
	}
}
