package qmgr

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/missed"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// The stored keys of package catchup, which must not change.
const (
	behindPrefix    = "sub-behind/"
	clearPrefix     = "sub-clear/"
	deadLetteredKey = "sub-dead-lettered"
)

// till is a durable subscription to p/# whose queue takes four messages.
type till struct {
	*rig
}

func newTill(t *testing.T, commands ...string) till {
	r := till{newRig(t, started, onDisk)}
	r.ok("DEFINE QLOCAL(TILL) MAXDEPTH(4)")
	r.ok("DEFINE QLOCAL(DLQ)")
	r.ok("DEFINE SUB(TILL) TOPICSTR('p/#') DEST(TILL)")
	for _, command := range commands {
		r.ok(command)
	}
	return r
}

func (r till) retain(topic, values string, change ...func(*mqi.MD)) {
	for value := range strings.FieldsSeq(values) {
		r.pub(topic, value, mqi.MQPMO_RETAIN, change...)
	}
}

func (r till) clearAsMQTT(topic string) {
	r.t.Helper()
	client, err := r.m.subs.ConnectTopicClient(bg, admin, ConnectOptions{})
	wantRC(r.t, err, 0)
	wantRC(r.t, client.Publish(bg, nil, &TopicMessage{Topic: topic, Retain: true, Expiry: mqi.MQEI_UNLIMITED}, false), 0)
}

// expect catches up, and then empties the queue.
func (r till) expect(want string) {
	r.t.Helper()
	r.m.subs.catchUp.Round()
	h := openFor(r.t, r.c, "TILL", mqi.MQOO_INPUT_SHARED)
	defer r.close(r.c, h, 0)
	if got := r.all(r.c, h); got != want {
		r.t.Fatalf("the subscriber got %q, want %q", got, want)
	}
}

// expectBodies is expect for a subscriber that gets empty publications.
func (r till) expectBodies(want ...string) {
	r.t.Helper()
	r.m.subs.catchUp.Round()
	h := openFor(r.t, r.c, "TILL", mqi.MQOO_INPUT_SHARED)
	defer r.close(r.c, h, 0)
	var got []string
	for range r.m.Lookup(ClassQueue, "TILL").Queue.depth() {
		msg, err := mover.Get(bg, r.c, h, mover.Request{})
		wantRC(r.t, err, 0)
		_, data, _ := mqi.SplitProps(&msg.MD, msg.Data, false)
		got = append(got, string(data))
	}
	wantRC(r.t, r.c.Commit(bg), 0)
	if !slices.Equal(got, want) {
		r.t.Fatalf("the subscriber got %q, want %q", got, want)
	}
}

func (r till) expectCaughtUp() {
	r.t.Helper()
	r.expect("")
	stored := 0
	_ = r.m.RangeState(store.TableMeta, []byte(behindPrefix), func(_, _ []byte) error { stored++; return nil })
	if behind := r.m.subs.catchUp.Len(); behind+stored != 0 {
		r.t.Fatalf("%d subscriptions are behind, and %d are stored as such", behind, stored)
	}
}

// retry moves n dead letters to a queue, as the dead-letter handler does.
func (r till) retry(n int, to string) {
	r.t.Helper()
	r.beginRetry(n, to)
	wantRC(r.t, r.c.Commit(bg), 0)
}

func (r till) beginRetry(n int, to string) {
	r.t.Helper()
	h := openFor(r.t, r.c, "DLQ", mqi.MQOO_INPUT_SHARED)
	for range n {
		msg, err := mover.Get(bg, r.c, h, mover.Request{})
		wantRC(r.t, err, 0)
		md, _, body, err := xmitq.Exhume(&msg.MD, msg.Data)
		wantRC(r.t, err, 0)
		wantRC(r.t, mover.Put1(bg, r.c, mover.Destination{Queue: to}, md, body, mover.PutOptions{}), 0)
	}
}

