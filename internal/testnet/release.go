package testnet

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// The commits of the releases that tests run beside the current code.
const (
	FirstRelease    = "94ded9e"
	SecondRelease   = "2221eba"
	PreviousRelease = "8deaa5d5" // the latest
)

// building is held while a release is built.
var building sync.Mutex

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
	building.Lock()
	defer building.Unlock()
	if _, err := os.Stat(program); err == nil {
		return program
	}
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		missing := fmt.Sprintf("the released commit %s is not in this checkout; run git fetch --unshallow, or set QMGRD_RELEASE_%[1]s", commit)
		if os.Getenv("CI") != "" || Rounds(t, 0, 1) == 1 {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	source, partial := t.TempDir(), fmt.Sprint(program, ".", os.Getpid()) // another package's tests may be building it too
	archive := filepath.Join(source, "source.tar")
	run(t, run(t, ".", "git", "rev-parse", "--show-toplevel"), "git", "archive", "-o", archive, commit)
	run(t, source, "tar", "-xf", archive)
	run(t, source, "go", "build", "-buildvcs=false", "-trimpath", "-o", partial, "./cmd/qmgrd")
	if err := os.Rename(partial, program); err != nil {
		t.Fatal(err)
	}
	return program
}

// run runs a program that must succeed, and returns its output.
func run(t testing.TB, dir, program string, args ...string) string {
	t.Helper()
	var out strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &out
	forking.Lock()
	err := cmd.Start()
	forking.Unlock()
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, &out)
	}
	return strings.TrimSpace(out.String())
}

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
