package crashtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// File systems differ in when a write needs space, and in when freed space returns. These tests use real ones.

// imageSize is a little above the least that XFS accepts.
const imageSize = 320 << 20

func requireMounts(t *testing.T) {
	if os.Getenv("QMGRD_REQUIRE_MOUNTS") == "" {
		t.Skip("make test-root runs this test, and so does make crash-space as root")
	}
}

func runTool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// imageOf mounts a new file system of a kind. Its image is in memory.
func imageOf(kind string) mounter {
	return func(t *testing.T, dir string, size int64) bool {
		pool := t.TempDir()
		if !mountSmall(t, pool, size) {
			return false
		}
		image := filepath.Join(pool, "image")
		runTool(t, "truncate", "-s", fmt.Sprint(size), image)
		if kind == "ext4" { // like a large volume, and without space that only root can use
			runTool(t, "mkfs.ext4", "-q", "-b", "4096", "-m", "0", image)
		} else {
			runTool(t, "mkfs."+kind, "-q", image)
		}
		runTool(t, "mount", "-o", "loop", image, dir)
		t.Cleanup(func() { runTool(t, "umount", "-l", dir) })
		return true
	}
}

// fillDisk takes every free block, as another program would.
func (v *volume) fillDisk(t *testing.T) (release func()) {
	f, err := os.CreateTemp(filepath.Dir(v.options.Dir), "other")
	must(t, err)
	defer f.Close()
	for _, size := range []int{1 << 20, 4096, 4096} { // a sync can return some space
		for err = nil; err == nil; {
			_, err = f.Write(noise()[:size])
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
		runTool(t, "sync", "-f", f.Name())
	}
	return func() {
		must(t, os.Remove(f.Name()))
		runTool(t, "sync", "-f", v.options.Dir)
	}
}

// consumeOnAFullDisk ends with a stop.
func (w *countedWork) consumeOnAFullDisk() {
	w.putMany("HIGH", 500, 300)
	w.putMany("A", 200, 3000)
	time.Sleep(3 * time.Second)
	for _, v := range w.volumes {
		v.fillDisk(w.t)
	}
	for range 50 {
		w.do(work{from: "A", gets: 1})
	}
	w.stop()
}

func TestSpaceOnFileSystems(t *testing.T) {
	testtier.Long(t)
	requireMounts(t)
	untilRefused := func(w *countedWork) {
		bytes := w.fillWith("HIGH", 100_000)
		w.t.Logf("%d MB are accepted", bytes/1e6)
		if bytes < 40e6 {
			w.t.Fail()
		}
		for _, v := range w.volumes { // only data on the disk has extents
			runTool(w.t, "sync", "-f", v.options.Dir)
		}
		w.stop()
	}
	cases := []struct {
		name      string
		instances int
		steps     func(*countedWork)
	}{
		{"gets on a full disk", 1, (*countedWork).consumeOnAFullDisk},
		{"until refused", 1, untilRefused},
		{"beside a full NORMAL", 1, func(w *countedWork) {
			w.putMany("HIGH", 30, 1e6)
			w.fillWith("NORMAL", 1e6)
			runTool(w.t, "sync", "-f", w.active.options.Dir)
			w.stop()
		}},
		{"full at the start", 1, func(w *countedWork) {
			w.putMany("HIGH", 60, 1e6)
			w.stop()
			w.active.fillDisk(w.t)
		}},
		{"full at the stop", 1, func(w *countedWork) {
			w.putMany("HIGH", 60, 1e6)
			time.Sleep(2 * time.Second)
			w.active.fillDisk(w.t)
			w.stop()
		}},
		{"replicated until refused", 3, untilRefused},
		{"replicated and full at the stop", 3, func(w *countedWork) {
			w.putMany("HIGH", 1000, 20_000)
			time.Sleep(3 * time.Second)
			for _, v := range w.volumes {
				v.fillDisk(w.t)
			}
			time.Sleep(20 * time.Second)
			w.stop()
		}},
	}
	for _, kind := range []string{"ext4", "xfs", "btrfs"} {
		for _, c := range cases {
			simulated(t, kind+"/"+c.name, func(t *testing.T) {
				w := countWorkOn(newSiteOn(t, imageOf(kind), c.instances, imageSize, store.Options{MemoryLimit: 16 << 20}), 0)
				c.steps(w)
				w.resume()
				w.restart()
				w.empty("HIGH", "A")
			})
		}
	}
}

func TestSpaceOnFileSystemsWithCompressionFlags(t *testing.T) {
	testtier.Long(t)
	requireMounts(t)
	for _, command := range []string{`chattr +c "$0"`, `chattr +m "$0"`, `btrfs property set "$0" compression zstd`} {
		flagged := func(t *testing.T, dir string, size int64) bool {
			if !imageOf("btrfs")(t, dir, size) {
				return false
			}
			runTool(t, "sh", "-c", command, dir)
			return true
		}
		simulated(t, "btrfs/full disk after "+strings.ReplaceAll(command, ` "$0"`, ""), func(t *testing.T) {
			w := countWorkOn(newSiteOn(t, flagged, 1, imageSize, store.Options{}), 0)
			if vfs.CopiesOnWrite(filepath.Join(w.active.options.Dir, "state.db")) {
				t.Error("state.db has copy-on-write")
			}
			w.consumeOnAFullDisk()
			w.resume()
			w.empty("HIGH", "A")
		})
	}
}

// Releases up to 0.6.0 created their files with copy-on-write, and so does cp.
func TestSpaceOnFileSystemsWithCopyOnWriteFiles(t *testing.T) {
	testtier.Long(t)
	requireMounts(t)
	const warning = "copy-on-write cannot be turned off"
	synctest.Test(t, func(t *testing.T) {
		w := countWorkOn(newSiteOn(t, imageOf("btrfs"), 1, imageSize, store.Options{}), 0)
		v, dir := w.active, w.active.options.Dir
		replaceWithPlainCopy := func() {
			runTool(t, "cp", "-r", "--reflink=never", dir, dir+".copy")
			must(t, errors.Join(os.RemoveAll(dir), os.Rename(dir+".copy", dir)))
			if !vfs.CopiesOnWrite(filepath.Join(dir, "state.db")) {
				t.Fatal("the copy has no copy-on-write")
			}
		}
		resumeWithWarnings := func(want int) {
			t.Helper()
			before := strings.Count(w.notes(), warning)
			w.resume()
			if got := strings.Count(w.notes(), warning) - before; got != want {
				t.Fatalf("%d warnings, want %d", got, want)
			}
		}
		for _, failing := range []errfs.Kind{errfs.Write, errfs.Sync, errfs.Rename} {
			w.putMany("B", 20, 30_000)
			w.kill(0)
			replaceWithPlainCopy()
			v.fs.Set(&errfs.Rule{Kind: failing, N: 1, Err: syscall.EIO})
			resumeWithWarnings(1)
		}

		w.putMany("HIGH", 10, 300)
		w.stop()
		replaceWithPlainCopy()
		ballast := dir + ".other"
		runTool(t, "sync", "-f", dir)
		runTool(t, "fallocate", "-l", fmt.Sprint(v.free()-8<<20), ballast)
		resumeWithWarnings(1)
		w.stop()
		must(t, os.Remove(ballast))
		runTool(t, "sync", "-f", dir)

		must(t, os.WriteFile(filepath.Join(dir, "rewrite.new"), []byte("left by a crash"), 0o600))
		resumeWithWarnings(0)
		w.consumeOnAFullDisk()
		resumeWithWarnings(0)
		w.empty("HIGH", "A", "B")
	})
}