func TestSubscriberCatchesUpAfterItsQueueRefusedARetainedValue(t *testing.T) {
	const withDeadQ = "ALTER QMGR DEADQ(DLQ)"
	for name, story := range map[string]func(*testing.T) till{
		"discarded copies": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4 5 6")
			r.expect("1 2 3 4")
			r.expect("6")
			return r
		},
		"a disabled queue": func(t *testing.T) till {
			r := newTill(t, "ALTER QLOCAL(TILL) PUT(DISABLED)")
			r.retain("p/a", "1 2")
			r.expect("")
			r.ok("ALTER QLOCAL(TILL) PUT(ENABLED)")
			r.expect("2")
			return r
		},
		"a later copy has arrived": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.retain("p/a", "6")
			r.expect("6")
			return r
		},
		"publications that are not retained": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4")
			r.pub("p/a", "5", 0)
			r.expect("1 2 3 4")
			return r
		},
		"a copy that can never fit": func(t *testing.T) till {
			r := newTill(t, "ALTER QLOCAL(TILL) MAXMSGL(3)")
			r.retain("p/a", "long")
			return r
		},
		"a refusal that is backed out": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4")
			r.pub("p/a", "5", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT)
			wantRC(t, r.c.Backout(bg), 0)
			r.expect("1 2 3 4")
			return r
		},
		"a refusal that commits late": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4")
			r.pub("p/a", "5", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT)
			r.expect("1 2 3 4")
			r.expect("")
			wantRC(t, r.c.Commit(bg), 0)
			r.expect("5")
			return r
		},
		"a later copy that is backed out": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.expect("5")
			r.retain("p/a", "6 7 8 9 10")
			r.expect("6 7 8 9")
			r.pub("p/a", "11", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT)
			r.expect("")
			wantRC(t, r.c.Backout(bg), 0)
			r.expect("10")
			return r
		},
		"a cleared value": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4 5")
			r.ok("CLEAR TOPICSTR('p/a') CLTRTYPE(RETAINED)")
			r.expect("1 2 3 4")
			return r
		},
		"a deleted subscription": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.ok("DELETE SUB(TILL)")
			return r
		},
		"retried dead letters": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5 6")
			r.expect("1 2 3 4")
			r.retain("p/a", "7")
			r.expect("7")
			r.retry(2, "TILL")
			r.expect("5 6")
			r.expect("7")
			return r
		},
		"a retry that ends with the current value": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5 6")
			r.expect("1 2 3 4")
			r.retry(2, "TILL")
			r.expect("5 6")
			return r
		},
		"dead letters that go to another queue": func(t *testing.T) till {
			r := newTill(t, withDeadQ, "DEFINE QLOCAL(OTHER)")
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.retain("p/a", "6")
			r.retry(1, "OTHER")
			r.expect("6")
			return r
		},
		"a retry behind an uncommitted value": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.retain("p/a", "6")
			r.expect("6")
			publisher := r.connectAs("publisher")
			wantRC(t, tryPub(publisher, "p/a", "7", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT), 0)
			r.retry(1, "TILL")
			r.expect("5")
			r.expect("")
			wantRC(t, publisher.Commit(bg), 0)
			r.expect("7 7")
			return r
		},
		"a retry that commits after a newer value": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5")
			r.expect("1 2 3 4")
			r.beginRetry(1, "TILL")
			wantRC(t, tryPub(r.connectAs("publisher"), "p/a", "6", mqi.MQPMO_RETAIN), 0)
			r.expect("6")
			wantRC(t, r.c.Commit(bg), 0)
			r.expect("5")
			r.expect("6")
			return r
		},
		"a retry in parts": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5 6 7")
			r.expect("1 2 3 4")
			for _, value := range []string{"5", "6", "7"} {
				r.retry(1, "TILL")
				r.expect(value)
			}
			return r
		},
		"a retry after the current value": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5 6")
			r.expect("1 2 3 4")
			r.expect("6")
			r.retry(2, "TILL")
			r.expect("5 6")
			return r
		},
		"one MsgId for all publications": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			sameID := func(md *mqi.MD) { md.MsgID[0] = 1 }
			r.retain("p/a", "1 2 3 4 5", sameID)
			r.expect("1 2 3 4")
			r.retain("p/a", "6", sameID)
			r.retry(1, "TILL")
			r.expect("6 5")
			r.expect("6")
			return r
		},
		"a restart that keeps nonpersistent values": func(t *testing.T) till {
			r := newTill(t, "ALTER QLOCAL("+RetainedQueue+") NPMCLASS(HIGH)", "ALTER QLOCAL(TILL) NPMCLASS(HIGH)")
			r.retain("p/b", "1")
			r.retain("p/a", "2 3 4 5")
			r.restart(store.Immediate)
			r.expect("1 2 3 4")
			r.expect("5")
			return r
		},
		"a crash": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/b", "1", persistent)
			r.retain("p/a", "2 3 4 5 6", persistent)
			r.restart(store.Preempt)
			r.expect("1 2 3 4")
			r.expect("6")
			return r
		},
		"a crash after a retry": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4 5", persistent)
			r.expect("1 2 3 4")
			r.retain("p/a", "6", persistent)
			r.expect("6")
			r.retry(1, "TILL")
			r.restart(store.Preempt)
			r.expect("5 6")
			return r
		},
		"a crash between prepare and commit": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/a", "1 2 3 4", persistent)
			publisher := r.xaConnect()
			wantXA(t, publisher.XAStart(bg, xid("1"), TMNoFlags), XAOK)
			wantRC(t, tryPub(publisher, "p/a", "5", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT, persistent), 0)
			wantXA(t, publisher.XAEnd(bg, xid("1"), TMSuccess), XAOK)
			wantXA(t, publisher.XAPrepare(bg, xid("1")), XAOK)
			r.restart(store.Preempt)
			r.expect("1 2 3 4")
			r.expect("")
			wantXA(t, r.xaConnect().XACommit(bg, xid("1"), TMNoFlags), XAOK)
			r.expect("5")
			return r
		},
		"a crash after a copy for a subscription that came after the prepare": func(t *testing.T) till {
			r := newTill(t, withDeadQ, "DELETE SUB(TILL)", "ALTER QLOCAL(TILL) PUT(DISABLED)")
			publisher := r.xaConnect()
			wantXA(t, publisher.XAStart(bg, xid("1"), TMNoFlags), XAOK)
			wantRC(t, tryPub(publisher, "p/a", "1", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT, persistent), 0)
			wantXA(t, publisher.XAEnd(bg, xid("1"), TMSuccess), XAOK)
			wantXA(t, publisher.XAPrepare(bg, xid("1")), XAOK)
			r.ok("DEFINE SUB(TILL) TOPICSTR('p/#') DEST(TILL)")
			wantXA(t, publisher.XACommit(bg, xid("1"), TMNoFlags), XAOK)
			r.restart(store.Preempt)
			r.ok("ALTER QLOCAL(TILL) PUT(ENABLED)")
			r.expect("1")
			return r
		},
		"an MQTT client's clear": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4")
			r.clearAsMQTT("p/a")
			r.expect("1 2 3 4")
			r.m.subs.catchUp.Round()
			if depth := r.m.Lookup(ClassQueue, "TILL").Queue.depth(); depth != 1 {
				t.Fatalf("%d messages follow, want the empty one", depth)
			}
			r.expect("")
			return r
		},
		"a value after an MQTT client's clear": func(t *testing.T) till {
			r := newTill(t)
			r.retain("p/a", "1 2 3 4")
			r.clearAsMQTT("p/a")
			r.retain("p/a", "5")
			r.expect("1 2 3 4")
			r.expect("5")
			return r
		},
		"a restart": func(t *testing.T) till {
			r := newTill(t, withDeadQ)
			r.retain("p/b", "1", persistent)
			r.retain("p/a", "2 3 4 5 6", persistent)
			r.restart(store.Immediate)
			r.expect("1 2 3 4")
			r.expect("6")
			return r
		},
	} {
		t.Run(name, func(t *testing.T) { story(t).expectCaughtUp() })
	}
}

