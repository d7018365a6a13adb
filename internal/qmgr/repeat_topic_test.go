package qmgr

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/store"
)

// topicTwin is one of two queue managers that are given the same calls. Only one has fast paths.
type topicTwin struct {
	*rig
	publisher *Conn
	mqtt      *TopicClient
	lastKind  string
	repeated  int
	mayRepeat int // publications of mqtt
	ids       map[mqi.ID]int
	seen      []string // everything that applications and operators have seen
}

func newTopicTwin(t *testing.T, options ...rigOption) *topicTwin {
	w := &topicTwin{rig: newRig(t, append(options, started)...), ids: map[mqi.ID]int{}}
	for _, command := range []string{"ALTER QMGR STATMQI(ON) MAXMSGL(32768)", "DEFINE QLOCAL(OUT)", "DEFINE QLOCAL(R)",
		"DEFINE TOPIC(A) TOPICSTR('a')", "DEFINE TOPIC(AB) TOPICSTR('a/b')", "SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('pub') AUTHADD(CONNECT)",
		"SET AUTHREC PROFILE(A) OBJTYPE(TOPIC) PRINCIPAL('pub') AUTHADD(PUB)"} {
		w.ok(command)
	}
	var err error
	user := auth.Identity{User: "pub", UID: 1002, Groups: []string{"staff"}}
	w.publisher, err = w.m.Connect(bg, user, ConnectOptions{ApplName: "publisher"})
	wantRC(t, err, 0)
	w.mqtt, err = w.m.subs.ConnectTopicClient(bg, user, ConnectOptions{ApplName: "mqtt"})
	wantRC(t, err, 0)
	return w
}

func (w *topicTwin) see(what ...any) { w.seen = append(w.seen, fmt.Sprintln(what...)) }

// publish calls as the protocol does: an MQPUT1 with the descriptors of the last one is repeated.
func (w *topicTwin) publish(topic, kind string, options int32, body []byte) {
	md, pmo := repeated()
	putKinds[kind](&md, &pmo)
	pmo.Options |= options
	kind, last := fmt.Sprint(kind, options), w.lastKind
	w.lastKind = kind
	lent := bytes.Clone(body)
	defer clear(lent)
	if kind == last {
		if done, _ := w.publisher.Repeat(w, topic, lent); done {
			w.repeated++
			return
		}
	}
	err := w.publisher.Put1By(bg, w, topicOD(topic), &md, &pmo, body)
	if _, rc := mqi.Reason(err); pmo.Options&mqi.MQPMO_ASYNC_RESPONSE == 0 {
		w.see(topic, rc, w.describe(md), pmo)
	}
}

// publishByMQTT sends a message whose kind decides its properties, expiry and persistence.
func (w *topicTwin) publishByMQTT(topic, kind string, retain bool, body []byte) {
	m := &TopicMessage{Topic: topic, Body: body, Lent: true, Expiry: mqi.MQEI_UNLIMITED, Retain: retain, Persistent: kind == "old"}
	switch kind {
	case "new ids":
		m.Properties = mqi.EncodeProps([]mqi.Property{{Name: "usr.kind", Value: mqi.PropString(kind), PD: mqi.DefaultPD()}})
	case "expires":
		m.Expiry = 1000
	}
	if w.mqtt.repeats(m) {
		w.mayRepeat++
	}
	w.see(topic, w.mqtt.Publish(bg, w, m, false))
	clear(body)
}

// describe numbers the identifiers that the queue manager has made.
func (w *topicTwin) describe(md mqi.MD) string {
	for _, id := range []*mqi.ID{&md.MsgID, &md.CorrelID} {
		if bytes.HasPrefix(id[:], []byte("AMQ ")) {
			if w.ids[*id] == 0 {
				w.ids[*id] = len(w.ids) + 1
			}
			*id = mqi.ID{255, byte(w.ids[*id] >> 8), byte(w.ids[*id])}
		}
	}
	return fmt.Sprintf("%+v", md)
}

