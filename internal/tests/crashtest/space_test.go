package crashtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

func simulated(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// leaveFree lets another program take the rest of the disk.
func (v *volume) leaveFree(bytes int64) {
	v.fs.SetRoom(bytes)
	v.fs.SetInside(true)
}

func TestSpaceOfFanOut(t *testing.T) {
	testtier.Long(t)
	for _, c := range []struct{ instances, diskMiB, subscribers, publications, size int }{
		{1, 10240, 200, 100, 1e6}, {1, 10240, 500, 58, 1e6}, {1, 1024, 100, 100, 500e3}, {3, 1024, 100, 100, 500e3},
		{1, 10240, 200, testtier.Rounds(100, 10_000), 10e3}, {1, 64, 100, 60, 500e3},
	} {
		simulated(t, fmt.Sprint(c), func(t *testing.T) {
			const segment = 4 << 20
			w := newCountedWork(t, c.instances, int64(c.diskMiB)<<20, c.subscribers, store.Options{SegmentSize: segment})
			limit := w.used() + 2*segment + int64(c.publications*(c.size*3/2+150*c.subscribers))
			w.putMany(topic, c.publications, c.size)
			time.Sleep(31 * time.Second)
			used, archive := w.used(), w.verifyBackup()
			if t.Logf("%d bytes on disk, %d in the backup", used, archive); max(used, archive) > limit {
				t.Errorf("more than %d bytes", limit)
			}
			w.restart()
			for _, q := range w.subscribers[1:] {
				w.mqsc("CLEAR QLOCAL(%s)", q)
			}
			time.Sleep(70 * time.Second)
			w.empty(w.subscribers[0])
			time.Sleep(70 * time.Second)
			if used := w.used(); used > 40<<20 {
				t.Errorf("%d bytes stay in use", used)
			}
		})
	}
}

func TestSpaceOfAStreamingQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 32<<20, 0, store.Options{})
		w.mqsc("ALTER QLOCAL(A) STREAMQ(B) STRMQOS(MUSTDUP)")
		w.putMany("A", 2000, 10_000)
		w.queued["B"] = w.queued["A"]
		w.restart()
		w.empty("A", "B")
	})
}

func TestSpaceThatHoldsMessages(t *testing.T) {
	testtier.Long(t)
	disk := int64(testtier.Rounds(128, 1024)) << 20
	for _, size := range []int{10_000, 100_000, 1_000_000} {
		simulated(t, fmt.Sprint(size), func(t *testing.T) {
			share := 100 * newCountedWork(t, 1, disk, 0, store.Options{}).fillWith("A", size) / disk
			if t.Logf("%d%% of the disk", share); share < 75 {
				t.Fail()
			}
		})
	}
}

func TestSpaceForHighMessages(t *testing.T) {
	testtier.Long(t)
	for name, steps := range map[string]func(*countedWork){
		"needed once":          func(w *countedWork) { w.putMany("HIGH", 190, 1e6); w.fillWith("HIGH", 1e6); w.stop() },
		"beside a full NORMAL": func(w *countedWork) { w.putMany("HIGH", 30, 1e6); w.fillWith("NORMAL", 1e6); w.stop() },
		"full at the start":    func(w *countedWork) { w.putMany("HIGH", 120, 1e6); w.stop(); w.active.leaveFree(0) },
		"full at the stop": func(w *countedWork) {
			w.putMany("HIGH", 120, 1e6)
			time.Sleep(2 * time.Second)
			w.active.leaveFree(0)
			w.stop()
		},
		"short, full at the stop": func(w *countedWork) {
			w.putMany("HIGH", 20_000, 4000)
			time.Sleep(2 * time.Second)
			w.active.leaveFree(0)
			w.fillWith("HIGH", 4000)
			w.stop()
		},
		"refused start": func(w *countedWork) {
			w.putMany("HIGH", 3, 100)
			w.stop()
			log := filepath.Join(w.active.options.Dir, "log")
			must(w.t, os.Rename(log, log+".moved"))
			if _, err := store.Start(w.active.options); err == nil {
				w.t.Fatal("it has started without its log")
			}
			must(w.t, os.Rename(log+".moved", log))
		},
	} {
		simulated(t, name, func(t *testing.T) {
			w := newCountedWork(t, 1, 256<<20, 0, store.Options{})
			steps(w)
			w.resume()
			w.restart()
			w.empty("HIGH")
		})
	}
}