func TestSubscriberEndsOnTheClearOfAnMQTTClient(t *testing.T) {
	const clearTopic = "CLEAR TOPICSTR('p/a') CLTRTYPE(RETAINED)"
	// deadLettered leaves the value 5 on the dead-letter queue, and a subscriber that has caught up.
	deadLettered := func(t *testing.T) till {
		r := newTill(t, "ALTER QMGR DEADQ(DLQ)")
		r.retain("p/a", "1 2 3 4 5", persistent)
		r.expect("1 2 3 4")
		r.expect("5")
		r.expectCaughtUp()
		return r
	}
	missedClear := func(t *testing.T, commands ...string) till {
		r := newTill(t, commands...)
		r.retain("p/a", "1 2 3 4", persistent)
		r.clearAsMQTT("p/a")
		return r
	}
	stories := map[string]func(*testing.T) till{
		"a retry": func(t *testing.T) till {
			r := deadLettered(t)
			r.clearAsMQTT("p/a")
			r.expectBodies("")
			r.retry(1, "TILL")
			r.expectBodies("5")
			r.expectBodies("")
			return r
		},
		"a retry that commits after the clear": func(t *testing.T) till {
			r := deadLettered(t)
			r.beginRetry(1, "TILL")
			r.clearAsMQTT("p/a")
			wantRC(t, r.c.Commit(bg), 0)
			r.expectBodies("5", "")
			r.expectBodies("") // a waiting subscriber would have had the first one before the 5
			return r
		},
		"a retry that ends with the clear": func(t *testing.T) till {
			r := newTill(t, "ALTER QMGR DEADQ(DLQ)")
			r.retain("p/a", "1 2 3 4 5")
			r.clearAsMQTT("p/a")
			r.expect("1 2 3 4")
			r.expectBodies("")
			r.retry(2, "TILL")
			r.expectBodies("5", "")
			r.expectBodies()
			return r
		},
		"a retry of a later publication": func(t *testing.T) till {
			r := deadLettered(t)
			r.ok("CLEAR QLOCAL(DLQ)")
			r.clearAsMQTT("p/a")
			r.clk.Advance(time.Second)
			for _, value := range []string{"6", "7", "8", "9"} {
				r.pub("p/a", value, 0)
			}
			r.expectBodies("", "6", "7", "8")
			r.retry(1, "TILL")
			r.expectBodies("9")
			r.expectBodies()
			return r
		},
		"a retry after a new value": func(t *testing.T) till {
			r := deadLettered(t)
			r.clearAsMQTT("p/a")
			r.retain("p/a", "6")
			r.retry(1, "TILL")
			r.expectBodies("", "6", "5")
			r.expectBodies("6")
			return r
		},
		"a retry after CLEAR TOPICSTR": func(t *testing.T) till {
			r := deadLettered(t)
			r.ok(clearTopic)
			r.retry(1, "TILL")
			r.expectBodies("5")
			r.expectBodies()
			return r
		},
		"a missed value that CLEAR TOPICSTR has removed": func(t *testing.T) till {
			r := deadLettered(t)
			r.clearAsMQTT("p/a")
			r.retain("p/a", "6 7 8 9")
			r.ok(clearTopic)
			r.expectBodies("", "6", "7", "8")
			r.expectBodies()
			return r
		},
	}
	for name, mode := range map[string]store.StopMode{"restart": store.Immediate, "crash": store.Preempt} {
		restart := func(r till) {
			r.check(r.m.SubmitState(StateEntry{Table: store.TableMeta, Key: []byte("flush")}).Wait(bg)) // the writes before it are durable
			r.restart(mode)
		}
		stories["a "+name+" before the clear, and one before the retry"] = func(t *testing.T) till {
			r := deadLettered(t)
			restart(r)
			r.clearAsMQTT("p/a")
			r.expectBodies("")
			restart(r)
			r.retry(1, "TILL")
			r.expectBodies("5")
			r.expectBodies("")
			return r
		}
		stories["a "+name+" of data that does not record the dead letter"] = func(t *testing.T) till {
			r := deadLettered(t)
			r.m.SubmitState(StateEntry{Table: store.TableMeta, Key: []byte(deadLetteredKey)})
			restart(r)
			r.clearAsMQTT("p/a")
			r.expectBodies("")
			restart(r)
			r.retry(1, "TILL")
			r.expectBodies("5")
			r.expectBodies("")
			return r
		}
		stories["a "+name+" after the retry"] = func(t *testing.T) till {
			r := deadLettered(t)
			r.clearAsMQTT("p/a")
			r.expectBodies("")
			restart(r)
			r.retry(1, "TILL")
			restart(r)
			r.expectBodies("5", "")
			return r
		}
		stories["a "+name+" after a missed clear"] = func(t *testing.T) till {
			r := missedClear(t)
			restart(r)
			restart(r)
			r.expect("1 2 3 4")
			r.expectBodies("")
			return r
		}
		stories["a "+name+" after a missed clear and a new value"] = func(t *testing.T) till {
			r := missedClear(t, "ALTER QMGR DEADQ(DLQ)")
			r.retain("p/a", "5", persistent)
			restart(r)
			r.expect("1 2 3 4")
			r.expectBodies("5")
			return r
		}
		stories["a "+name+" after CLEAR TOPICSTR has removed that value"] = func(t *testing.T) till {
			r := missedClear(t)
			r.expect("1 2 3 4")
			r.retain("p/a", "5", persistent)
			r.ok(clearTopic)
			restart(r)
			r.expectBodies("5")
			r.expectBodies()
			return r
		}
		stories["a "+name+" after a clear that has arrived"] = func(t *testing.T) till {
			r := missedClear(t, "ALTER QMGR DEADQ(DLQ)")
			r.expect("1 2 3 4")
			r.expectBodies("")
			r.expectCaughtUp()
			restart(r)
			r.retain("p/b", "1 2 3 4 5", persistent)
			restart(r)
			r.expect("1 2 3 4")
			r.expectBodies("5")
			return r
		}
	}
	for name, story := range stories {
		t.Run(name, func(t *testing.T) { story(t).expectCaughtUp() })
	}
}