func (w *topicTwin) drain(h Handle) {
	for {
		text, md, err := tryGet(w.c, h, mqi.MQGMO_PROPERTIES_FORCE_MQRFH2)
		if _, rc := mqi.Reason(err); err != nil {
			w.see(rc)
			return
		}
		w.see(text, w.describe(md))
	}
}

// look makes no call on the publisher's connection.
func (w *topicTwin) look() {
	queue, sub := w.managed(w.c, "#", 0, func(sd *mqi.SD) { sd.Options |= mqi.MQSO_SET_CORREL_ID })
	w.drain(queue)
	w.close(w.c, sub, 0)
	w.close(w.c, queue, 0)
	out := openFor(w.t, w.c, "OUT", mqi.MQOO_INPUT_SHARED)
	w.drain(out)
	w.close(w.c, out, 0)
	w.see(w.m.discards.Count(discard.NoSubscriber), w.m.look.all.Load(), w.m.subs.tree.Count(), w.m.subs.tree.RetainedCount())
}

func (w *topicTwin) asyncStatus() {
	status, err := w.publisher.Stat(mqi.MQSTAT_TYPE_ASYNC_ERROR)
	w.see(status, err)
}

// topicChanges happen between publications. One alternative of each {…} is chosen.
var topicChanges = []string{
	"ALTER TOPIC({A|AB}) PUB({DISABLED|ENABLED|ASPARENT})",
	"ALTER TOPIC({A|AB}) DEFPRTY({1|7|ASPARENT}) DEFPSIST({YES|NO|ASPARENT})",
	"ALTER TOPIC({A|AB}) CUSTOM('{CAPEXPRY(999999)||}')",
	"DEFINE TOPIC(C) TOPICSTR('c') DEFPRTY(5)", "DELETE TOPIC(C)",
	"SET AUTHREC PROFILE({A|AB|C|SYSTEM.BASE.TOPIC}) OBJTYPE(TOPIC) {PRINCIPAL('pub')|GROUP('staff')} {AUTHADD|AUTHADD|AUTHRMV}(PUB)",
	"DEFINE SUB(S{1|2}) TOPICSTR('{a/#|a/b/1|c/+}') DEST(OUT) DESTCORL(01) {|SELECTOR('JMSPriority > 3')|SUBLEVEL(5)}",
	"DELETE SUB(S1)", "DELETE SUB(S2)",
	"ALTER QLOCAL(OUT) MAXDEPTH({3|5000})",
	"ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) MAXDEPTH({5|5000|5000}) PUT({ENABLED|ENABLED|ENABLED|DISABLED})",
	"ALTER QMGR CCSID({819|1208})",
	"CLEAR TOPICSTR('{a/#|c/1}') CLRTYPE(RETAINED)",
}

func chooseAlternatives(rnd *rand.Rand, text string) string {
	before, rest, found := strings.Cut(text, "{")
	if !found {
		return text
	}
	list, after, _ := strings.Cut(rest, "}")
	alternatives := strings.Split(list, "|")
	return before + alternatives[rnd.IntN(len(alternatives))] + chooseAlternatives(rnd, after)
}

