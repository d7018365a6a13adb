package qmgr

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// openReplicated opens the rig's store again with replication.
func (r *rig) openReplicated(replication Replication) {
	r.t.Helper()
	options := r.m.opt
	r.end(store.Immediate)
	options.Store, options.Replication = r.openStore(), replication
	var err error
	if r.m, err = Open(options); err != nil {
		r.t.Fatal(err)
	}
	r.c = r.connect()
}

func TestNothingIsServedWithoutTheLease(t *testing.T) {
	var lost atomic.Bool
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	r.openReplicated(Replication{Lease: func() bool { return !lost.Load() }})
	_, err := r.putBy("Q", "served")
	wantRC(t, err, 0)

	lost.Store(true)
	wantRC(t, r.c.Commit(bg), mqi.MQRC_CONNECTION_BROKEN)
	_, err = r.m.Connect(bg, auth.System("QM1"), ConnectOptions{})
	wantRC(t, err, mqi.MQRC_Q_MGR_NOT_AVAILABLE)
	if reply := r.m.Execute(bg, &attr.Command{Verb: "PING", Object: "QMGR"}, auth.System("QM1")); !reply.Failed() {
		t.Error("a command ran without the lease")
	}
}

func TestIdentifiersCountFromTheEpoch(t *testing.T) {
	r := newRig(t, onDisk)
	epoch := r.clk.Now().Add(time.Hour).Truncate(time.Second)
	r.openReplicated(Replication{Epoch: epoch})
	if id := r.m.newID("AMQ "); int64(binary.BigEndian.Uint32(id[16:])) != epoch.Unix() {
		t.Errorf("message identifier %x", id)
	}
	if serial := r.m.subs.serial.Load(); serial != uint64(epoch.UnixNano()) {
		t.Errorf("subscription number %d", serial)
	}
}
