package flow_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// killingStore kills the process when a commit is durable, before the queues and the aggregation index learn of it.
// That leaves the same data as a kill just before the next commit.
type killingStore struct {
	store.Store
	mu        sync.Mutex
	remaining int
}

func (s *killingStore) Submit(tx *store.Tx) store.Ticket {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tx.Persistent() {
		s.remaining--
	}
	ticket := s.Store.Submit(tx)
	if s.remaining == 0 {
		if err := ticket.Wait(context.Background()); err != nil {
			panic(err)
		}
		panic(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	return ticket
}

// resume runs the queue manager in dir until all its timers have fired.
func resume(t *testing.T, dir string, killAt int, then func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, dir: dir, killAt: killAt, user: auth.System("admin")}
		r.open()
		defer r.close()
		r.pass(300)
		then(r)
	})
}

// queueMixedWork leaves work for every kind of commit that a flow makes.
func queueMixedWork(r *rig) {
	r.module("FILTER", "HASREPLIES", "RETURN LENGTH(Root.BLOB.BLOB) > 0;")
	r.pair(60, 30, "F FILTER MODULE(HASREPLIES); BOOM THROW; TMOQ > F; F.TRUE > BOOM")
	r.contains(r.deploy("STOP FLOW(FI)", true), "Deployed") // unlike an operator's stop, this ends with the restart
	r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(1); ALTER QLOCAL(SYSTEM.BROKER.AGGR.TIMEOUT) BOTHRESH(1) BOQNAME(HELD)")
	r.start() // completes
	r.reply("ABC")
	r.start() // its timeout fails
	r.reply("A")
	r.contains(r.deploy("STOP FLOW(FO)", false), "Deployed")
	r.start() // fans out and times out
	r.stray()
	r.put("F.REPLY", "no CorrelId")
}

func checkMixedWork(r *rig) {
	r.want("O.OUT", "A=a B=b C=c")
	r.want("HELD", replyBody("A"))
	r.want("O.TMO", "")
	r.want("O.UNK", replyBody("x"))
	r.want("BO", "no CorrelId")
	r.equal("unanswered requests", r.depth("R.*"), 5)
	r.finished()
}

func TestKillAtEveryCommit(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	// Four replies, a fan-out, two timeouts, a poison message and two commits for the unknown reply. Some replies share a commit.
	const flowCommits = 10 - 3
	if commits := killAtEveryCommit(t, queueMixedWork, checkMixedWork); commits < flowCommits {
		t.Errorf("there were only %d commits", commits)
	}
}

// killAtEveryCommit prepares some work, and checks its results after a kill at each of its commits. It returns their number.
func killAtEveryCommit(t *testing.T, prepare, check func(*rig)) (commits int) {
	if killAt, err := strconv.Atoi(os.Getenv("FLOW_TEST_KILL_AT")); err == nil {
		resume(t, os.Getenv("FLOW_TEST_DIR"), killAt, func(*rig) {})
		t.SkipNow() // the parent process checks the results
	}
	template := t.TempDir()
	scenario(t, "prepare", func(r *rig) {
		r.useDisk()
		prepare(r)
		r.close()
		r.check(os.CopyFS(template, os.DirFS(r.dir)))
		r.open()
	})
	for commit := 1; !t.Failed(); commit++ {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(template)); err != nil {
			t.Fatal(err)
		}
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), fmt.Sprint("FLOW_TEST_KILL_AT=", commit), "FLOW_TEST_DIR="+dir)
		out, err := child.CombinedOutput()
		if err == nil {
			return commit - 1
		}
		if fmt.Sprint(err) != "signal: killed" {
			t.Fatalf("no kill at commit %d: %v\n%s", commit, err, out)
		}
		t.Run(strconv.Itoa(commit), func(t *testing.T) { resume(t, dir, 0, check) })
	}
	return 0
}
