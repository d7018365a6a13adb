package qmgr

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

// deed is something that the test has done to a message, in the terms of a history.Event.
type deed struct {
	op, queue string
	step      int
	backedOut bool
}

// storyMessage is a message and all that has happened to it.
type storyMessage struct {
	id                  mqi.ID
	queue               string // blank once it has gone
	persistent, expires bool
	deeds               []deed
}

// storyRun does random things to messages, one in each step, and remembers them.
type storyRun struct {
	*rig
	random   *rand.Rand
	dir      string
	messages []*storyMessage
	steps    []time.Time // when each began
	lastKill int         // a step, or -1
}

var storyQueues = []string{"PLAIN", "CHOSEN", "HIGH", "DEAD"}

// start opens the queue manager with a new History on the same files, as a new process does.
func (r *storyRun) start() {
	h := history.New(history.Options{Settings: history.Settings{Queues: []string{"CHOSEN"}}, Dir: r.dir, FS: vfs.OS(), Clock: r.clk,
		Memory: 1 << 30, MemoryShort: func() bool { return false }, Report: func(error) {}})
	r.opt.History = h
	r.reopen()
	h.Start(HistorySource(r.m))
	h.Reader(bg) // waits for the first write
	r.clk.Advance(time.Millisecond)
}

func (r *storyRun) did(m *storyMessage, op, queue string) {
	m.deeds = append(m.deeds, deed{op: op, queue: queue, step: len(r.steps) - 1})
}

func (r *storyRun) removed(m *storyMessage, op string) {
	r.did(m, op, m.queue)
	m.queue = ""
}

// take gets a message in the connection's unit of work.
func (r *storyRun) take(c *Conn, m *storyMessage) (string, mqi.MD) {
	return r.get(c, r.openQ(c, m.queue, inOut), mqi.MQGMO_SYNCPOINT, func(md *mqi.MD, _ *mqi.GMO) { md.MsgID = m.id })
}

func (r *storyRun) putOn(c *Conn, m *storyMessage, queue string) {
	body, format, op := []byte("data"), mqi.MQFMT_STRING, "put"
	if queue == "DEAD" {
		header := mqi.DLH{Reason: int32(mqi.MQRC_Q_FULL), DestQName: "PLAIN", Format: format, Encoding: mqi.MQENC_NATIVE, CodedCharSetID: 1208}
		var err error
		body, err = header.Append(nil, mqi.Coding{Encoding: mqi.MQENC_NATIVE, CCSID: 1208})
		r.check(err)
		format, op = mqi.MQFMT_DEAD_LETTER_HEADER, "dead-letter"
	}
	m.id = r.put(c, r.openQ(c, queue, mqi.MQOO_OUTPUT), string(body), mqi.MQPMO_SYNCPOINT, func(md *mqi.MD) {
		md.MsgID, md.Format, md.Persistence = m.id, format, mqi.MQPER_NOT_PERSISTENT
		if m.persistent {
			persistent(md)
		}
		if m.expires {
			md.Expiry = 1
		}
	}).MsgID
	m.queue = queue
	r.did(m, op, queue)
}

// expire lets a message that has just been put expire.
func (r *storyRun) expire(c *Conn, m *storyMessage) {
	r.check(c.Commit(bg))
	r.clk.Advance(200 * time.Millisecond)
	_, _, err := tryGet(c, r.openQ(c, m.queue, inOut), 0, func(md *mqi.MD, _ *mqi.GMO) { md.MsgID = m.id })
	wantRC(r.t, err, mqi.MQRC_NO_MSG_AVAILABLE)
	r.removed(m, "expire")
	r.eventually("the expiry is recorded", func() bool {
		return slices.ContainsFunc(r.story(m).Events, func(e history.Event) bool { return e.Op == "expire" })
	})
}

// restartOrKill ends the queue manager. After a kill, the history lacks what it had not written.
func (r *storyRun) restartOrKill(kill bool) {
	mode := store.Immediate
	if kill {
		mode, r.lastKill = store.Preempt, len(r.steps)-1
		r.check(r.opt.History.Leave(func() error { return nil }))
	}
	r.end(mode)
	r.check(r.opt.History.Close())
	for _, m := range r.messages {
		if m.queue != "" && !m.persistent && (kill || m.queue != "HIGH") {
			r.removed(m, "discard")
		}
	}
	r.clk.Advance(time.Millisecond)
	r.start()
}

