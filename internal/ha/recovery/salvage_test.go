package recovery

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestCopyWithADamagedTableStaysWhole(t *testing.T) {
	east, west, _ := startPair(t)
	tx := &store.Tx{}
	tx.Set(store.TableObjects, []byte("queue"), []byte("victim"))
	must(t, east.store.Commit(t.Context(), tx))
	east.wantCopyAt(west)
	must(t, west.store.Checkpoint(t.Context()))
	file, err := os.OpenFile(filepath.Join(west.cfg.Store.Dir, "state.db"), os.O_RDWR, 0)
	must(t, err)
	defer file.Close()
	state, err := io.ReadAll(file)
	must(t, err)
	for at := range state {
		if bytes.HasPrefix(state[at:], []byte("victim")) {
			_, err = file.WriteAt([]byte("V"), int64(at))
			must(t, err)
		}
	}
	if err := west.lead.Log.Scrub(t.Context()); !store.IsDamage(err) {
		t.Fatalf("the scrub gave %v", err)
	}
	east.await(func(now Status) bool { return strings.Contains(now.Remote.NotReady, "must be re-created") })
	must(t, west.call(t.Context(), west.reviewDamage), RequireWhole(west.store))

	err = west.call(t.Context(), func() error { return west.beginLoad(copyHeader{}, east.state()) })
	if err == nil || west.state().Loading {
		t.Errorf("a load that cannot finish has begun: %v", err)
	}
	_ = west.node.Close() // the store has failed
}

func TestOnlyCopyIsKeptWhileItCannotBeOpened(t *testing.T) {
	testtier.Long(t)
	east, west, disk := startPair(t)
	west.kill()
	west = startSite(t, west.cfg.Store.Dir, "west", nil)
	must(t, west.call(t.Context(), func() error { return west.change(west.stored.Load(west.stored.State)) }))
	west.kill()
	scratch := west.scratch()
	must(t, os.MkdirAll(scratch.Dir, 0o700), writeCopyHeader(scratch, copyHeader{}))
	east.fill(300, true)
	disk.SetRoom(20 << 20)
	west = startSiteOn(t, disk, west.cfg.Store.Dir, "west", east)
	west.await(func(now Status) bool { return now.CopyTooLarge })
	_, err := readCopyHeader(scratch)
	must(t, err)
	disk.SetRoom(1 << 30)
	east.wantCopyAt(west)
}

func TestPutTimesDoNotCountIfTheListIsExact(t *testing.T) {
	east, west, _ := startPair(t)
	tx := &store.Tx{}
	tx.Set(store.TableObjects, []byte("queue"), []byte("definition"))
	must(t, east.store.Commit(t.Context(), tx))
	east.wantCopyAt(west)
	east.kill()
	east = startSite(t, east.cfg.Store.Dir, "east", nil)
	must(t, <-east.live)
	east.work(1, 1, 100)
	east.kill()
	west.await(func(now Status) bool { return now.Status == Disconnected })
	_, err := west.Failover(t.Context())
	must(t, err)
	must(t, <-west.live)
	east = startSite(t, east.cfg.Store.Dir, "east", west)
	east.await(func(now Status) bool { return now.Status == Partitioned })
	diverged, err := east.Diverged(t.Context())
	must(t, err)
	if diverged.CommonBefore != 0 || diverged.Uncompared() {
		t.Errorf("%+v", diverged)
	}
}
