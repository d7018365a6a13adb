//go:build !race && !invariants

package programs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (r *region) runRelease(program string) {
	for _, h := range r.hosts {
		h.released = program
	}
}

func (r *region) stop() {
	for _, h := range r.hosts {
		h.want(0, "", "qmgrd", "stop", "QM1", "-w")
	}
}

func TestRecoveryGroupDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	for _, release := range testnet.ReleasesSince(testnet.FifthRelease) {
		for _, how := range []string{"stopped", "killed"} {
			t.Run(release+" "+how, func(t *testing.T) {
				t.Parallel()
				upgradeRegions(t, release, how)
			})
		}
	}
}

func TestRollingUpgradeOfRecoveryGroupsCanBeUndone(t *testing.T) {
	testtier.Long(t)
	for _, how := range []string{"recovery site first", "live site first"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			upgradeRegions(t, testnet.PreviousRelease, how)
		})
	}
}

func upgradeRegions(t *testing.T, release, how string) {
	released := testnet.Released(t, release)
	east, west := newRegions(t, 1)
	east.runRelease(released)
	west.runRelease(released)
	east.startBoth()
	subscribers := []string{"A", "B", "C", "D"}
	for _, q := range subscribers {
		east.mqsc(fmt.Sprintf("DEFINE QLOCAL(%s)\nDEFINE SUB(%[1]s) TOPICSTR('news') DEST(%[1]s) PSPROP(NONE)", q))
	}
	queued, published := []string{"first"}, []string{}
	send := func(word string) {
		queued, published = append(queued, word), append(published, word, strings.Repeat(word, 10_000))
		east.put(word)
		east.do(word+"\n"+strings.Repeat(word, 10_000), "qmgrd", "publish", "QM1", "news", "--persistent")
		east.awaitCopy()
	}
	send("old")
	end := (*region).stop
	if how == "killed" {
		end = (*region).kill
	}
	first, second := west, east
	if how == "live site first" {
		first, second = east, west
	}
	rolling := strings.HasSuffix(how, "site first")
	if !rolling {
		end(second)
	}
	end(first)
	first.runRelease("")
	first.start()
	if rolling {
		send("mixed")
		send("still")
		end(first)
		first.runRelease(released) // the upgrade can still be undone
		first.start()
		send("back")
		end(first)
		first.runRelease("")
		first.start()
		end(second)
	}
	second.runRelease("")
	second.start()
	for round := 0; !east.hasPatchedHeaders() || !west.hasPatchedHeaders(); round++ {
		if round == 10 {
			t.Fatal("the newest format is not used")
		}
		send("new")
		send("newer")
		for _, r := range []*region{west, east} { // a stop makes a checkpoint
			r.stop()
			r.start()
		}
	}
	send("last")
	east.recover("switch")
	west.wantQueue("Q", strings.Join(queued, " "))
	for _, q := range subscribers {
		west.wantQueue(q, strings.Join(published, " "))
	}
}

func (r *region) hasPatchedHeaders() bool {
	format, _ := os.ReadFile(r.hosts[0].path("meta/format"))
	return string(format) == "qmgrd-store 8\n"
}

func TestRollingUpgradeOfRecoveryGroupsUnderTraffic(t *testing.T) {
	testtier.Long(t)
	for _, first := range []string{"recovery", "live"} {
		t.Run(first+" site first", func(t *testing.T) {
			t.Parallel()
			upgradeUnderTraffic(t, testnet.Released(t, testnet.PreviousRelease), first == "live")
		})
	}
}

func upgradeUnderTraffic(t *testing.T, released string, liveFirst bool) {
	east, west := newRegions(t, 1)
	east.runRelease(released)
	west.runRelease(released)
	east.startBoth()
	partner := east.withPartner()
	stopTraffic := produce(t, partner.Connect(), "TO.QM1")
	defer stopTraffic()
	queued := []string{"first"}
	// progress waits until messages have come back through the live group, and leaves one more on its queue.
	progress := func(live *region) {
		depth := partner.Depth("Q")
		testnet.Eventually(t, "traffic through "+live.name, func() bool { return partner.Depth("Q") > depth+5 })
		queued = append(queued, fmt.Sprint(live.name, len(queued)))
		live.put(queued[len(queued)-1])
		live.awaitState(history.Live, recovery.Normal)
	}
	upgrade := func(r *region) {
		r.hosts[0].want(0, "", "endmqm", "-i", "QM1")
		r.runRelease("")
		r.start()
	}
	first, second := west, east
	if liveFirst {
		first, second = east, west
	}
	progress(east)
	upgrade(first)
	progress(east)
	east.recover("switch")
	progress(west)
	west.recover("switch")
	progress(east)
	upgrade(second)
	progress(east)
	east.recover("switch")
	progress(west)
	sent := stopTraffic()
	partner.WaitDepth("Q", len(sent))
	if got := partner.Drain("Q"); !slices.Equal(got, sent) {
		t.Errorf("%d messages were sent, and these came back: %q", len(sent), got)
	}
	west.wantQueue("Q", strings.Join(queued, " "))
	t.Logf("%d messages came back once and in order", len(sent))
}

// produce puts numbered persistent messages until stop is called, which returns them.
func produce(t *testing.T, c *mq.Conn, queue string) (stop func() []string) {
	var sent []string
	var producer sync.WaitGroup
	var stopped atomic.Bool
	producer.Go(func() {
		for ; !stopped.Load(); time.Sleep(30 * time.Millisecond) {
			m := mq.NewText(fmt.Sprint(len(sent)))
			m.Persistence = mq.Persistent
			if err := c.Put1(t.Context(), queue, m, mq.PutOptions{}); err != nil {
				t.Error(err)
				return
			}
			sent = append(sent, string(m.Body))
		}
	})
	return func() []string {
		stopped.Store(true)
		producer.Wait()
		return sent
	}
}
