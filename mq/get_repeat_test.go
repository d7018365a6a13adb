package mq_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
	"github.com/qmgrd/qmgrd/mq/mqtest"
)

// losesReply breaks the connection in place of the first reply that holds the text "payment".
type losesReply struct {
	net.Conn
	lost *atomic.Bool
}

func (c losesReply) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if bytes.Contains(p[:n], []byte("payment")) && !c.lost.Swap(true) {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func TestInterruptedGetNeverLosesAMessageSilently(t *testing.T) {
	s := mqtest.Start(t, "DEFINE QLOCAL(Q) DEFPSIST(YES)")
	for name, c := range map[string]struct {
		mode mq.OpenMode
		get  mq.GetOptions
		want error
	}{
		"without a wait": {0, mq.GetOptions{}, mq.CallInterrupted},
		"waiting":        {0, mq.GetOptions{Wait: mq.Forever}, nil},
		"reading ahead":  {mq.ReadAhead, mq.GetOptions{Wait: mq.Forever}, mq.CallInterrupted},
	} {
		var lost atomic.Bool
		o := s.Options()
		o.Reconnect, o.Dial = &mq.Reconnect{}, func(_ context.Context, network, addr string) (net.Conn, error) {
			nc, err := net.Dial(network, addr)
			return losesReply{nc, &lost}, err
		}
		conn, err := mq.Connect(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		other := open(t, s.Connect(t), "Q", mq.InputShared|mq.Output)
		put(t, other, mq.PutOptions{}, "payment")
		m, err := open(t, conn, "Q", mq.InputShared|c.mode).Get(ctx, c.get)
		if !errors.Is(err, c.want) || err == nil && string(m.Body) != "payment" || !lost.Load() {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
		conn.Close()
		if left := take(t, other, mq.GetOptions{}); left != "" {
			t.Errorf("%s: %q is still queued", name, left)
		}
	}
}

// refusesCommit turns the first reply to MQCMIT into that of a queue manager that is stopping.
type refusesCommit struct {
	net.Conn
	refused *atomic.Bool
}

func (c refusesCommit) Read(p []byte) (int, error) {
	const length, typeAt, codesAt = 52, 17, 40
	n, err := c.Conn.Read(p)
	if n == length && wire.Type(p[typeAt]) == wire.MQCMIT.Reply() && !c.refused.Swap(true) {
		binary.LittleEndian.PutUint32(p[codesAt:], uint32(mq.Failed))
		binary.LittleEndian.PutUint32(p[codesAt+4:], uint32(mq.QMgrStopping))
	}
	return n, err
}

func connectRefusingCommit(t *testing.T) (*mq.Conn, *mq.Queue) {
	var refused atomic.Bool
	o := mqtest.Start(t, "DEFINE QLOCAL(Q)").Options()
	o.Reconnect, o.Dial = &mq.Reconnect{}, func(_ context.Context, network, addr string) (net.Conn, error) {
		nc, err := net.Dial(network, addr)
		return refusesCommit{nc, &refused}, err
	}
	conn, err := mq.Connect(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn, open(t, conn, "Q", mq.InputShared|mq.Output)
}

func TestRefusedCommitIsNotRepeatedOnANewConnection(t *testing.T) {
	conn, q := connectRefusingCommit(t)
	put(t, q, mq.PutOptions{Syncpoint: true}, "payment")
	if err := conn.Commit(ctx); !errors.Is(err, mq.CallInterrupted) {
		t.Errorf("the commit gave %v", err)
	}
}

func TestInterruptedGetStillReportsTruncation(t *testing.T) {
	_, q := connectRefusingCommit(t)
	put(t, q, mq.PutOptions{}, "payment")
	o := mq.GetOptions{Wait: mq.Forever, MaxLength: 3}
	if m, err := q.Get(ctx, o); m != nil || !errors.Is(err, mq.TruncatedFailed) {
		t.Fatalf("without Truncate: %v, %v", m, err)
	}
	o.Truncate = true
	if m, err := q.Get(ctx, o); m == nil || !errors.Is(err, mq.TruncatedAccepted) || !errors.Is(err, mq.CallInterrupted) {
		t.Errorf("with Truncate: %v, %v", m, err)
	}
}

func TestSyncpointInFlagsIsRefusedAndNotCommitted(t *testing.T) {
	_, q := connectRefusingCommit(t)
	put(t, q, mq.PutOptions{}, "payment")
	if m, err := q.Get(ctx, mq.GetOptions{Wait: mq.Forever, Flags: mqi.MQGMO_SYNCPOINT}); m != nil || !errors.Is(err, mq.Reason(mqi.MQRC_OPTIONS_ERROR)) {
		t.Errorf("%v, %v", m, err)
	}
}
