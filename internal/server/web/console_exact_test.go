package web

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// leapingClock makes a bulk action report its progress after every message.
type leapingClock struct {
	clock.Clock
	now time.Time
}

func (c *leapingClock) Now() time.Time {
	c.now = c.now.Add(progressInterval)
	return c.now
}

// busyQueue is queue A with applications that put and get in units of work. Each message is a dead letter for TO, and has a unique text.
type busyQueue struct {
	t       *testing.T
	s       *Server
	random  *rand.Rand
	apps    []*busyApp
	serial  int
	present map[string]bool // put and committed, and not consumed by an application
}

type busyApp struct {
	*session
	put, got []string // uncommitted
}

func newBusyQueue(t *testing.T, seed uint64, attributes string) *busyQueue {
	s := newServer(t)
	s.opt.Clock = &leapingClock{Clock: s.opt.Clock, now: time.Now()}
	q := &busyQueue{t: t, s: New(s.opt), random: rand.New(rand.NewPCG(seed, 0)), present: map[string]bool{}}
	command(t, q.s, "DEFINE QLOCAL(A) MAXDEPTH(99999) REPLACE "+attributes)
	command(t, q.s, "DEFINE QLOCAL(TO) MAXDEPTH(99999)")
	for range 3 {
		app := &busyApp{session: appConn(t, q.s, mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)}
		t.Cleanup(app.close)
		q.apps = append(q.apps, app)
	}
	return q
}

func (q *busyQueue) put(app *busyApp) {
	q.serial++
	text := fmt.Sprintf("<%s %d>", []string{"red", "blue"}[q.random.IntN(2)], q.serial)
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	md.Format, md.Priority, pmo.Options = mqi.MQFMT_STRING, q.random.Int32N(10), mqi.MQPMO_SYNCPOINT
	md, header := xmitq.Bury(&md, xmitq.DeadLetter{Reason: 2053, DestQName: "TO"}, 1208)
	check(q.t, app.c.Put(q.t.Context(), app.h, &md, &pmo, append(header, text...)))
	app.put = append(app.put, text)
}

// get returns "" if there is no message.
func (q *busyQueue) get(x *session, options int32) string {
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	gmo.Options = options
	data, _, err := x.c.Get(q.t.Context(), x.h, &md, &gmo, 1000)
	if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return ""
	}
	check(q.t, err)
	return string(data[strings.LastIndexByte(string(data), '<'):])
}

func (q *busyQueue) commit(app *busyApp) {
	check(q.t, app.c.Commit(q.t.Context()))
	for _, text := range app.put {
		q.present[text] = true
	}
	for _, text := range app.got {
		delete(q.present, text)
	}
	app.put, app.got = nil, nil
}

func (q *busyQueue) backOut(app *busyApp) {
	check(q.t, app.c.Backout(q.t.Context()))
	app.put, app.got = nil, nil
}

func (q *busyQueue) work(steps int) {
	for range steps {
		switch app, n := q.apps[q.random.IntN(len(q.apps))], q.random.IntN(10); {
		case n < 4:
			q.put(app)
		case n < 8:
			if text := q.get(app.session, mqi.MQGMO_SYNCPOINT); text != "" {
				app.got = append(app.got, text)
			}
		case n == 8:
			q.commit(app)
		default:
			q.backOut(app)
		}
	}
}

func (q *busyQueue) browse(queue string) (texts []string) {
	x := appConn(q.t, q.s, mqi.MQOO_BROWSE)
	defer x.close()
	od := mqi.DefaultOD()
	od.ObjectName = queue
	var err error
	x.h, err = x.c.Open(q.t.Context(), &od, mqi.MQOO_BROWSE)
	check(q.t, err)
	for text := q.get(x, mqi.MQGMO_BROWSE_NEXT); text != ""; text = q.get(x, mqi.MQGMO_BROWSE_NEXT) {
		texts = append(texts, text)
	}
	return texts
}