func TestStartRemovesStoredClearsThatNobodyNeeds(t *testing.T) {
	stored := func(r till) (entries int) {
		r.check(r.m.SubmitState(StateEntry{Table: store.TableMeta, Key: []byte("flush")}).Wait(bg))
		r.check(r.m.RangeState(store.TableMeta, []byte(clearPrefix), func(_, _ []byte) error { entries++; return nil }))
		return entries
	}
	missClear := func(r till) {
		r.retain("p/a", "1 2 3 4", persistent)
		r.clearAsMQTT("p/a")
	}
	for name, c := range map[string]struct {
		deadQueue     string
		story         func(till)
		before, after int
	}{
		"it has arrived": {"' '", func(r till) {
			missClear(r)
			r.expect("1 2 3 4")
			r.expectBodies("")
			r.expectCaughtUp()
		}, 1, 0},
		"a value has replaced it": {"DLQ", func(r till) {
			missClear(r)
			r.expect("1 2 3 4")
			r.retain("p/a", "5", persistent)
			r.expect("5")
			r.expectCaughtUp()
		}, 1, 0},
		"it is beyond the bound": {"DLQ", func(r till) {
			head := msghead.Encode(&msghead.Head{MD: mqi.DefaultMD()})
			r.m.SubmitState(StateEntry{store.TableMeta, []byte(deadLetteredKey), []byte{1}})
			for i := range 5 {
				topic := strings.Repeat("x", missed.MaxBytes/4-1000+i)
				sum := sha256.Sum256([]byte(topic))
				value := binary.BigEndian.AppendUint32([]byte{1, 0, 0, 0, 0, 0, 0, 0, 0}, uint32(len(topic))) // version 1 and number 0
				key := append([]byte(clearPrefix), sum[:]...)
				r.m.SubmitState(StateEntry{store.TableMeta, key, slices.Concat(value, []byte(topic), head)})
			}
		}, 5, 4},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTill(t, "ALTER QMGR DEADQ("+c.deadQueue+")")
			c.story(r)
			before := stored(r)
			r.restart(store.Immediate)
			if after := stored(r); before != c.before || after != c.after {
				t.Errorf("%d entries became %d, want %d and %d", before, after, c.before, c.after)
			}
		})
	}
}

