package qmgr

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// fillMegabytes puts persistent messages that count as exactly 1 MiB each.
func (r *rig) fillMegabytes(queue string, n int) Handle {
	r.t.Helper()
	h := r.openQ(r.c, queue, mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	for range n {
		r.put(r.c, h, strings.Repeat("x", megabyte-512), 0, persistent)
	}
	return h
}

func (r *rig) wantSize(queue, want string) {
	r.t.Helper()
	status := r.m.Lookup(ClassQueue, queue).Queue.StatusItems()
	if got := status["CURFSIZE"] + " of " + status["CURMAXFS"]; got != want {
		r.t.Errorf("%s holds %s, want %s", queue, got, want)
	}
}

func TestMAXFSIZERefusesEveryKindOfPut(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(Q) MAXFSIZE(20)")
	r.ok("DEFINE QLOCAL(STREAMED) STREAMQ(Q) STRMQOS(MUSTDUP)")
	r.ok("DEFINE TOPIC(T) TOPICSTR('t') USEDLQ(NO)")
	r.ok("DEFINE QALIAS(PUBLISHED) TARGTYPE(TOPIC) TARGET(T)")
	r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(Q)")
	r.fillMegabytes("Q", 20)
	for name, want := range map[string]mqi.RC{
		"Q": mqi.MQRC_Q_SPACE_NOT_AVAILABLE, "STREAMED": mqi.MQRC_Q_SPACE_NOT_AVAILABLE, "PUBLISHED": mqi.MQRC_PUBLICATION_FAILURE,
	} {
		for _, options := range []int32{0, mqi.MQPMO_SYNCPOINT} {
			_, err := tryPut(r.c, r.openQ(r.c, name, mqi.MQOO_OUTPUT), "", options, persistent)
			wantRC(t, err, want)
		}
	}
	r.wantSize("Q", "20 of 20")
	r.wantSize("STREAMED", "0 of 267386880")
	if r.m.DiskFull() {
		t.Error("a full queue counts as a full disk")
	}
}

func TestMAXFSIZECountsUncommittedGetsEvenForAWaitingGetter(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q", "MAXFSIZE", "20")
	h := r.fillMegabytes("Q", 20)
	for range 20 {
		r.get(r.c, h, mqi.MQGMO_SYNCPOINT)
	}
	r.takes("Q", 100, 0)
	_, err := r.putBy("Q", "x")
	wantRC(t, err, mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	wantRC(t, r.c.Commit(bg), 0)
	r.wantSize("Q", "0 of 20")
	_, err = r.putBy("Q", "x")
	wantRC(t, err, 0)
}

func TestQueueOverMAXFSIZEKeepsItsMessagesAndWarns(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q", "DEFPSIST", "YES")
	r.putWithProp(r.fillMegabytes("Q", 20), "long", strings.Repeat("x", megabyte))
	r.alter(ClassQueue, "Q", "MAXFSIZE", "20")
	r.wantSize("Q", "23 of 20") // the property counts as 2 MiB
	r.restart(store.Preempt)
	r.wantSize("Q", "23 of 20")
	if log := r.log.String(); r.depth("Q") != 21 || strings.Count(log, "AMQ7495W") != 1 || !strings.Contains(log, "queue Q holds 23 MiB") {
		t.Errorf("depth %d, log:\n%s", r.depth("Q"), log)
	}
	h := r.openQ(r.c, "Q", inOut)
	_, err := tryPut(r.c, h, "x", 0)
	wantRC(t, err, mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	r.alter(ClassQueue, "Q", "MAXFSIZE", "DEFAULT")
	r.put(r.c, h, "x", 0)
}

func TestBatchCrowdsAQueueNearMAXFSIZE(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q", "MAXFSIZE", "20")
	for _, want := range []bool{false, true} {
		h, before := r.fillMegabytes("Q", 8), r.c.Mark()
		r.put(r.c, h, "x", mqi.MQPMO_SYNCPOINT)
		if got := r.c.Crowds(before, 50); got != want {
			t.Errorf("at depth %d, Crowds is %v", r.depth("Q"), got)
		}
	}
}

func TestUnitOfWorkCanDoubleOnlyWithAmpleRoom(t *testing.T) {
	for _, c := range []struct {
		maxDepth        string
		megabytes, puts int
		want            bool
	}{
		{"15", 0, 10, false}, {"49", 0, 10, false}, {"50", 0, 10, true}, {"100", 0, 50, true}, {"100", 0, 51, false},
		{"5000", 8, 1, true}, {"5000", 11, 1, false},
	} {
		r := newRig(t)
		r.define("QLOCAL", "Q", "MAXFSIZE", "20", "MAXDEPTH", c.maxDepth)
		h := r.fillMegabytes("Q", c.megabytes)
		for range c.puts {
			r.put(r.c, h, "x", mqi.MQPMO_SYNCPOINT)
		}
		if got := r.c.CanDouble(40); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestFullDiskNamesTheLargestQueues(t *testing.T) {
	r := newRig(t)
	for i, size := range []int{1, 3, 1, 2, 1, 1} {
		name := fmt.Sprint("Q", i)
		r.define("QLOCAL", name)
		r.fillMegabytes(name, size)
	}
	r.submits(store.ErrFull)
	_, err := r.putBy("Q0", "x", persistent)
	r.fault.fail = nil
	wantRC(t, err, mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
	if log := r.log.String(); !strings.Contains(log, "Q1 (3 MiB), Q3 (2 MiB), Q0 (") || !strings.Contains(log, "Q4 (1 MiB)") || strings.Contains(log, "Q5 (") {
		t.Error(log)
	}
}