func (r *storyRun) step() {
	r.clk.Advance(time.Millisecond)
	r.steps = append(r.steps, r.clk.Now())
	queue, choice := storyQueues[r.random.IntN(len(storyQueues))], r.random.IntN(40)
	switch {
	case choice < 2:
		r.restartOrKill(choice == 0)
		return
	case choice < 7:
		r.check(r.m.Lookup(ClassQueue, queue).Queue.Clear(bg))
		for _, m := range r.messages {
			if m.queue == queue {
				r.removed(m, "clear")
			}
		}
		return
	}
	c := r.connect()
	defer func() { r.check(c.Disconnect(bg)) }()
	queued := slices.DeleteFunc(slices.Clone(r.messages), func(m *storyMessage) bool { return m.queue == "" })
	if choice < 22 || len(queued) == 0 {
		m := &storyMessage{persistent: r.random.IntN(2) == 0, expires: choice < 9}
		r.messages = append(r.messages, m)
		if r.putOn(c, m, queue); m.expires {
			r.expire(c, m)
		}
		r.check(c.Commit(bg))
		return
	}
	switch m := queued[r.random.IntN(len(queued))]; {
	case choice < 31: // a move, or the retry of a dead letter
		c.ActAsOperator(history.Move)
		r.take(c, m)
		r.removed(m, "move")
		r.putOn(c, m, queue)
	case choice < 33:
		r.take(c, m)
		r.did(m, "get", m.queue)
		m.deeds[len(m.deeds)-1].backedOut = true
		r.check(c.Backout(bg))
	default:
		r.take(c, m)
		r.removed(m, "get")
	}
	r.check(c.Commit(bg))
}

func (r *storyRun) story(m *storyMessage) history.Answer {
	answer, err := r.opt.History.Events(bg, history.Query{MsgIDs: []mqi.ID{m.id}})
	r.check(err)
	return answer
}

// compare checks that each event of a story has happened. It counts the events by kind, and the open ends.
func (r *storyRun) compare(m *storyMessage, seen map[string]int) {
	answer := r.story(m)
	var told []deed
	for _, e := range answer.Events {
		step := slices.IndexFunc(r.steps, func(began time.Time) bool { return began.After(e.Time) })
		if step < 0 {
			step = len(r.steps)
		}
		d := deed{op: e.Op, queue: e.Queue, step: step - 1, backedOut: e.Outcome == "backout"}
		if !slices.Contains(m.deeds, d) || slices.Contains(told, d) {
			r.t.Errorf("the story has %q in step %d, but the message had %+v", e.Text, d.step, m.deeds)
		}
		told = append(told, d)
		seen[e.Op]++
	}
	seen["not known"] += len(answer.Coverage.OpenEnds)
	if !m.persistent || m.deeds[0].step <= r.lastKill {
		return
	}
	for _, d := range m.deeds { // a persistent message's story is whole, or says that its end is not known
		if !slices.Contains(told, d) && (d.op != "clear" || len(answer.Coverage.OpenEnds) == 0) {
			r.t.Errorf("the story lacks %+v: %+v", d, answer)
		}
	}
}

func TestStoriesSayNothingFalse(t *testing.T) {
	testtier.Long(t)
	seen := map[string]int{}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &storyRun{rig: newRig(t, onDisk), random: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir(), lastKill: -1}
			for _, queue := range storyQueues {
				r.define("QLOCAL", queue, "NPMCLASS", map[bool]string{true: "HIGH", false: "NORMAL"}[queue == "HIGH"])
			}
			r.end(store.Immediate)
			r.start()
			defer func() { r.check(r.opt.History.Close()) }()
			for range 3 {
				for range 50 {
					r.step()
				}
				for _, m := range r.messages {
					r.compare(m, seen)
				}
			}
		})
	}
	for kind := range strings.SplitSeq("put,get,move,dead-letter,expire,clear,discard,not known", ",") {
		if seen[kind] == 0 {
			t.Errorf("no story has %q: %v", kind, seen)
		}
	}
}

func TestHistoryHasTheHighestDepthOfEachInterval(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	for range 3 {
		r.put(r.c, h, "x", 0)
	}
	r.all(r.c, h)
	var got []uint64
	for _, endInterval := range []bool{false, true, true} {
		HistorySource(r.m).EachQueue(endInterval, func(a history.Activity) {
			if a.Queue == "Q" {
				got = append(got, a.Highest)
			}
		})
	}
	if !slices.Equal(got, []uint64{3, 3, 0}) {
		t.Errorf("got %v, want 3 until the interval has ended", got)
	}
}
