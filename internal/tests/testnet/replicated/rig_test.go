// Package replicated_test tests replicated queue managers, with a process for each instance.
package replicated_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) { testnet.Main(m) }

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// rig is a replicated queue manager. Its methods work across an election at any moment.
type rig struct {
	*testnet.Replicated
	t     *testing.T
	ctx   context.Context
	units int
}

// longLease is for tests in which the role moves only by a handover. Only the others depend on the expiry of a lease.
const longLease = " HeartbeatInterval=100\n HeartbeatTimeout=60000"

func start(t *testing.T, name string) *rig {
	return startRig(t, testnet.NewReplicated(t, name, "", nil))
}

func startRig(t *testing.T, qm *testnet.Replicated) *rig {
	t.Helper()
	qm.Start()
	qm.MQSC("DEFINE QLOCAL(Q) DEFPSIST(YES) MAXDEPTH(999999999) REPLACE\nDEFINE QLOCAL(UNITS) REPLACE\nCLEAR QLOCAL(UNITS)")
	return &rig{Replicated: qm, t: t, ctx: t.Context()}
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

var syncpoint = mq.PutOptions{Syncpoint: true}

// connected repeats try with a new connection until it succeeds.
func (r *rig) connected(what string, try func(*mq.Conn) error) {
	r.t.Helper()
	r.Retry(what, func(n *testnet.Node) error {
		c, err := n.TryConnect(r.ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		return try(c)
	})
}

func browse(ctx context.Context, c *mq.Conn, queue string) (all []*mq.Message, err error) {
	q, err := c.Open(ctx, queue, mq.BrowseMode)
	if err != nil {
		return nil, err
	}
	for m, err := range q.Browse(ctx, mq.GetOptions{Properties: true}) {
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

func bodies(messages []*mq.Message) (texts []string) {
	for _, m := range messages {
		texts = append(texts, string(m.Body))
	}
	return texts
}

// once commits a unit of work exactly once. A marker in the unit tells whether an interrupted commit succeeded.
func (r *rig) once(work func(*mq.Conn) error) {
	r.t.Helper()
	r.units++
	marker := fmt.Sprint("unit ", r.units)
	r.connected(marker, func(c *mq.Conn) error {
		done, err := browse(r.ctx, c, "UNITS")
		if err != nil || slices.Contains(bodies(done), marker) {
			return err
		}
		if err := errors.Join(work(c), c.Put1(r.ctx, "UNITS", persistent(marker), syncpoint)); err != nil {
			return err
		}
		return c.Commit(r.ctx)
	})
}

func (r *rig) put(queue string, texts ...string) {
	r.t.Helper()
	r.once(func(c *mq.Conn) (err error) {
		for _, text := range texts {
			err = errors.Join(err, c.Put1(r.ctx, queue, persistent(text), syncpoint))
		}
		return err
	})
}

// getInWork gets a message under syncpoint.
func (r *rig) getInWork(c *mq.Conn, queue string) (*mq.Message, error) {
	q, err := c.Open(r.ctx, queue, mq.InputShared)
	if err != nil {
		return nil, err
	}
	return q.Get(r.ctx, mq.GetOptions{Syncpoint: true})
}

func (r *rig) consume(queue string) {
	r.t.Helper()
	r.once(func(c *mq.Conn) error { _, err := r.getInWork(c, queue); return err })
}

func (r *rig) messages(queue string) (all []*mq.Message) {
	r.t.Helper()
	r.connected("browse "+queue, func(c *mq.Conn) (err error) {
		all, err = browse(r.ctx, c, queue)
		return err
	})
	return all
}

func (r *rig) want(queue string, texts ...string) {
	r.t.Helper()
	if got := bodies(r.messages(queue)); !slices.Equal(got, texts) {
		r.t.Fatalf("%s has %q, want %q", queue, got, texts)
	}
}

// await is want for messages that are on their way.
func (r *rig) await(queue string, texts ...string) {
	r.t.Helper()
	testnet.Eventually(r.t, "messages on "+queue, func() bool { return len(r.messages(queue)) >= len(texts) })
	r.want(queue, texts...)
}

// loseActiveDisk kills the active instance and replaces its directory, and waits until the new instance is in sync.
func (r *rig) loseActiveDisk() {
	r.t.Helper()
	lost := r.AwaitInSync()
	lost.Recreate()
	lost.Launch()
	r.AwaitInSync()
}

func (r *rig) others(n *testnet.Node) []*testnet.Node {
	return slices.DeleteFunc(slices.Clone(r.Instances), func(other *testnet.Node) bool { return other == n })
}
