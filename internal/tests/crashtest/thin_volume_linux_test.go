package crashtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// thinVolume is a real file system in a sparse image. While the pool that holds the image is full, its syncs fail.
type thinVolume struct {
	t                  *testing.T
	pool, image, mount string
}

func newThinVolume(t *testing.T, mkfs ...string) *thinVolume {
	v := &thinVolume{t: t, pool: t.TempDir(), mount: t.TempDir()}
	if !mountSmall(t, v.pool, 512<<20) {
		t.Fatal("a tmpfs cannot be mounted")
	}
	v.image = filepath.Join(v.pool, "image")
	v.run("truncate", "-s", "6G", v.image)
	v.run(append(mkfs, v.image)...)
	v.allocateJournal(mkfs[0])
	v.run("mount", "-o", "loop", v.image, v.mount)
	t.Cleanup(func() { v.run("umount", "-l", v.mount) })
	return v
}

// allocateJournal keeps the file system itself working while the pool is full. Both put the journal in the middle of the volume.
func (v *thinVolume) allocateJournal(mkfs string) {
	var block int64
	var err error
	if mkfs == "mkfs.xfs" {
		_, err = fmt.Sscanf(v.run("xfs_db", "-r", "-c", "sb", "-c", "addr logstart", "-c", "daddr", v.image), "current daddr is %d", &block)
		block /= 8
	} else {
		_, err = fmt.Sscan(v.run("debugfs", "-R", "bmap <8> 0", v.image), &block)
	}
	must(v.t, err)
	v.run("fallocate", "-o", fmt.Sprint(block*4096), "-l", "64M", v.image)
}

func (v *thinVolume) run(args ...string) string {
	v.t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = v.t.Output()
	out, err := cmd.Output()
	if err != nil {
		v.t.Fatalf("%v: %v", args, err)
	}
	return string(out)
}

// remount empties the page cache.
func (v *thinVolume) remount() {
	v.run("umount", v.mount)
	v.run("mount", "-o", "loop", v.image, v.mount)
}

func (v *thinVolume) fillPool() (release func()) {
	free, err := vfs.OS().Free(v.pool)
	must(v.t, err)
	name := filepath.Join(v.pool, "others")
	v.run("fallocate", "-l", fmt.Sprint(free), name)
	return func() { must(v.t, os.Remove(name)) }
}

func TestRestartAfterAFailedSync(t *testing.T) {
	if os.Getenv("QMGRD_REQUIRE_MOUNTS") == "" {
		t.Skip("make test-root runs this test")
	}
	for _, mkfs := range [][]string{{"mkfs.ext4", "-q", "-b", "4096", "-J", "size=64"}, {"mkfs.xfs", "-q", "-l", "size=64m"}} {
		t.Run(mkfs[0]+"/checkpoint", func(t *testing.T) { restartAfterFailedSync(t, newThinVolume(t, mkfs...), 0, store.Immediate) })
		t.Run(mkfs[0]+"/kill", func(t *testing.T) { restartAfterFailedSync(t, newThinVolume(t, mkfs...), 100, store.Preempt) })
	}
}

// restartAfterFailedSync moves a backlog in a unit of work whose sync fails. After a restart it puts more messages, and stops.
func restartAfterFailedSync(t *testing.T, v *thinVolume, more int, stop store.StopMode) {
	start := func() *world {
		w, err := openWorldWith(vfs.OS(), filepath.Join(v.mount, "QM1"), 64<<20)
		must(t, err)
		return w
	}
	get := func(w *world, q string) string {
		h, err := w.handle(q)
		must(t, err)
		text, err := w.get(h, mqi.MQGMO_SYNCPOINT)
		must(t, err)
		return text
	}
	w := start()
	for _, q := range []string{"Q", "R"} {
		_, err := w.command("DEFINE QLOCAL(" + q + ")")
		must(t, err)
	}
	missing := map[string]bool{}
	put := func(q string, count, size int) {
		for range count {
			id := fmt.Sprint("m", len(missing))
			text := id + "|" + filler(id, size)
			must(t, w.put(q, text, mqi.MQPMO_NO_SYNCPOINT, true))
			missing[text] = true
		}
	}
	put("Q", 20, 1_000_000)
	w.end(store.Immediate)
	v.remount()

	w = start()
	for range 20 {
		must(t, w.put("R", get(w, "Q"), mqi.MQPMO_SYNCPOINT, true))
	}
	release := v.fillPool()
	if err := w.c.Commit(bg); !w.failed() {
		t.Fatalf("the sync did not fail: %v", err)
	}
	release()
	w.end(store.Preempt)

	w = start()
	put("R", more, 1000)
	w.end(stop)
	v.remount()

	w = start()
	defer w.end(store.Preempt)
	for _, q := range []string{"Q", "R"} {
		for text := get(w, q); text != ""; text = get(w, q) {
			if !missing[text] {
				t.Errorf("%s is repeated or altered", short(text))
			}
			delete(missing, text)
		}
	}
	if len(missing) > 0 {
		t.Errorf("%d messages are lost", len(missing))
	}
}