// run calls between after each message of an action, and returns the totals.
func (q *busyQueue) run(action, body string, between func(progress)) (totals progress) {
	ctx := exchange.WithIdentity(q.t.Context(), auth.Identity{User: "admin", Admin: true, Origin: "local"})
	r := httptest.NewRequestWithContext(ctx, "POST", "http://localhost/qmgrd/messages/"+action+"?queue=A", strings.NewReader(body))
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	r.Header.Set("Content-Type", "application/json")
	examined := 0
	w := progressReader{httptest.NewRecorder(), func(p progress) {
		if p.Examined > examined {
			examined = p.Examined
			between(p)
		}
	}}
	q.s.http.Handler.ServeHTTP(w, r)
	lines := strings.Split(strings.TrimSpace(w.Body.String()), "\n")
	if len(lines) < 2 {
		q.t.Fatalf("%s: %s", action, w.Body)
	}
	check(q.t, json.Unmarshal([]byte(lines[len(lines)-2]), &totals))
	return totals
}

// countAll lists a page, as the console does for "all".
func (q *busyQueue) countAll(pageSize int) (counted []string, mark string) {
	var page messagePage
	check(q.t, json.Unmarshal(request(q.s, true, "GET", fmt.Sprint("/qmgrd/messages?queue=A&limit=", pageSize), "", "").Body.Bytes(), &page))
	if counted = q.browse("A"); page.Depth != len(counted) {
		q.t.Fatalf("the page counts %d messages, and a browse %d", page.Depth, len(counted))
	}
	return counted, page.Mark
}

// countRed counts matches while the applications work. The count visits the messages in the order of a browse.
func (q *busyQueue) countRed() (counted []string, mark string) {
	order := q.browse("A")
	totals := q.run("count", `{"all":true,"text":"<red"}`, func(p progress) {
		if p.Done > len(counted) {
			counted = append(counted, order[p.Examined-1])
		}
		q.work(1)
	})
	return counted, totals.Mark
}

func TestConsoleChangesExactlyWhatItCounted(t *testing.T) {
	var sum progress
	for seed := range uint64(48) {
		action := []string{"delete", "move", "retry"}[seed%3]
		t.Run(fmt.Sprint(action, seed), func(t *testing.T) {
			q := newBusyQueue(t, seed, []string{"MSGDLVSQ(PRIORITY)", "MSGDLVSQ(PRIORITY)", "MSGDLVSQ(FIFO)"}[seed/3%3])
			for range 40 {
				q.put(q.apps[0])
			}
			q.commit(q.apps[0])
			q.work(30)
			counted, mark := q.countAll([]int{5, 1000}[q.random.IntN(2)])
			if seed%2 == 0 {
				counted, mark = q.countRed()
			}
			q.work(20)
			extra := ""
			if action == "move" {
				extra = `,"to":"TO"`
			}
			if action != "delete" && seed%4 == 1 {
				command(t, q.s, "ALTER QLOCAL(TO) MAXDEPTH(7)")
			}

			// The model follows the action: each of its messages is changed, unless an application has it or TO is full.
			var want progress
			var changed []string
			turns := slices.DeleteFunc(slices.Clone(counted), func(text string) bool { return !q.present[text] })
			goneBefore := len(counted) - len(turns)
			want.Gone = goneBefore
			predict := func() {
				if len(turns) == 0 {
					return
				}
				switch text := turns[0]; {
				case action == "move" && want.Failed > 0:
					return
				case !q.present[text]:
					want.Gone++
				case slices.ContainsFunc(q.apps, func(app *busyApp) bool { return slices.Contains(app.got, text) }):
					want.Held++
				case action != "delete" && seed%4 == 1 && want.Done == 7:
					want.Failed++
				default:
					want.Done, changed = want.Done+1, append(changed, text)
					delete(q.present, text)
				}
				want.Examined, turns = want.Examined+1, turns[1:]
			}
			predict()
			got := q.run(action, fmt.Sprintf(`{"all":true,"before":%q%s}`, mark, extra), func(progress) {
				q.work(2)
				predict()
			})
			if action == "move" && want.Failed > 0 { // it has stopped, without looking for the rest
				want.Gone, want.Untried = want.Gone-goneBefore, len(turns)+goneBefore
			}
			if got != want || got.Done+got.Failed+got.Held+got.Gone+got.Untried != len(counted) {
				t.Errorf("of %d counted messages: %+v, want %+v", len(counted), got, want)
			}
			for _, app := range q.apps {
				q.backOut(app)
			}
			sorted := func(texts []string) []string { return slices.Sorted(slices.Values(texts)) }
			if left, want := sorted(q.browse("A")), slices.Sorted(maps.Keys(q.present)); !slices.Equal(left, want) {
				t.Errorf("left %v, want %v", left, want)
			}
			if arrived := q.browse("TO"); action != "delete" && !slices.Equal(sorted(arrived), sorted(changed)) {
				t.Errorf("arrived %v, want %v", arrived, changed)
			}
			sum = progress{Done: sum.Done + got.Done, Failed: sum.Failed + got.Failed, Held: sum.Held + got.Held, Gone: sum.Gone + got.Gone,
				Untried: sum.Untried + got.Untried}
		})
	}
	if min(sum.Done, sum.Failed, sum.Held, sum.Gone, sum.Untried) == 0 {
		t.Errorf("an outcome never occurred: %+v", sum)
	}
}