func TestSpaceForHighMessagesOfAReplicatedQueueManager(t *testing.T) {
	testtier.Long(t)
	for filled := range 3 {
		simulated(t, fmt.Sprint(filled, " replicas are filled too"), func(t *testing.T) {
			w := newCountedWork(t, 3, 128<<20, 0, store.Options{})
			w.putMany("HIGH", 1000, 20_000)
			time.Sleep(3 * time.Second)
			for i := range 1 + filled {
				w.volumes[(slices.Index(w.volumes, w.active)+i)%3].leaveFree(0)
			}
			time.Sleep(20 * time.Second)
			w.restart()
			w.empty("HIGH")
		})
	}
}

func TestSpaceWarningForAnAlterToHigh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 32<<20, 0, store.Options{})
		w.putMany("NORMAL", 40, 1e6)
		w.mqsc("ALTER QLOCAL(NORMAL) NPMCLASS(HIGH)")
		if n := strings.Count(w.notes(), "AMQ7496W"); n != 1 {
			t.Errorf("%d warnings", n)
		}
		w.mqsc("ALTER QLOCAL(NORMAL) PUT(DISABLED)")
		if _, reported := errors.AsType[*store.KeepError](w.m.Stop(bg, store.Immediate)); !reported {
			t.Error("the stop does not report the loss")
		}
		w.world = nil
	})
}

func TestSpaceForConsumersAndCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 48<<20, 0, store.Options{})
		md, pmo, od := mqi.DefaultMD(), mqi.DefaultPMO(), mqi.DefaultOD()
		md.Persistence, md.Report, md.ReplyToQ, od.ObjectName = mqi.MQPER_PERSISTENT, mqi.MQRO_COD, "REPLY", "B"
		must(t, w.c.Put1(bg, &od, &md, &pmo, []byte("x")))
		w.queued["B"], w.queued["REPLY"] = [][]byte{[]byte("x")}, [][]byte{nil}
		w.fillWith("A", 60_000)
		for _, u := range []work{{from: "B", gets: 1}, {from: "A", gets: 1, to: "REPLY", sizes: []int{16}}, {from: "A", gets: 1, xa: true}} {
			w.fillWith("A", 10)
			w.mqsc("ALTER QLOCAL(A) GET(ENABLED)")
			w.do(u)
		}
		w.verifyDepths()
		log := w.notes()
		if warning := strings.Index(log, "disk space is low"); warning < 0 || !strings.Contains(log[warning:], "Largest queues: A (") {
			t.Error("no warning precedes the refusal")
		}
	})
}

func TestSpaceOfABackup(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 100<<20, 0, store.Options{SegmentSize: 1 << 20})
		for range 190 {
			w.putMany("A", 2, 50_000)
			w.putMany("B", 3, 50_000)
		}
		w.empty("B")
		live := 380*50_000 + w.fillWith("REPLY", 50_000)
		if size := w.verifyBackup(); size > live*11/10 {
			t.Errorf("%d bytes for %d of messages", size, live)
		}
	})
}

func TestSpaceGoesToTrafficBeforeASlowBackup(t *testing.T) {
	testtier.Long(t)
	for _, instances := range []int{1, 3} {
		simulated(t, fmt.Sprint(instances), func(t *testing.T) {
			w := newCountedWork(t, instances, 64<<20, 0, store.Options{SegmentSize: 1 << 20})
			slow, err := w.st.(store.Snapshotter).Snapshot(bg)
			must(t, err)
			for _, want := range []error{nil, store.ErrCopyCancelled} {
				for range 400 {
					if !w.try(work{from: "A", gets: len(w.queued["A"])}) || !w.try(work{to: "A", sizes: []int{100_000}}) {
						t.Fatal("work is refused")
					}
				}
				if _, err := slow.Check(); !errors.Is(err, want) {
					t.Fatalf("the backup: %v instead of %v", err, want)
				}
			}
		})
	}
}

func TestSpaceReturnsOnADiskThatOthersHaveFilled(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 900<<20, 0, store.Options{})
		w.putMany("A", 20, 4e6)
		w.restart()
		w.active.leaveFree(0)
		w.mqsc("CLEAR QLOCAL(A)")
		w.putMany("A", 1, 2e6)
	})
}

// No promise covers HIGH messages while they pass between instances. The log and the reserve must not grow into their space.
func TestSpaceOfHighMessagesIsKeptDuringARestart(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 3, 64<<20, 0, store.Options{})
		w.putMany("A", 60, 100_000)
		w.fillWith("HIGH", 200_000)
		w.fillWith("A", 20_000)
		for range 3 {
			w.restart()
			w.do(work{from: "A", gets: 1, to: "REPLY", sizes: []int{20_000}})
			w.fillWith("A", 20_000)
		}
	})
}
