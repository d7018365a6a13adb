package replica

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// copyFiles writes over existing files in place, as cp does.
func copyFiles(t *testing.T, from, to string) {
	must(t, filepath.WalkDir(from, func(name string, entry fs.DirEntry, err error) error {
		target := filepath.Join(to, strings.TrimPrefix(name, from))
		if err != nil || entry.IsDir() {
			must(t, err)
			return os.MkdirAll(target, 0o700)
		}
		contents, err := os.ReadFile(name)
		must(t, err)
		return os.WriteFile(target, contents, 0o600)
	}))
}

func startOnRealDirectories(t *testing.T) *group {
	g := newGroup(t)
	for _, in := range g.all {
		in.useRealDirectory()
	}
	g.start()
	g.awaitQuorum()
	return g
}

// moveToNewDisk leaves a stopped instance with a copy of its directory.
func (in *instance) moveToNewDisk() {
	from := in.config.Store.Dir
	in.useRealDirectory()
	copyFiles(in.g.t, from, in.config.Store.Dir)
}

// requireNoElection lets a running instance try for some time.
func (g *group) requireNoElection(in *instance, waiting string) {
	g.t.Helper()
	g.await(in.name+" to say "+waiting, func() bool { return strings.Contains(in.status().Waiting, waiting) })
	if g.awaitTimeouts(in, 4); g.active() != nil {
		g.t.Fatal("an instance was elected")
	}
}

func TestOldCopyDoesNotElectAnInstanceThatLacksCommits(t *testing.T) {
	t.Parallel()
	for name, inPlace := range map[string]bool{"new files": false, "over the existing files": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				g := startOnRealDirectories(t)
				dir, old := g.beta.config.Store.Dir, t.TempDir()
				g.gamma.stop()
				g.beta.stop()
				copyFiles(t, dir, old)
				g.beta.start()
				want := g.put(100, 200)
				g.stop()
				if !inPlace {
					must(t, os.RemoveAll(dir))
				}
				copyFiles(t, old, dir)
				g.beta.start()
				g.awaitLog("AMQ3207W")
				g.beta.stop() // a restart must not make it forget
				g.beta.start()
				g.gamma.start()
				g.requireNoElection(g.beta, "copied or restored and may lack commits: alpha at 127.0.0.1:1 is not connected")
				g.await("gamma to say why", func() bool { return strings.Contains(g.gamma.status().Waiting, "beta has a copied or restored") })

				// Having heard alpha, beta knows what gamma lacks.
				g.net.drop(g.beta, g.alpha)
				g.net.drop(g.gamma, g.alpha)
				g.alpha.start()
				g.await("beta to hear alpha", func() bool { return strings.HasPrefix(g.beta.status().Waiting, "waiting for a quorum") })
				g.requireNoElection(g.beta, "waiting for a quorum")
				g.net.heal()
				g.requireQueued(want)
				g.requireEqualStores()
			})
		})
	}
}

func TestMovedDirectoriesStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startOnRealDirectories(t)
		g.gamma.stop()
		want := g.put(100)
		g.stop()
		for _, in := range g.all {
			in.moveToNewDisk()
		}
		g.start()
		g.requireQueued(want)
		g.awaitQuorum()
		g.await("all three to be up to date", func() bool { return strings.Count(g.log.String(), "copied directory is up to date") >= groupSize })
		g.requireEqualStores()

		// Neither a rename nor what Kubernetes does to a volume makes a copy, so two instances are enough.
		for _, in := range g.all {
			dir := in.config.Store.Dir
			must(t, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
				must(t, err)
				must(t, os.Chown(name, -1, os.Getgid()))
				return os.Chmod(name, 0o770)
			}))
			in.config.Store.Dir += ".renamed"
			must(t, os.Rename(dir, in.config.Store.Dir))
		}
		g.alpha.start()
		g.beta.start()
		g.requireQueued(want)
		g.stop()
		g.requireIntact(g.all...)
	})
}

