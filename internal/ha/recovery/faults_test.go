package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// startPair returns two sites that are in sync, and the disk of the copy.
func startPair(t *testing.T) (east, west *site, disk *errfs.FS) {
	t.Parallel()
	disk = errfs.New(vfs.OS())
	east = startSite(t, t.TempDir(), "east", nil)
	west = startSiteOn(t, disk, t.TempDir(), "west", east)
	must(t, <-east.live)
	east.wantCopyAt(west)
	east.work(9, 2, 100)
	east.wantCopyAt(west)
	return east, west, disk
}

// fill puts messages of 100 KB on queue 1.
func (s *site) fill(count store.Seq, persistent bool) {
	for i := range count {
		tx := &store.Tx{}
		tx.Put(1, i+1, store.Rec{Head: []byte("head"), Body: make([]byte, 100_000), Persistent: persistent})
		err := s.store.Commit(s.t.Context(), tx)
		must(s.t, err)
	}
}

func (s *site) drain() {
	tx := &store.Tx{}
	tx.DropQueue(1)
	err := s.store.Commit(s.t.Context(), tx)
	must(s.t, err)
}

// loseLog writes until the log no longer has an entry.
func (s *site) loseLog(index uint64) {
	s.await(func(Status) bool {
		s.lead.Log.RetainForRemote(0)
		s.work(8, 20, 50_000)
		must(s.t, s.store.Checkpoint(s.t.Context()))
		prev, _ := s.lead.Log.Bounds()
		return prev > index
	})
}

func (s *site) awaitProblem(text string) {
	s.t.Helper()
	s.await(func(now Status) bool { return strings.Contains(now.Problem, text) })
}

func TestFullCopyRecoversWhenTheLiveQueuesAreDrained(t *testing.T) {
	testtier.Long(t)
	east, west, disk := startPair(t)
	disk.SetRoom(64e6) // the margins of a much smaller disk cannot hold even the copy of an empty store
	east.fill(800, true)
	west.awaitProblem("add space")
	east.drain()
	east.wantCopyAt(west)
}

func TestLoadThatDoesNotFitTakesASmallerCopy(t *testing.T) {
	east, west, disk := startPair(t)
	west.kill()
	east.fill(150, true)
	west = startSite(t, west.cfg.Store.Dir, "west", nil)
	scratch := west.scratch()
	scratch.Dir += ".elsewhere"
	must(t, east.lead.Log.Export(func(at store.Applied, size int64, file io.Reader) error {
		return errors.Join(store.ReceiveCopy(scratch, size, file), west.call(t.Context(), func() error {
			return west.change(west.stored.Load(east.state().At(at.Index)))
		}))
	}))
	west.kill()
	must(t, os.Rename(scratch.Dir, west.scratch().Dir))
	east.drain()
	disk.SetRoom(10e6)
	east.wantCopyAt(startSiteOn(t, disk, west.cfg.Store.Dir, "west", east))
}

func TestSwitchNeedsSpaceForSavedMessages(t *testing.T) {
	east, west, disk := startPair(t)
	disk.SetRoom(8e6)
	east.store.SetClass(1, store.High)
	east.fill(80, false)
	east.await(func(Status) bool { return east.conn.Load().latest.Load().Room < 9e6 })
	for _, s := range []*site{east, west} {
		if err := s.Switch(t.Context(), func(Status) {}); err == nil || !strings.Contains(err.Error(), "NPMCLASS(HIGH)") {
			t.Fatalf("the switch gave %v", err)
		}
	}
	disk.SetRoom(-1)
	east.await(func(Status) bool { return east.Switch(t.Context(), func(Status) {}) == nil })
	east.NoteUnsaved()
	must(t, east.store.Close(store.Immediate, nil), east.Finish(t.Context()))
	west.await(func(now Status) bool { return now.Remote.Unsaved })
}

func TestFailoverIsRefusedOnlyWhileTheOtherGroupServes(t *testing.T) {
	east, west, _ := startPair(t)
	west.await(func(now Status) bool { return now.Remote.Serving })
	if _, err := west.Failover(t.Context()); err == nil {
		t.Fatal("both groups serve")
	}
	east.serving.Store(false)
	west.await(func(now Status) bool { return now.Connected && !now.Remote.Serving })
	_, err := west.Failover(t.Context())
	must(t, err)
	east.await(func(now Status) bool { return now.Local.Role == history.Recovery })
}

