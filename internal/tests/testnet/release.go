package testnet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// The commits of releases that a test names, because a feature or a fault begins or ends there.
const (
	FirstRelease    = "94ded9e"  // 0.1.0
	SecondRelease   = "2221eba"  // 0.2.0: channels, clusters, groups and backups
	ThirdRelease    = "8deaa5d5" // 0.3.0: replication
	FourthRelease   = "6ca1858d" // 0.4.0: pinned files
	FifthRelease    = "e7b11de1" // 0.5.0: shared bodies and recovery groups
	SixthRelease    = "3809e7bf" // 0.6.0: patched headers
	SeventhRelease  = "34e97826" // 0.7.0: retained versions, linked directories and key databases
	EighthRelease   = "b7cf5e68" // 0.8.0: MQTT sessions and direct delivery
	NinthRelease    = "2428612d" // 0.9.0: a stop in place, and kept retained publications
	TenthRelease    = "dbe8833e" // 0.10.0: the history, and the markers of subscriptions that are behind
	EleventhRelease = "66b2fb5a" // 0.11.0: queued HTTP requests
)

// Releases lists the commit of every release, oldest first. The data of each must open.
var Releases = []string{
	FirstRelease, SecondRelease, ThirdRelease, FourthRelease, FifthRelease, SixthRelease, SeventhRelease, EighthRelease, NinthRelease,
	TenthRelease, EleventhRelease,
}

// PreviousRelease is the latest release, and the only one that may run beside the current code.
var PreviousRelease = Releases[len(Releases)-1]

// ReleasesSince returns a release and all later ones.
func ReleasesSince(first string) []string { return Releases[slices.Index(Releases, first):] }

// IsSince reports whether a release is first or a later one.
func IsSince(first, release string) bool { return slices.Contains(ReleasesSince(first), release) }

// lockDir creates a directory and waits until no other test, in any process, has it locked.
func lockDir(t testing.TB, dir string) (unlock func()) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	return func() { f.Close() }
}

// Released returns the path of the qmgrd program of a released commit. The environment variable QMGRD_RELEASE_<commit> may
// name a directory that holds it. Otherwise it is built from the git history and kept in the user's cache directory.
func Released(t testing.TB, commit string) string {
	t.Helper()
	if dir := os.Getenv("QMGRD_RELEASE_" + commit); dir != "" {
		return filepath.Join(dir, "qmgrd")
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = t.TempDir()
	}
	program := filepath.Join(cache, "qmgrd-releases", commit, "qmgrd")
	defer lockDir(t, filepath.Dir(program))()
	if _, err := os.Stat(program); err == nil {
		return program
	}
	source, partial := releasedSource(t, commit), fmt.Sprint(program, ".", os.Getpid())
	run(t, source, "go", "build", "-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", partial, "./cmd/qmgrd")
	if err := os.Rename(partial, program); err != nil {
		t.Fatal(err)
	}
	return program
}

// releasedSource returns a temporary copy of a released commit.
func releasedSource(t testing.TB, commit string) string {
	t.Helper()
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		missing := fmt.Sprintf("the released commit %s is not in this checkout; run git fetch --unshallow", commit)
		if os.Getenv("CI") != "" || testtier.FullSize() {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	run(t, run(t, ".", "git", "rev-parse", "--show-toplevel"), "git", "archive", "-o", archive, commit)
	run(t, source, "tar", "-xf", archive)
	return source
}

// run runs a program that must succeed, and returns its output.
func run(t testing.TB, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := CombinedOutput(cmd)
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(out)
}

// Ends are the ways in which a queue manager can end before an upgrade.
var Ends = map[string]func(*Node){"stopped": (*Node).Stop, "killed": (*Node).Kill}

// Upgrade stops a node that has Options.Release, if it is running, and starts the current code on its data.
func (n *Node) Upgrade() {
	n.t.Helper()
	n.Stop()
	if n.opt.Release = ""; n.opt.instance != "" {
		n.Launch()
	} else {
		n.Start()
	}
}

// UpgradeTogether stops all nodes before it upgrades any, as an upgrade from a release before PreviousRelease must.
func UpgradeTogether(nodes ...*Node) {
	for _, n := range nodes {
		n.Stop()
	}
	for _, n := range nodes {
		n.Upgrade()
	}
}

// Release returns the commit of the release that runs the node, or "" for the current code.
func (n *Node) Release() string { return n.opt.Release }

// StartRelease undoes Upgrade for a stopped node, whose data that release must be able to open.
func (n *Node) StartRelease(commit string) {
	n.t.Helper()
	n.opt.Release = commit
	n.Start()
}
