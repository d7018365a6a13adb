package group_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
)

var errInjected = errors.New("injected fault")

// faults sits between an in-process member and its real etcd.
type faults struct {
	node.Store
	cut         atomic.Bool                     // new requests fail
	full        atomic.Bool                     // the database is reported as full
	unfenced    atomic.Bool                     // transactions lose their comparison of the fence
	headroom    atomic.Int64                    // if set, the bytes reported as free below the ceiling
	replaced    atomic.Pointer[clientv3.Client] // another etcd, which answers instead
	onReplicas  func()
	onShrink    atomic.Pointer[func()] // if set, the database is reported as mostly empty, and this replaces Defragment
	measured    atomic.Int64           // calls of Usage
	quorumReads atomic.Int64           // of bodies
	bodyReads   atomic.Int64
	endWatch    atomic.Pointer[context.CancelFunc]
	watchDelay  atomic.Int64 // nanoseconds for which each change is held back from the member
	onWrite     atomic.Pointer[func(*txn) (*clientv3.TxnResponse, error)]
}

func (f *faults) wrap(s node.Store) node.Store {
	f.Store = s
	return f
}

func (f *faults) Client() (*clientv3.Client, error) {
	c, err := f.Store.Client()
	if err != nil || f.cut.Load() {
		return nil, errors.Join(err, errInjected)
	}
	c = cmp.Or(f.replaced.Load(), c)
	faulty := clientv3.NewCtxClient(c.Ctx())
	faulty.KV, faulty.Lease, faulty.Watcher, faulty.Maintenance = faultyKV{c.KV, f}, c.Lease, faultyWatcher{c.Watcher, f}, c.Maintenance
	return faulty, nil
}

func (f *faults) Usage(ctx context.Context) (sharing.Usage, error) {
	f.measured.Add(1)
	u, err := f.Store.Usage(ctx)
	if f.full.Load() {
		u.InUse = u.Quota
	}
	if free := f.headroom.Load(); free > 0 {
		u.InUse = u.Quota/100*70 - free
	}
	if f.onShrink.Load() != nil {
		u.File = 1 << 30
	}
	return u, err
}

func (f *faults) Defragment(ctx context.Context) error {
	if hook := f.onShrink.Load(); hook != nil {
		done := make(chan struct{})
		go func() { (*hook)(); close(done) }() // like a node, it carries on without its caller
		select {
		case <-done:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	return f.Store.Defragment(ctx)
}

func (f *faults) Replicas() int {
	if f.onReplicas != nil {
		f.onReplicas()
	}
	return f.Store.Replicas()
}

// etcd returns a client without faults.
func (f *faults) etcd(t testing.TB) *clientv3.Client {
	c, err := f.Store.Client()
	check(t, err)
	return c
}

// once replaces the member's next transaction that puts a key containing part.
func (f *faults) once(part string, instead func(*txn) (*clientv3.TxnResponse, error)) {
	hook := func(t *txn) (*clientv3.TxnResponse, error) {
		if !putsKey(t.then, part) {
			return t.apply()
		}
		f.onWrite.Store(nil)
		return instead(t)
	}
	f.onWrite.Store(&hook)
}

func putsKey(ops []clientv3.Op, part string) bool {
	return slices.ContainsFunc(ops, func(op clientv3.Op) bool {
		_, nested, otherwise := op.Txn()
		return op.IsPut() && bytes.Contains(op.KeyBytes(), []byte(part)) || putsKey(nested, part) || putsKey(otherwise, part)
	})
}

type faultyKV struct {
	clientv3.KV
	faults *faults
}

func (kv faultyKV) Txn(ctx context.Context) clientv3.Txn { return &txn{kv: kv, ctx: ctx} }

func (kv faultyKV) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	if strings.Contains(key, "/b/") {
		kv.faults.bodyReads.Add(1)
		if !clientv3.OpGet(key, opts...).IsSerializable() {
			kv.faults.quorumReads.Add(1)
		}
	}
	return kv.KV.Get(ctx, key, opts...)
}

type faultyWatcher struct {
	clientv3.Watcher
	faults *faults
}

func (w faultyWatcher) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	ctx, cancel := context.WithCancel(ctx)
	w.faults.endWatch.Store(&cancel)
	changes, delayed := w.Watcher.Watch(ctx, key, opts...), make(chan clientv3.WatchResponse)
	go func() {
		defer close(delayed)
		for change := range changes {
			time.Sleep(time.Duration(w.faults.watchDelay.Load()))
			select {
			case delayed <- change:
			case <-ctx.Done():
			}
		}
	}()
	return delayed
}