// A live group that is resumed from a snapshot of its memory has the stamps of that time, and writes past its copy in the same era.
func TestRebaseKeepsACopyOfAnAbandonedRun(t *testing.T) {
	for want, resumed := range map[string]bool{Normal: false, Partitioned: true} {
		t.Run(want, func(t *testing.T) {
			east, west, _ := startPair(t)
			snapshot := east.state()
			east.work(1, 1, 100)
			east.wantCopyAt(west)
			copied, position := west.contents(), west.state().Position
			west.kill()
			if resumed {
				must(t, east.call(t.Context(), func() error { return east.change(snapshot) }))
			}
			east.loseLog(position.Index)
			east.kill()
			west = startSite(t, west.cfg.Store.Dir, "west", nil)
			startSite(t, east.cfg.Store.Dir, "east", west)
			west.await(func(now Status) bool { return now.Status == want })
			if kept := maps.Equal(west.contents(), copied); kept != resumed {
				t.Errorf("%+v", west.Status())
			}
		})
	}
}

func TestRestoredCopyIsRebased(t *testing.T) {
	east, west, _ := startPair(t)
	west.kill()
	saved := t.TempDir()
	must(t, os.CopyFS(saved, os.DirFS(west.cfg.Store.Dir)))
	west = startSite(t, west.cfg.Store.Dir, "west", east)
	for q := range store.QID(3) {
		east.work(1+q, 1, 100)
		east.wantCopyAt(west)
	}
	west.kill()
	east.await(func(now Status) bool { return !now.Connected })
	west = startSite(t, saved, "west", east)
	east.wantCopyAt(west)
	if west.Status().Rebases == 0 {
		t.Error("entries were added to data whose stamp is unknown")
	}
}

// A switch by editing GroupRole has no check before the stop.
func TestTakeoverWaitsForSpaceToRestoreSavedMessages(t *testing.T) {
	east, west, disk := startPair(t)
	east.fill(80, false)
	must(t, east.store.Close(store.Immediate, func(store.QID) bool { return true }), east.Finish(t.Context()))
	east.kill()
	east = startSite(t, east.cfg.Store.Dir, "east", west)
	east.wantCopyAt(west)
	must(t, west.store.Checkpoint(t.Context()))
	disk.SetRoom(1e6)
	must(t, east.call(t.Context(), func() error { return east.change(east.stored.HandOver(east.moment())) }))
	east.awaitProblem("group west lacks")
	west.awaitProblem("group west lacks")
	disk.SetRoom(1e6 + west.lacking.Load())
	must(t, <-west.live, west.lead.Log.RestoreSaved(t.Context()))
	for s := range store.Seq(80) {
		_, err := west.store.Read(1, s+1)
		must(t, err)
	}
}

func TestDamagedBodyHoldsUpARebaseUntilItIsRemoved(t *testing.T) {
	east, west, _ := startPair(t)
	west.kill()
	tx := &store.Tx{}
	tx.Put(1, 1, store.Rec{Head: []byte("head"), Body: []byte("victim"), Persistent: true})
	err := east.store.Commit(t.Context(), tx)
	must(t, err, east.store.Checkpoint(t.Context()))
	east.kill()
	name := filepath.Join(east.cfg.Store.Dir, "state.db")
	state, err := os.ReadFile(name)
	must(t, err, os.WriteFile(name, bytes.ReplaceAll(state, []byte("victim"), []byte("VICTIM")), 0o600))
	west = startSite(t, t.TempDir(), "west", nil)
	east = startSite(t, east.cfg.Store.Dir, "east", west)
	west.awaitProblem("the new copy is damaged")
	east.drain()
	east.wantCopyAt(west)
}

func TestResumeInsideAStagedBatchAppliesEachChangeOnce(t *testing.T) {
	east, west, _ := startPair(t)
	west.kill()
	east.await(func(now Status) bool { return !now.Connected })
	// replay returns the number of changes after a record, and the first record that has an unfinished batch, with the changes up to it.
	replay := func(r record, last uint64) (changes int, inside record, before int) {
		p, tx := r.Position, &store.Tx{}
		f := follower{store.RemoteBatches{Spiller: east.store}, p.Resume, p.Resume, p.Index}
		for f.last < last {
			e, err := east.lead.Log.Entry(f.last + 1)
			must(t, err, f.add(sentEntry{LogEntry: e}.frame().payload, tx, &r))
			if before == 0 && r.Position.Resume < r.Position.Index {
				inside, before = r, tx.Len()
			}
		}
		return tx.Len(), inside, before
	}
	east.await(func(Status) bool {
		var work sync.WaitGroup
		work.Go(func() { east.work(1, 200, 100) })
		east.work(2, 2, 8<<20)
		work.Wait()
		last := east.lead.Log.Applied().Index
		all, inside, before := replay(*west.record.Load(), last)
		if before == 0 {
			return false
		}
		if after, _, _ := replay(inside, last); before+after != all {
			t.Errorf("%d changes up to %+v and %d after it, want %d in all", before, inside.Position, after, all)
		}
		return true
	})
}

