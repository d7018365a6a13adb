package replica

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// damage returns the new contents of a file; nil deletes it.
type damage struct {
	name  string
	apply func(contents []byte, rnd *rand.Rand) []byte
}

var damages = []damage{
	{"flip a bit in", func(b []byte, rnd *rand.Rand) []byte {
		for range 1000 { // most zeros are unused space
			if at := rnd.IntN(len(b) + 1); at < len(b) && b[at] != 0 {
				b[at] ^= 1 << rnd.IntN(8)
				break
			}
		}
		return b
	}},
	{"truncate", func(b []byte, rnd *rand.Rand) []byte { return b[:rnd.IntN(len(bytes.TrimRight(b, "\x00"))+1)] }},
	{"delete", func([]byte, *rand.Rand) []byte { return nil }},
}

// files lists the files of the store and the identity.
func (in *instance) files() (files []string) {
	for _, sub := range []string{"", "meta", "log"} {
		dir := filepath.Join(in.config.Store.Dir, sub)
		names, _ := in.disk.List(dir) // an instance that has no store has no subdirectories
		for _, name := range names {
			if info, err := in.disk.Stat(filepath.Join(dir, name)); err == nil && !info.IsDir() {
				files = append(files, filepath.Join(dir, name))
			}
		}
	}
	return files
}

func (in *instance) damage(name string, d damage, rnd *rand.Rand) {
	t := in.g.t
	in.g.note("%s %s of %s", d.name, name, in.name)
	change := func(f interface {
		io.ReaderAt
		io.WriterAt
		io.Closer
		Truncate(int64) error
	}) error {
		contents, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
		must(t, err)
		if contents = d.apply(contents, rnd); contents == nil {
			return errors.Join(f.Close(), in.disk.Remove(name))
		}
		_, err = f.WriteAt(contents, 0)
		return errors.Join(err, f.Truncate(int64(len(contents))), f.Close())
	}
	if f, err := in.disk.OpenFile(name, os.O_RDWR, 0); err == nil {
		must(t, change(f))
		return
	}
	f, err := in.disk.OpenNative(name, os.O_RDWR, 0)
	must(t, err)
	must(t, change(f))
	if _, err := in.disk.Stat(name); err == nil {
		must(t, in.disk.Durable(name, func() error { return nil }))
	}
}

func TestCrashDamagedFiles(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, rnd := newGroup(t), newRand(t)
		g.start()
		want := g.put(100, 40_000, 40_000, 3000)
		g.checkpointAll()
		in := g.others(g.awaitQuorum().in)[0]
		for range rounds(1, 8) {
			for _, pattern := range []string{identityName, "format", "state.db", "clean", "durable", "reserve", "first.seg", "last.seg"} {
				for _, d := range damages {
					g.awaitQuorum() // so that the put reaches its log, and not a copy of the state
					want = append(want, g.put(500)...)
					if pattern == "clean" { // a checkpoint writes it
						g.checkpointAll()
					}
					g.awaitNoDamage()
					in.stop()
					requireMessages(t, in, want)
					var name string
					for _, file := range in.files() {
						if filepath.Base(file) == pattern || filepath.Ext(file) == ".seg" && (pattern == "last.seg" || pattern == "first.seg" && name == "") {
							name = file
						}
					}
					if name == "" {
						t.Fatalf("there is no %s in %v", pattern, in.files())
					}
					in.damage(name, d, rnd)
					in.start()
				}
			}
		}
		g.requireQueued(want)
		g.requireEqualStores()
		g.requireIntact(g.others(in)...)
		if _, err := in.disk.Stat(filepath.Join("/qm", store.DamagedDir)); err != nil || in.rebuilds.Load() == 0 {
			t.Fatalf("%d rebuilds; damaged files: %v", in.rebuilds.Load(), err)
		}
	})
}

// requireMessages reads the messages of a stopped instance.
func requireMessages(t *testing.T, in *instance, want []uint64) {
	t.Helper()
	contents := dump(t, in.config.Store)
	for _, id := range want {
		if !strings.Contains(contents, fmt.Sprintf(": %d ", id)) || strings.Count(contents, "message") != len(want) {
			t.Fatalf("%s has\n%s\nwant %v", in.name, contents, want)
		}
	}
}

// A definition is damaged on the disk of the running active instance.
func TestActiveInstanceStepsDownOnDamage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, want := startGroupWithADefinition(t)
		m := g.awaitQuorum()
		m.in.flip(definition, "/qm/state.db")
		if _, err := m.store.Get(store.TableFlows, []byte("key")); !errors.Is(err, store.ErrFailed) {
			t.Fatalf("reading the damaged definition: %v", err)
		}
		g.requireQueued(want)
		g.await("the rebuild", func() bool { return m.in.rebuilds.Load()+m.in.status().Rebuilds > 0 })
		g.requireEqualStores()
		g.requireIntact(g.others(m.in)...)
	})
}

func TestOldCopyOfADirectoryIsRebuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		var want []uint64
		// A leader that was elected after the copy was put back cannot know what the instance had acknowledged, and just sends it the rest.
		g.await("an old copy to meet the leader that it has acknowledged", func() bool {
			in := g.others(g.awaitQuorum().in)[0]
			old := in.copyDisk()
			in.start()
			want = append(want, g.put(100)...)
			g.awaitQuorum()
			in.stop()
			in.useDisk(old)
			in.start()
			g.awaitQuorum()
			g.requireQueued(want)
			return strings.Contains(g.log.String(), "but this instance has acknowledged entry")
		})

		in := g.beta
		old := in.copyDisk()
		in.loseDisk()
		in.start()
		g.awaitQuorum()
		in.stop()
		in.useDisk(old)
		in.start()
		g.awaitLog("its member was removed from the group")
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

// An instance that has lost its store knows that there was data, so it must not help to found an empty group.
func TestDamagedInstanceDoesNotCountAsEmpty(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.stop()
		g.alpha.loseDisk()
		g.beta.loseDisk()
		must(t, errors.Join(g.gamma.disk.Remove("/qm/state.db"), g.gamma.disk.RemoveAll("/qm/log")))
		g.start()
		g.await("alpha to hear both", func() bool {
			s := g.alpha.status()
			return s.Instances != nil && s.Instances[1].Connected && s.Instances[2].Connected
		})
		g.awaitTimeouts(g.alpha, 1)
		if s := g.alpha.status(); s.Group != 0 {
			t.Fatalf("alpha has founded a group: %+v", s)
		}
		g.stop()
		if err := Standalone(g.gamma.config.Store); err == nil || !strings.Contains(err.Error(), "has no data") {
			t.Fatalf("Standalone: %v", err)
		}
	})
}

func TestDeletedPinnedSegmentIsNoticedWithoutARead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.awaitFormat(store.EntryFormat)
		want := g.put(200_000, 200_000)
		g.checkpointAll()
		in := g.others(g.awaitQuorum().in)[0]
		must(t, in.disk.Remove("/qm/log/0000000000000002.seg"))
		want = append(want, g.put(100_000)...) // causes a checkpoint
		g.awaitLog("has been repaired")
		g.requireQueued(want)
		g.requireEqualStores()
	})
}