func TestCopyOfAnotherInstanceIsRebuilt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startOnRealDirectories(t)
		want := g.put(100)
		g.stop()
		g.gamma.config.Store.Dir = g.beta.config.Store.Dir
		g.gamma.moveToNewDisk()
		g.start()
		g.awaitLog("it is a copy of the directory of beta")
		g.requireQueued(want)
		g.requireEqualStores()
	})
}

func TestPeerRemembersWhatADiskSnapshotHasForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		snapshot := g.beta.copyDisk()
		g.beta.start()
		g.awaitQuorum()
		var want []uint64
		for range 5 {
			want = append(want, g.put(100)...)
		}
		g.await("gamma to remember beta's commits", func() bool {
			m, n := g.awaitQuorum(), g.gamma.node.Load()
			if m.in == g.gamma { // an active instance forgets when it steps down
				g.failOver()
				return false
			}
			want = append(want, g.put(100)...)
			g.awaitTimeouts(g.gamma, 1)
			return n != nil && n.net.memories()["beta"].Committed+1 >= m.node.Status().Commit
		})
		g.alpha.kill()
		g.beta.kill()
		g.beta.useDisk(snapshot)
		g.beta.start()
		g.requireNoElection(g.beta, "copied or restored")
		g.alpha.start()
		g.requireQueued(want)
	})
}

// Nothing reveals the snapshot in time, so beta and gamma go on without the commits that alpha has.
func TestDivergedInstanceKeepsItsFilesAndRejoins(t *testing.T) {
	t.Parallel()
	for name, elections := range map[string]int{"the same term": 1, "a higher term": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				g := startGroup(t)
				common := g.put(10)
				g.awaitQuorum()
				g.stop()
				snapshot := g.beta.copyDisk()
				lost := slices.Clone(common)
				for range elections {
					g.alpha.start()
					g.beta.start()
					lost = append(lost, g.put(100)...)
					lost = append(lost, g.put(200)...)
					g.stop()
				}
				g.beta.useDisk(snapshot)
				g.beta.start()
				g.gamma.start()
				want := append(common, g.put(300)...)
				g.alpha.start()
				g.awaitLog("it has commits that the active instance")
				g.awaitLog("AMQ3206E")
				g.requireQueued(want)
				g.requireEqualStores()
				g.requireIntact(g.beta, g.gamma)

				g.alpha.config.Store.Dir = filepath.Join("/qm", store.DamagedDir)
				must(t, Standalone(g.alpha.config.Store))
				requireMessages(t, g.alpha, lost)
			})
		})
	}
}

func TestLineageRevealsDifferentCommits(t *testing.T) {
	// A log is written as term and data of each entry.
	build := func(log string) (l lineage, applied uint64) {
		for _, e := range strings.Fields(log) {
			applied++
			l, _ = l.after(&pb.Entry{Index: new(applied), Term: new(uint64(e[0])), Data: []byte(e[1:])})
		}
		return l, applied
	}
	const long = "A B C D E F G H I J K L M N O P Q R S"
	for _, c := range []struct {
		a, b   string
		differ bool
	}{
		{"1 1a 1b", "1", false},
		{"1 1a", "1 1a 1b 2 2c", false},
		{"1 1a 1b", "1 1a 2", true},
		{"1 2 2a", "1 2 2b", true},
		{"1 2", "1 3", true},
		{long, "A B C D E", false},
		{long, "A B C D D", true},
	} {
		a, appliedA := build(c.a)
		b, appliedB := build(c.b)
		if applied := min(appliedA, appliedB); a.contradicts(b, applied) != c.differ || b.contradicts(a, applied) != c.differ || len(a) > maxLineage {
			t.Errorf("%q and %q: %v and %v", c.a, c.b, a, b)
		}
	}
}

func TestEmptyCopyTakesANewID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in := newGroup(t).alpha
		in.useRealDirectory()
		id := func() uint64 {
			self, err := identityFile{vfs.OS(), in.config.Store.Dir, store.EntryFormat}.read()
			must(t, err)
			return self.id
		}
		run := func() uint64 {
			in.start()
			in.g.awaitTimeouts(in, 1)
			in.stop()
			return id()
		}
		first := run()
		if in.moveToNewDisk(); run() == first {
			t.Fatal("the copy has kept an id that may have become that of a voter")
		}
	})
}
