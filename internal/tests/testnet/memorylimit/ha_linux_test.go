//go:build !race

package memorylimit

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// groupLimit is in MiB, and includes etcd.
const groupLimit = 512

func fullSizeOnly(t *testing.T) {
	if !testtier.FullSize() {
		t.Skip("it needs make crash-memory")
	}
}

// fillNumbered puts messages that take much memory, until they are refused. Each has its number.
func (r *rig) fillNumbered() (accepted int) {
	err := r.fill("numbered", "BACKLOG", func(i int) *mq.Message {
		m := message(fmt.Sprint(i), mq.Persistent)
		m.Flags = mq.InGroup
		binary.BigEndian.PutUint32(m.GroupID[:], uint32(i+1))
		return m
	})
	if !isRefusal(err) {
		r.t.Fatal(err)
	}
	return r.add("numbered", 0)
}

// drainNumbered expects the messages of fillNumbered once and in order.
func drainNumbered(t *testing.T, n *testnet.Node, accepted int) {
	c := n.Connect()
	q, err := c.Open(t.Context(), "BACKLOG", mq.InputShared)
	check(t, err)
	for i := range accepted {
		m, err := q.Get(t.Context(), mq.GetOptions{Syncpoint: true})
		check(t, err)
		if string(m.Body) != fmt.Sprint(i) {
			t.Fatalf("message %d is %q", i, m.Body)
		}
		if i%5000 == 0 {
			check(t, c.Commit(t.Context()))
		}
	}
	check(t, c.Commit(t.Context()))
	n.WaitDepth("BACKLOG", 0)
}

func TestAReplicatedQueueManagerFailsOverWhenFull(t *testing.T) {
	testtier.Long(t)
	fullSizeOnly(t)
	group := testnet.NewReplicated(t, "QM1", "", nil)
	group.LimitMemory(groupLimit)
	group.Start()
	first := group.AwaitInSync()
	r := setUp(t, first)
	accepted := r.fillNumbered()
	t.Logf("%d messages were accepted", accepted)
	group.AwaitInSync()
	first.Recreate() // it must also copy the whole store
	first.Launch()
	var second *testnet.Node
	within(t, "another active instance", func() bool {
		i := slices.IndexFunc(group.Instances, func(n *testnet.Node) bool { return n.Status().Status == "Running" })
		if i >= 0 {
			second = group.Instances[i]
		}
		return i >= 0
	})
	drainNumbered(t, second, accepted)
	group.AwaitInSync().Put("BACKLOG", "again")
	for _, n := range group.Instances {
		t.Logf("the peak of an instance is %d MiB", n.PeakUnderLimit())
	}
}

func TestAFullMemberDoesNotStopItsGroup(t *testing.T) {
	testtier.Long(t)
	fullSizeOnly(t)
	full := testnet.New(t, "QM1", testnet.Options{Process: true, MemoryLimit: groupLimit, INI: defaultLog})
	other := testnet.New(t, "QM2", testnet.Options{Process: true})
	qsgtest.Start(t, full, other)
	full.MQSC("DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP) MAXDEPTH(999999)")
	other.WaitFor("DISPLAY QLOCAL(SHARED) QSGDISP(SHARED)", "QUEUE(SHARED)")
	other.MQSC("DEFINE QREMOTE(FAR) RNAME(DEEP) RQMNAME(QM1)")
	r := setUp(t, full)
	r.MQSC("DEFINE QLOCAL(DEEP)")
	var texts []string
	for i := range 1000 {
		texts = append(texts, fmt.Sprint(i))
	}
	r.Put("DEEP", texts[:300]...)
	accepted := r.fillNumbered()
	if err := connections.grow(r, connections.name); !isRefusal(err) {
		t.Fatal(err)
	}
	t.Logf("accepted %v", r.added)
	other.Put("FAR", texts[300:]...)
	other.Put("SHARED", texts...)
	other.MQSC("DEFINE QLOCAL(LATER) QSGDISP(SHARED) CFSTRUCT(APP)")
	full.WaitFor("DISPLAY QLOCAL(LATER) QSGDISP(SHARED)", "QUEUE(LATER)")
	if got := other.Drain("SHARED"); !slices.Equal(got, texts) {
		t.Errorf("the shared queue had %d messages", len(got))
	}
	if depth := full.Depth("DEEP"); depth == len(texts) {
		t.Error("intra-group queuing did not wait")
	}
	full.Stop()
	full.Start()
	r.endClients()
	drainNumbered(t, full, accepted)
	within(t, "the waiting messages", func() bool { return full.Depth("DEEP") >= len(texts) })
	full.WaitFor("DISPLAY QSTATUS(DEEP) UNCOM", "UNCOM(NO)")
	if got := full.Drain("DEEP"); !slices.Equal(got, texts) || full.Depth("DLQ")+other.Depth("DLQ") > 0 {
		t.Errorf("%d of %d messages have arrived, or there are dead letters", len(got), len(texts))
	}
	t.Logf("the peak is %d MiB", full.PeakUnderLimit())
}