func TestPowerCutsDuringASwitchLeaveOneLiveGroup(t *testing.T) {
	const accepted, handedOver, takenOver = 0, 1, 2
	for _, stage := range []int{accepted, handedOver, takenOver} {
		t.Run(fmt.Sprint(stage), func(t *testing.T) {
			t.Parallel()
			cutPower := func(s *site) *crashfs.FS {
				after, err := s.cfg.Store.FS.(*crashfs.FS).Crash(crashfs.None, 1, t.TempDir())
				must(t, err)
				s.kill()
				return after
			}
			east := startSiteOn(t, crashfs.New(t.TempDir()), "/qm", "east", nil)
			west := startSiteOn(t, crashfs.New(t.TempDir()), "/qm", "west", east)
			must(t, <-east.live)
			east.wantCopyAt(west)
			east.work(1, 5, 100)
			want := east.contents()
			east.await(func(Status) bool { return east.Switch(t.Context(), func(Status) {}) == nil })
			if stage == handedOver {
				west.Close()
			}
			if stage != accepted {
				must(t, east.store.Close(store.Immediate, nil), east.Finish(t.Context()))
			}
			if stage == takenOver {
				must(t, <-west.live)
			}
			eastDisk, westDisk := cutPower(east), cutPower(west)
			live := startSiteOn(t, eastDisk, "/qm", "east", nil)
			if role := live.state().Role; (role == history.Live) != (stage == accepted) {
				t.Fatalf("without its link, east has the role %s", role)
			}
			other := startSiteOn(t, westDisk, "/qm", "west", live)
			if stage != accepted {
				live, other = other, live
			}
			live.await(func(now Status) bool { return now.Local.Serving && now.Remote.Role == history.Recovery })
			live.wantCopyAt(other)
			if !maps.Equal(live.contents(), want) {
				t.Error("the data has changed")
			}
		})
	}
}

// LeaveHalfLoaded makes dir a stopped copy whose load was interrupted.
func LeaveHalfLoaded(t *testing.T, dir string) {
	s := startSite(t, dir, "west", nil)
	must(t, s.call(t.Context(), func() error { return s.change(s.stored.Load(history.New(history.Live, true, s.moment()))) }))
	s.kill()
}

func TestLagGrowsWhileNoStampCanBeCommitted(t *testing.T) {
	east, west, _ := startPair(t)
	blocked, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	go east.call(t.Context(), func() error { close(blocked); <-release; return nil })
	<-blocked
	copied := west.contents()
	east.work(1, 1, 100)
	west.await(func(now Status) bool { return now.Status == Synchronizing })
	if !maps.Equal(west.contents(), copied) {
		t.Error("data was sent without a stamp")
	}
}

func TestDamagedCopyIsNotReadyUntilItHasTakenANewOne(t *testing.T) {
	east, west, _ := startPair(t)
	tx := &store.Tx{}
	tx.Put(1, 1, store.Rec{Head: []byte("head"), Body: []byte("victim"), Persistent: true})
	must(t, east.store.Commit(t.Context(), tx))
	east.wantCopyAt(west)
	must(t, west.store.Checkpoint(t.Context()))
	west.kill()
	name := filepath.Join(west.cfg.Store.Dir, "state.db")
	state, err := os.ReadFile(name)
	must(t, err, os.WriteFile(name, bytes.ReplaceAll(state, []byte("victim"), []byte("VICTIM")), 0o600))
	east.kill()
	west = startSite(t, west.cfg.Store.Dir, "west", nil)
	west.await(func(now Status) bool { return strings.Contains(now.Local.NotReady, "damaged") })
	repairIn := func(d time.Duration) {
		must(t, west.call(t.Context(), func() error { west.repair = repair{time.Now().Add(d), repairWait}; return nil }))
	}
	repairIn(time.Hour)
	east = startSite(t, east.cfg.Store.Dir, "east", west)
	for _, s := range []*site{east, west} {
		s.await(func(now Status) bool { return now.Status == NotReady })
		if err := s.Switch(t.Context(), func(Status) {}); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Fatalf("the switch gave %v", err)
		}
	}
	repairIn(0)
	east.await(func(now Status) bool { return now.Status == Normal && now.Remote.NotReady == "" })
	east.wantCopyAt(west)
}

func TestCopyIsNotNormalOnASilentLink(t *testing.T) {
	east, west, _ := startPair(t)
	west.await(func(now Status) bool { return now.Status == Normal })
	west.await(func(Status) bool { // the next report may arrive in between
		c := west.conn.Load()
		c.noteReport(c.latest.Load(), time.Now().Add(-2*inSyncLag))
		now := west.Status()
		return now.Status == Synchronizing && strings.Contains(now.Problem, "are late")
	})
	east.wantCopyAt(west)
	west.await(func(now Status) bool { return now.Status == Normal })
}