func TestConsoleReachesEveryCountedMessageOfADeepQueue(t *testing.T) {
	q := newBusyQueue(t, 1, "")
	for range 9000 {
		q.put(q.apps[0])
	}
	q.commit(q.apps[0])
	_, mark := q.countAll(1)
	produce := func(progress) {
		q.put(q.apps[0])
		q.commit(q.apps[0])
	}
	for _, action := range []string{"count", "delete"} {
		if totals := q.run(action, fmt.Sprintf(`{"all":true,"before":%q}`, mark), produce); totals.Done != 9000 || totals.Examined != 9000 {
			t.Fatalf("%s: %+v", action, totals)
		}
	}
	if left := len(q.browse("A")); left != 18000 {
		t.Errorf("%d messages are left, want those that were put meanwhile", left)
	}
}

// The queue is not locked between slices, so the message at which a slice has ended can leave, with or without all before it.
func TestWalkOverAQueueKeepsItsPlace(t *testing.T) {
	for _, consumed := range []int{1, 2} {
		q := newBusyQueue(t, 1, "")
		for range 5000 {
			q.put(q.apps[0])
		}
		q.commit(q.apps[0])
		queue, app := q.s.opt.Manager.Lookup(qmgr.ClassQueue, "A").Queue, q.apps[0]
		want := slices.Collect(queue.Messages())
		var got []qmgr.QueuedMessage
		for message := range queue.Messages() {
			got = append(got, message)
			if len(got)%consumed == 0 {
				md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
				gmo.Version, gmo.MatchOptions, gmo.MsgToken = 3, mqi.MQMO_MATCH_MSG_TOKEN, message.Token
				_, _, err := app.c.Get(t.Context(), app.h, &md, &gmo, 1000)
				check(t, err)
			}
			q.put(app)
			q.commit(app)
		}
		if len(want) != 5000 || !slices.Equal(got, want) {
			t.Errorf("the walks differ: %d messages on the busy queue, %d on the quiet one", len(got), len(want))
		}
	}
}

func TestConsoleTakesAnIdentifierOfZerosLiterally(t *testing.T) {
	h := newHTTPS(t)
	put, od, md := h.putter(), mqi.DefaultOD(), mqi.DefaultMD()
	od.ObjectName, md.Format = "Q", mqi.MQFMT_STRING
	for i, body := range []string{"a", "b", "c", "d"} {
		md.CorrelID = mqi.ID{byte(1 - i%2)}
		put(od, md, []byte(body))
	}
	zeros := strings.Repeat("0", 48)
	h.wantBrowsed("queue=Q&correlationId=00", "bd")
	next := h.wantBrowsed("queue=Q&limit=1&correlationId="+zeros, "b").Next
	h.wantBrowsed("queue=Q&correlationId=00&from="+next, "d")
	h.wantBrowsed("queue=Q&messageId="+zeros, "")
	for _, query := range []string{"?queue=Q&messageId=" + zeros, "?queue=Q&messageId=" + zeros + "&token=" + next} {
		h.want(404, "admin", "GET", "/qmgrd/message"+query, "")
		h.want(404, "admin", "GET", "/qmgrd/message/data"+query, "")
		h.want(404, "admin", "POST", "/qmgrd/message/retry"+query, "")
	}
	h.want(400, "admin", "POST", "/qmgrd/messages/delete?queue=Q&correlationId=00", `{"all":true}`)
	h.wantBrowsed("queue=Q", "abcd")
}