func TestKeptClearIsEncodedOnceForAllSubscribers(t *testing.T) {
	r := newTill(t)
	for i := range 50 {
		r.ok(fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('wide') DEST(DLQ)", i))
	}
	allocations := func() float64 { return testing.AllocsPerRun(10, func() { r.clearAsMQTT("wide") }) }
	ordinary := allocations()
	r.m.subs.catchUp.KeepLaterClears(nil)
	if kept := allocations(); kept >= ordinary+50 {
		t.Errorf("a clear has %v allocations, and %v once it is kept", ordinary, kept)
	}
}

func TestSubscriberCatchesUpWithMoreTopicsThanAreListed(t *testing.T) {
	r := newTill(t, "ALTER QLOCAL(TILL) PUT(DISABLED)")
	const length = 10000
	var want []string
	for i := range missed.MaxBytes/length + 50 {
		want = append(want, fmt.Sprintf("%04d", i))
		r.retain("p/"+want[i]+strings.Repeat("x", length), want[i])
	}
	r.ok("ALTER QLOCAL(TILL) PUT(ENABLED) MAXDEPTH(5000)")
	r.m.subs.catchUp.Round()
	got := strings.Fields(r.all(r.c, openFor(t, r.c, "TILL", mqi.MQOO_INPUT_SHARED)))
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the subscriber got %v", got)
	}
	r.expectCaughtUp()
}