type txn struct {
	kv              faultyKV
	ctx             context.Context
	conditions      []clientv3.Cmp
	then, otherwise []clientv3.Op
}

func (t *txn) If(c ...clientv3.Cmp) clientv3.Txn    { t.conditions = slices.Clone(c); return t }
func (t *txn) Then(ops ...clientv3.Op) clientv3.Txn { t.then = ops; return t }
func (t *txn) Else(ops ...clientv3.Op) clientv3.Txn { t.otherwise = ops; return t }

func (t *txn) Commit() (*clientv3.TxnResponse, error) {
	if hook := t.kv.faults.onWrite.Load(); hook != nil && len(t.otherwise) > 0 {
		return (*hook)(t)
	}
	return t.apply()
}

func (t *txn) apply() (*clientv3.TxnResponse, error) {
	if t.kv.faults.unfenced.Load() {
		t.conditions = slices.DeleteFunc(t.conditions, func(c clientv3.Cmp) bool { return bytes.Contains(c.KeyBytes(), []byte("/active/")) })
	}
	return t.kv.KV.Txn(t.ctx).If(t.conditions...).Then(t.then...).Else(t.otherwise...).Commit()
}

// expireLease ends a member's session as the expiry of its lease does.
func (m *member) expireLease(t testing.TB) {
	_, err := m.faults.etcd(t).Delete(t.Context(), "qsg/QSG1/v/active/"+m.Name)
	check(t, err)
}

// leaseClock is the clock of a member's session. While it is fast, a lease passes within a few readings.
type leaseClock struct {
	fast  atomic.Bool
	ahead atomic.Int64
}

func (c *leaseClock) Now() time.Time {
	if c.fast.Load() {
		c.ahead.Add(int64(longLease * time.Second / 10))
	}
	return time.Now().Add(time.Duration(c.ahead.Load()))
}

func (*leaseClock) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (*leaseClock) AfterFunc(d time.Duration, f func()) clock.Timer { return time.AfterFunc(d, f) }

// cutOff makes the member's requests fail, and lets its lease run out without the wait.
func (m *member) cutOff() {
	m.faults.cut.Store(true)
	m.clock.fast.Store(true)
}

// reconnect undoes cutOff.
func (m *member) reconnect() {
	m.clock.fast.Store(false)
	m.faults.cut.Store(false)
}

// network carries the traffic between members, and can hold back all of one member's in both directions.
type network struct{ isolated atomic.Pointer[member] }

// serve forwards a member's advertised address to its listener.
func (n *network) serve(t testing.TB, target *member) {
	l, err := net.Listen("tcp", target.config.Advertise)
	check(t, err)
	t.Cleanup(func() { n.isolated.Store(nil); l.Close() })
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go n.forward(in, target)
		}
	}()
}

func (n *network) forward(in net.Conn, target *member) {
	defer in.Close()
	out, err := net.Dial("tcp", target.config.Listen)
	if err != nil {
		return
	}
	hello := make([]byte, 8192) // its TLS server name identifies the caller
	size, _ := in.Read(hello)
	held := func() bool {
		m := n.isolated.Load()
		return m != nil && (m == target || bytes.Contains(hello, []byte(m.config.Instance)))
	}
	go func() {
		defer out.Close()
		_, _ = io.Copy(heldWriter{out, held}, io.MultiReader(bytes.NewReader(hello[:size]), in))
	}()
	_, _ = io.Copy(heldWriter{in, held}, out)
}

type heldWriter struct {
	w    io.Writer
	held func() bool
}

func (h heldWriter) Write(p []byte) (int, error) {
	for h.held() {
		time.Sleep(20 * time.Millisecond)
	}
	return h.w.Write(p)
}

// disk is a member's local store, which refuses all work while it is full.
type disk struct {
	store.Store
	full        atomic.Bool
	largestUnit atomic.Int64 // if not 0, there is no space for more operations at once
	slow        atomic.Pointer[slowSyncs]
}

func (d *disk) Submit(tx *store.Tx) store.Ticket {
	if largest := int(d.largestUnit.Load()); d.full.Load() || largest > 0 && tx.Len() > largest {
		return refusedTicket{}
	}
	if slow := d.slow.Load(); slow != nil {
		return slow.delay(d.Store.Submit(tx))
	}
	return d.Store.Submit(tx)
}

type refusedTicket struct{ store.Ticket }

func (refusedTicket) Wait(context.Context) error { return store.ErrFull }