func (w *topicTwin) play(seed uint64) {
	rnd, kinds := rand.New(rand.NewPCG(seed, 1)), slices.Sorted(maps.Keys(putKinds))
	kind, options, byMQTT := "plain", int32(mqi.MQPMO_RETAIN), false
	for i := range 1500 {
		switch n := rnd.IntN(100); {
		case n < 6:
			kind = []string{"plain", "as queue", "new ids", kinds[rnd.IntN(len(kinds))]}[rnd.IntN(4)]
			options = []int32{0, mqi.MQPMO_RETAIN, mqi.MQPMO_RETAIN}[rnd.IntN(3)]
			byMQTT = rnd.IntN(3) == 0
		case n < 14:
			command := chooseAlternatives(rnd, topicChanges[rnd.IntN(len(topicChanges))])
			w.see(command, w.cmd(command).Failed())
		case n < 16:
			w.look()
		case n < 17:
			w.asyncStatus()
			w.see(w.publisher.Commit(bg))
		case n < 18:
			synctest.Wait() // subscriptions that are behind catch up in the background
			w.clk.Advance(time.Second)
			synctest.Wait()
		default:
			topic := chooseAlternatives(rnd, "{a|a/b|a/b|c|c}{|/1|/2|/3|/4/5}")
			if n == 99 {
				topic = chooseAlternatives(rnd, "{|$SYS/MQ/x|/|a/#|"+strings.Repeat("x", 10241)+"}")
			}
			body := fmt.Appendf(make([]byte, []int{0, 0, 0, 505, 600}[rnd.IntN(5)]), "body %d", i)
			if byMQTT {
				w.publishByMQTT(topic, kind, options != 0, body)
			} else {
				w.publish(topic, kind, options, body)
			}
		}
	}
	w.asyncStatus()
	w.look()
	w.m.statistics.EndInterval()
	w.see(w.depth(statistics.StatisticsQueue), w.depth("SYSTEM.ADMIN.QMGR.EVENT"), w.depth("R"))
}

func TestFastPathsOfTopicsChangeNoResult(t *testing.T) {
	for seed := range uint64(testtier.ByBudget(6, 300, 3000)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { compareTopicTwins(t, seed) })
		})
	}
}

func compareTopicTwins(t *testing.T, seed uint64) {
	fast, slow := newTopicTwin(t), newTopicTwin(t, plain)
	fast.play(seed)
	slow.play(seed)
	if diff := cmp.Diff(slow.seen, fast.seen); diff != "" {
		t.Errorf("(-FastPaths=NO +FastPaths=YES)\n%.6000s", diff)
	}
	if fast.repeated == 0 || slow.repeated > 0 {
		t.Errorf("%d calls were repeated with fast paths, and %d without", fast.repeated, slow.repeated)
	}
	if fast.mayRepeat == 0 || slow.mayRepeat > 0 {
		t.Errorf("%d MQTT publications could be repeated with fast paths, and %d without", fast.mayRepeat, slow.mayRepeat)
	}
}

func TestRetainedCopiesInTheStoreGoWithAFailedSubscription(t *testing.T) {
	const n = 8 * storeEarlyFrom
	for _, class := range []string{"NORMAL", "HIGH"} {
		for _, persistent := range []int{-1, n / 2} {
			r := newRig(t, started, onDisk)
			var want []string
			for i := range n {
				want = append(want, fmt.Sprintf("%05d", i))
				r.pub("t/"+want[i], want[i], mqi.MQPMO_RETAIN, func(md *mqi.MD) {
					if i == persistent {
						md.Persistence = mqi.MQPER_PERSISTENT
					}
				})
			}
			r.ok(fmt.Sprintf("DEFINE QLOCAL(OUT) NPMCLASS(%s) MAXDEPTH(%d)", class, n-1))
			const define = "DEFINE SUB(S) TOPICSTR('t/#') DEST(OUT) PSPROP(NONE)"
			before := r.st.Stats().MemoryMessages // events
			failed := r.cmd(define).Failed()
			if stored := r.st.Stats().MemoryMessages - before; !failed || stored != 0 || r.depth("OUT") != 0 {
				t.Fatalf("%s: failed is %v, and %d messages are left in the store", class, failed, stored)
			}
			r.ok(fmt.Sprintf("ALTER QLOCAL(OUT) MAXDEPTH(%d)", n))
			r.ok(define)
			got := strings.Fields(r.all(r.c, openFor(t, r.c, "OUT", mqi.MQOO_INPUT_SHARED)))
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s: %d of %d publications have arrived", class, len(got), n)
			}
			r.ok("DELETE SUB(S)")
			r.ok(fmt.Sprintf("ALTER QLOCAL(OUT) MAXDEPTH(%d)", n-1))
			failed = r.cmd(define).Failed()
			if r.restart(store.Immediate); !failed || r.depth("OUT") != 0 {
				t.Errorf("%s: failed is %v, and %d messages are left after a restart", class, failed, r.depth("OUT"))
			}
		}
	}
}