// A publisher, a slow subscriber and the catching up run side by side.
func TestValuesOfASlowSubscriberNeverGoBackwards(t *testing.T) {
	const topics, units = 3, 1500
	r := newTill(t)
	var published atomic.Bool
	var workers sync.WaitGroup
	defer workers.Wait()
	defer published.Store(true)
	workers.Go(func() {
		for !published.Load() {
			r.m.subs.catchUp.Round()
		}
	})
	var retained, last [topics]int
	workers.Go(func() {
		defer published.Store(true)
		random, publisher := rand.New(rand.NewPCG(1, 2)), r.connectAs("publisher")
		for value := 1; value <= units; value++ {
			topic, syncpoint := random.IntN(topics), []int32{0, mqi.MQPMO_SYNCPOINT}[random.IntN(2)]
			err := tryPub(publisher, fmt.Sprint("p/", topic), strconv.Itoa(value*topics+topic), mqi.MQPMO_RETAIN|syncpoint)
			end := publisher.Commit
			if syncpoint != 0 && random.IntN(3) == 0 {
				end = publisher.Backout
			} else {
				retained[topic] = value*topics + topic
			}
			if failed := end(bg); failed != nil || err != nil {
				t.Error(err, failed)
			}
		}
	})
	h := openFor(t, r.c, "TILL", mqi.MQOO_INPUT_SHARED)
	read := func() {
		for text := range strings.FieldsSeq(r.all(r.c, h)) {
			value, _ := strconv.Atoi(text)
			if value <= last[value%topics] {
				t.Fatalf("%d came after %d", value, last[value%topics])
			}
			last[value%topics] = value
		}
	}
	for !published.Load() {
		read()
	}
	workers.Wait()
	for range topics {
		read()
		r.m.subs.catchUp.Round()
	}
	if read(); last != retained {
		t.Errorf("the subscriber ended on %v, want %v", last, retained)
	}
}
