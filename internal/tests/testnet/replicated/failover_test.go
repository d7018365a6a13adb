package replicated_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestFailover(t *testing.T) {
	r := start(t, "QM1")
	r.put("Q", "before")
	r.AwaitInSync().Kill()
	r.put("Q", "after")
	r.want("Q", "before", "after")
}

type outcome int

const (
	backedOut outcome = iota // the commit was not requested, or gave 2003
	inDoubt
	acknowledged
)

const unitSize = 3

// producer commits numbered units of work, and continues with the next number after a failure.
type producer struct {
	id       int
	outcomes []outcome
	commits  atomic.Int64
}

func (p *producer) run(ctx context.Context, addr string) {
	for ctx.Err() == nil {
		c, err := mq.Connect(ctx, mq.Options{Addr: addr, Channel: testnet.ClientChannel})
		if err == nil {
			for p.commitUnit(ctx, c) {
				p.commits.Add(1)
				time.Sleep(2 * time.Millisecond) // leaves CPU time for the other tests
			}
			c.Close()
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (p *producer) commitUnit(ctx context.Context, c *mq.Conn) bool {
	unit := len(p.outcomes)
	p.outcomes = append(p.outcomes, backedOut)
	for part := range unitSize {
		if c.Put1(ctx, "Q", persistent(fmt.Sprint(p.id, unit, part)), syncpoint) != nil {
			return false
		}
	}
	switch err := c.Commit(ctx); {
	case err == nil:
		p.outcomes[unit] = acknowledged
	case !errors.Is(err, mq.BackedOut):
		p.outcomes[unit] = inDoubt
	}
	return p.outcomes[unit] == acknowledged
}

// check requires acknowledged units once and in order, no unit that was backed out, and any other whole or not at all.
func (p *producer) check(t *testing.T, queued []string) {
	queued = slices.DeleteFunc(slices.Clone(queued), func(body string) bool { return !strings.HasPrefix(body, strconv.Itoa(p.id)+" ") })
	for unit, result := range p.outcomes {
		var whole []string
		for part := range unitSize {
			whole = append(whole, fmt.Sprint(p.id, unit, part))
		}
		if present := slices.Equal(queued[:min(unitSize, len(queued))], whole); present && result != backedOut {
			queued = queued[unitSize:]
		} else if result == acknowledged {
			t.Fatalf("producer %d: acknowledged unit %d is not next: %q", p.id, unit, queued[:min(2*unitSize, len(queued))])
		}
	}
	if len(queued) > 0 {
		t.Fatalf("producer %d: %d messages must not be there, the first is %q", p.id, len(queued), queued[0])
	}
}

func TestNothingIsLostWithTheActiveDisk(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := start(t, "QM1")
	r.underTraffic(func(progress func()) {
		for range testnet.Rounds(t, 3, 30) {
			progress()
			r.loseActiveDisk()
		}
	})
}

// The released program also gets a copy from the current one, and must never be sent a format that it cannot read.
func TestRollingUpgradeFromTheLastRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := startRig(t, testnet.NewReleasedReplicated(t, "QM1", testnet.PreviousRelease))
	r.MQSC("DEFINE QLOCAL(HUGE) DEFPSIST(YES) REPLACE")
	for _, q := range []string{"S1", "S2", "S3", "S4"} {
		r.MQSC("DEFINE QLOCAL(%s) REPLACE\nDEFINE SUB(%[1]s) TOPICSTR('news') DEST(%[1]s) PSPROP(NONE) REPLACE", q)
	}
	r.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news') REPLACE\nDEFINE QALIAS(NEWS) TARGET(NEWS) TARGTYPE(TOPIC) DEFPSIST(YES) REPLACE")
	huge := slices.Repeat([]string{strings.Repeat("x", 3<<20)}, 12) // the current program stages such a unit of work
	r.underTraffic(func(progress func()) {
		active := r.AwaitInSync()
		first, last := r.others(active)[0], r.others(active)[1]
		progress()
		first.Upgrade()
		r.AwaitInSync()
		progress()
		active.Upgrade()
		for r.AwaitInSync() == last {
			r.switchOver()
		}
		progress()
		r.put("NEWS", "mixed")
		last.Stop()
		r.put("HUGE", huge...) // more than the log retains
		last.Launch()
		r.AwaitInSync()
		progress()
		last.Upgrade()
		r.AwaitInSync()
		progress()
		r.put("HUGE", huge...)
		r.put("NEWS", "new")
		r.put("HUGE", huge[:2]...) // this causes a checkpoint
		testnet.Eventually(t, "the newest format", func() bool { return hasPatchedHeaders(last) })
		r.loseActiveDisk()
	})
	if got := bodies(r.messages("S4")); !slices.Equal(got, []string{"mixed", "new"}) {
		t.Errorf("the subscriber has %q", got)
	}
	if got := bodies(r.messages("HUGE")); !slices.Equal(got, slices.Concat(huge, huge, huge[:2])) {
		t.Errorf("HUGE has %d messages", len(got))
	}
	for _, n := range r.Instances {
		if strings.Contains(n.Log(), "AMQ3206E") {
			t.Error("an instance has given up its data")
		}
	}
}

func hasPatchedHeaders(n *testnet.Node) bool {
	format, _ := os.ReadFile(filepath.Join(n.Dir(), "meta", "format"))
	return string(format) == "qmgrd-store 8\n"
}

// underTraffic runs a procedure beside producers, and then accounts for their messages. progress waits for further commits.
func (r *rig) underTraffic(procedure func(progress func())) {
	t := r.t
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	producers := []*producer{{id: 0}, {id: 1}}
	for _, p := range producers {
		running.Go(func() { p.run(ctx, r.Addr()) })
	}
	progress := func() {
		for _, p := range producers {
			before := p.commits.Load()
			testnet.Eventually(t, "further commits", func() bool { return p.commits.Load() > before+3 })
		}
	}
	procedure(progress)
	progress()
	stop()
	running.Wait()
	r.WaitFor("DISPLAY QSTATUS(Q) UNCOM", "UNCOM(NO)")
	messages := r.messages("Q")
	for _, p := range producers {
		p.check(t, bodies(messages))
	}
	seen := map[mq.ID]bool{}
	for _, m := range messages {
		if seen[m.MsgID] {
			t.Fatalf("MsgId %x is repeated", m.MsgID)
		}
		seen[m.MsgID] = true
	}
}

// connectActive returns a connection, and the instance that it reached.
func (r *rig) connectActive(prepare func(*mq.Conn, *testnet.Node) error) (c *mq.Conn, active *testnet.Node) {
	r.t.Helper()
	r.Retry("connect", func(n *testnet.Node) (err error) {
		if c, err = n.TryConnect(r.ctx); err != nil {
			return err
		}
		conn := c
		r.t.Cleanup(func() { conn.Close() })
		active = n
		return prepare(c, n)
	})
	return c, active
}

func TestNothingIsAcknowledgedWithoutAQuorum(t *testing.T) {
	testtier.Long(t)
	r := start(t, "QM1")
	r.put("Q", "before")
	r.MQSC("DEFINE SERVICE(S) SERVTYPE(SERVER) STARTCMD('/bin/sleep') STARTARG('600') REPLACE")
	var service int
	c, survivor := r.connectActive(func(_ *mq.Conn, n *testnet.Node) (err error) {
		_, _ = n.TryMQSC("START SERVICE(S)")
		service, err = strconv.Atoi(n.Attr("DISPLAY SVSTATUS(S) PID", "PID"))
		return err
	})
	pid := survivor.Pid()
	for _, n := range r.others(survivor) {
		n.Kill()
	}
	if err := c.Put1(t.Context(), "DLQ", persistent("alone"), mq.PutOptions{}); !errors.Is(err, mq.ConnectionBroken) {
		t.Fatalf("a put without a quorum gave %v", err)
	}
	var st api.Status
	testnet.Eventually(t, "the survivor to wait", func() bool {
		st = survivor.Status()
		return st.Status == lifecycle.StatusReplica && st.NativeHA.Local().Role == api.RoleUnknown && st.NativeHA.Waiting != ""
	})
	if st.PID != pid {
		t.Errorf("the survivor has process id %d, and had %d", st.PID, pid)
	}
	testnet.Eventually(t, "the service to end", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", service))
		return err != nil || strings.Contains(string(stat), ") Z ")
	})
	if _, err := survivor.TryConnect(t.Context()); err == nil {
		t.Error("an instance without a quorum accepted a client")
	}
	testnet.Eventually(t, "a command to be refused with the reason", func() bool { // the socket is closed while the process restarts
		out, err := survivor.TryMQSC("DISPLAY QMGR")
		if err == nil {
			t.Fatalf("an instance without a quorum ran a command: %s", out)
		}
		return strings.Contains(out, "no active instance")
	})
	r.others(survivor)[0].Launch()
	r.put("Q", "after")
	r.want("Q", "before", "after")
}

func TestPausedInstanceServesNothingStale(t *testing.T) {
	testtier.Long(t)
	r := start(t, "QM1")
	r.put("Q", "consumed elsewhere")
	var q *mq.Queue
	var putter *mq.Conn
	var old *testnet.Node
	for other := (*testnet.Node)(nil); old == nil || other != old; {
		_, old = r.connectActive(func(c *mq.Conn, _ *testnet.Node) (err error) { q, err = c.Open(r.ctx, "Q", mq.InputShared); return err })
		putter, other = r.connectActive(func(*mq.Conn, *testnet.Node) error { return nil })
	}
	old.Signal(syscall.SIGSTOP)
	r.consume("Q")

	// Both calls wait in the socket, so that the old instance reads them as it wakes. Neither needs the store.
	results := make(chan error, 2)
	go func() { _, err := q.Get(r.ctx, mq.GetOptions{Syncpoint: true}); results <- err }()
	go func() { results <- putter.Put1(r.ctx, "Q", mq.NewText("stale"), syncpoint) }()
	time.Sleep(50 * time.Millisecond)
	old.Signal(syscall.SIGCONT)
	for range cap(results) {
		if err := <-results; !errors.Is(err, mq.ConnectionBroken) {
			t.Errorf("a client of the former active instance got %v", err)
		}
	}
	r.AwaitInSync()
	r.want("Q")
}

// disturbances counts the events that may legitimately lose nonpersistent messages.
func (r *rig) disturbances() (n int) {
	r.AwaitInSync()
	for _, instance := range r.Instances {
		n += strings.Count(instance.Log(), "AMQ3202W") + strings.Count(instance.Log(), "AMQ3204W")
	}
	return n
}

func (r *rig) switchOver() {
	r.t.Helper()
	old := r.AwaitInSync()
	old.Stop()
	r.Active()
	old.Launch()
}

func (r *rig) stopAndStartAll() {
	r.t.Helper()
	active := r.AwaitInSync()
	replicas := r.others(active)
	replicas[0].Stop()
	r.WaitFor("DISPLAY QMSTATUS QUORUM", "QUORUM(2/3)")
	active.Stop()
	replicas[1].Stop()
	r.Start()
}

// wantHighKept repeats a procedure until no unplanned election has interfered with it.
func (r *rig) wantHighKept(procedure func()) {
	r.t.Helper()
	for attempt := 1; ; attempt++ {
		before := r.disturbances()
		r.MQSC("CLEAR QLOCAL(HIGH)\nCLEAR QLOCAL(NORMAL)")
		r.once(func(c *mq.Conn) error {
			return errors.Join(c.Put1(r.ctx, "HIGH", mq.NewText("kept"), syncpoint), c.Put1(r.ctx, "NORMAL", mq.NewText("dropped"), syncpoint))
		})
		procedure()
		r.want("NORMAL")
		kept := bodies(r.messages("HIGH"))
		if slices.Equal(kept, []string{"kept"}) {
			return
		}
		if len(kept) > 0 || r.disturbances() == before || attempt == 10 {
			r.t.Fatalf("HIGH has %q", kept)
		}
	}
}

func TestSwitchoverKeepsNonpersistentRetainedPublicationsOnce(t *testing.T) {
	testtier.Long(t)
	r := start(t, "QM1")
	r.MQSC("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) NPMCLASS(HIGH)")
	retained := func() bool {
		return strings.Contains(r.MQSC("DISPLAY QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) CURDEPTH"), "CURDEPTH(1)")
	}
	for attempt := 1; !retained(); attempt++ { // an unplanned election discards it
		before := r.disturbances()
		r.connected("publish", func(c *mq.Conn) error { return c.Publish(r.ctx, "t", mq.NewText("kept"), mq.PubOptions{Retain: true}) })
		r.switchOver()
		if !retained() && (r.disturbances() == before || attempt == 10) {
			t.Fatal("the switchover has lost the publication")
		}
	}
	r.AwaitInSync().Kill()
	if retained() {
		t.Error("the publication has returned after a failover")
	}
}

func TestSwitchoverKeepsNPMClassHigh(t *testing.T) {
	testtier.Long(t)
	r := start(t, "QM1")
	r.MQSC("DEFINE QLOCAL(HIGH) NPMCLASS(HIGH) REPLACE\nDEFINE QLOCAL(NORMAL) REPLACE")
	r.wantHighKept(r.stopAndStartAll)
	r.wantHighKept(r.switchOver)
	r.connected("empty HIGH", func(c *mq.Conn) error {
		if _, err := r.getInWork(c, "HIGH"); err != nil && !errors.Is(err, mq.NoMsgAvailable) {
			return err
		}
		return c.Commit(r.ctx)
	})
	r.switchOver()
	r.want("HIGH")
	r.AwaitInSync().Kill()
	r.want("HIGH")
}
