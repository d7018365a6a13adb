package recovery

import (
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestPowerCutsWhileTheRoleIsGivenBackLeaveOneLiveGroup(t *testing.T) {
	const failed, recorded, admitted = 0, 1, 2
	for _, stage := range []int{failed, recorded, admitted} {
		t.Run(fmt.Sprint(stage), func(t *testing.T) {
			t.Parallel()
			restart := func(s, peer *site) *site {
				after, err := s.cfg.Store.FS.(*crashfs.FS).Crash(crashfs.None, 1, t.TempDir())
				must(t, err)
				s.kill()
				return startSiteOn(t, after, "/qm", s.cfg.Name, peer)
			}
			stop := func(s *site) { must(t, s.store.Close(store.Immediate, nil), s.Finish(t.Context())) }
			giveBack := func(s *site) bool { return s.GiveBack(t.Context(), errors.New("no script")) }
			east := startSiteOn(t, crashfs.New(t.TempDir()), "/qm", "east", nil)
			west := startSiteOn(t, crashfs.New(t.TempDir()), "/qm", "west", east)
			must(t, <-east.live)
			east.work(1, 5, 100)
			east.await(func(Status) bool { return east.Switch(t.Context(), func(Status) {}) == nil })
			stop(east)
			must(t, <-west.live)
			west.work(2, 2, 100) // as a start-up script does
			want := west.contents()
			east = restart(east, nil)
			if stage == admitted {
				must(t, west.EndTrial(t.Context()))
			} else if !giveBack(west) {
				t.Fatal("west keeps the role")
			}
			if stage == recorded {
				stop(west)
			}
			if role := east.state().Role; role == history.Live {
				t.Fatal("east is live without the record")
			}
			west = restart(west, east)
			if stage != recorded {
				must(t, <-west.live)
				if accepted := giveBack(west); accepted != (stage == failed) {
					t.Fatalf("after the restart, GiveBack is %v", accepted)
				}
			}
			if stage == admitted {
				west.wantCopyAt(east)
				return
			}
			if stage == failed {
				stop(west)
				west = restart(west, east)
			}
			must(t, <-east.live)
			if east.wantCopyAt(west); !maps.Equal(east.contents(), want) {
				t.Error("the data has changed")
			}
			if now := east.Status(); now.Remote.Role != history.Recovery || now.Remote.GaveBack != "no script" || giveBack(east) {
				t.Errorf("%+v", now)
			}
		})
	}
}
