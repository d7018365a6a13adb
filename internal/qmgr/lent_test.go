package qmgr

import (
	"bytes"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

const longBody = store.MaxKept + 1

// lend puts a persistent message of n bytes, and overwrites the body afterwards.
func (r *rig) lend(h Handle, n int, opts int32, change func(*mqi.MD)) string {
	r.t.Helper()
	md, pmo, body := mqi.DefaultMD(), mqi.DefaultPMO(), bytes.Repeat([]byte("a"), n)
	md.Persistence, pmo.Options = mqi.MQPER_PERSISTENT, opts
	if change != nil {
		change(&md)
	}
	wantRC(r.t, r.c.PutBy(bg, r, h, &md, &pmo, body, true), 0)
	defer clear(body)
	return string(body)
}

// next returns the data of the queue's first message.
func (r *rig) next(queue string) string {
	r.t.Helper()
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	data, _, err := r.c.Get(bg, r.openQ(r.c, queue, mqi.MQOO_INPUT_SHARED), &md, &gmo, 1<<20)
	wantRC(r.t, err, 0)
	return string(data)
}

func TestLentPersistentBodyIsNotKept(t *testing.T) {
	for name, options := range map[string][]rigOption{"memory": nil, "disk": {onDisk}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, options...)
			r.define("QLOCAL", "Q")
			r.define("QLOCAL", "REPLY")
			r.define("QLOCAL", "COPY")
			r.define("QLOCAL", "STREAMED", "STREAMQ", "COPY")
			q := r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
			holds := func(what, want string, queues ...string) {
				t.Helper()
				for _, queue := range queues {
					if r.next(queue) != want {
						t.Errorf("%s: the message on %s has changed", what, queue)
					}
				}
			}
			holds("short", r.lend(q, 100, 0, nil), "Q")
			holds("long", r.lend(q, longBody, 0, nil), "Q")
			holds("streamed", r.lend(r.openQ(r.c, "STREAMED", mqi.MQOO_OUTPUT), longBody, 0, nil), "STREAMED", "COPY")
			holds("reported", r.lend(q, longBody, 0, func(md *mqi.MD) {
				md.Report, md.ReplyToQ = mqi.MQRO_COA_WITH_FULL_DATA, "REPLY"
			}), "Q", "REPLY")
			want := r.lend(q, longBody, mqi.MQPMO_SYNCPOINT, nil)
			wantRC(t, r.c.Commit(bg), 0)
			holds("syncpoint", want, "Q")
		})
	}
}

// The reader of a socket repeats puts, and must not wait for the disk then.
func TestLentPersistentHandoff(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	x, units := r.takes("Q", 100, 0), r.submits(nil)
	want := r.lend(r.openQ(r.c, "Q", mqi.MQOO_OUTPUT), 100, mqi.MQPMO_ASYNC_RESPONSE|mqi.MQPMO_NEW_MSG_ID, nil)
	if strings.Join(x.got, " ") != want || *units != 1 || r.c.Repeats() {
		t.Errorf("taken %q in %d units, repeats %v", x.got, *units, r.c.Repeats())
	}
}

func TestGetRecyclesOnlyWhatNobodyKeeps(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	r.define("QLOCAL", "REPLY")
	var given []byte
	c := r.connect()
	c.opt.Recycle = func(buf []byte) { given = buf[:cap(buf)] }
	in, out := r.openQ(c, "Q", mqi.MQOO_INPUT_SHARED), r.openQ(r.c, "Q", mqi.MQOO_OUTPUT)
	w := c.NewWaiting(&taker{})
	for _, report := range []int32{0, mqi.MQRO_COD_WITH_FULL_DATA} {
		want := r.lend(out, longBody, 0, func(md *mqi.MD) { md.Report, md.ReplyToQ = report, "REPLY" })
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		gmo.Options, given = mqi.MQGMO_SYNCPOINT, nil
		data, _, state, err := w.Get(in, &md, &gmo, longBody)
		if state == GetBlocks {
			data, _, _, err = w.Finish()
		}
		if err != nil || string(data) != want {
			t.Fatalf("report %d: %d bytes, %v", report, len(data), err)
		}
		if recycled := given != nil && &given[0] == &data[0]; recycled != (report == 0) {
			t.Errorf("report %d: recycled %v", report, recycled)
		}
		clear(given)
		wantRC(t, c.Commit(bg), 0)
		if report != 0 && r.next("REPLY") != want {
			t.Error("the report's data has changed")
		}
	}
}
