package temporary

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

const queues = "DEFINE QLOCAL(A) DEFPSIST(YES)\nDEFINE QLOCAL(B)\nDEFINE QLOCAL(KEPT) NPMCLASS(HIGH)\n"

var (
	putInWork = mq.PutOptions{Syncpoint: true}
	getInWork = mq.GetOptions{Syncpoint: true}
)

func TestResetDiscardsMessagesAndRetainedPublications(t *testing.T) {
	s, ctx := start(t, queues), t.Context()
	c := connect(t, s)
	a := open(t, c, "A")
	sub, err := c.Subscribe(ctx, mq.SubOptions{Topic: "prices/#"})
	must(t, err)
	persistent := mq.NewText("old")
	persistent.Persistence = mq.Persistent
	must(t, a.Put(ctx, mq.NewText("old"), mq.PutOptions{}), c.Put1(ctx, "SYSTEM.DEAD.LETTER.QUEUE", mq.NewText("old"), mq.PutOptions{}),
		c.Publish(ctx, "prices/a", mq.NewText("old"), mq.PubOptions{Retain: true}), c.Publish(ctx, "prices/b", persistent, mq.PubOptions{Retain: true}),
		c.Publish(ctx, "prices/c", mq.NewText("old"), mq.PubOptions{Retain: true, PutOptions: putInWork}))
	post(t, s, "reset")
	must(t, c.Commit(ctx), a.Put(ctx, mq.NewText("new"), mq.PutOptions{}), c.Publish(ctx, "prices/d", mq.NewText("new"), mq.PubOptions{Retain: true}))
	retained := func(c *mq.Conn) string {
		later, err := c.Subscribe(ctx, mq.SubOptions{Topic: "prices/#"})
		must(t, err)
		return drain(t, &later.Queue)
	}
	expect(t, "queue", drain(t, a), "new")
	expect(t, "dead-letter queue", drain(t, open(t, c, "SYSTEM.DEAD.LETTER.QUEUE")), "")
	expect(t, "subscription", drain(t, &sub.Queue), "new")
	expect(t, "retained", retained(c), "new")
	post(t, s, "restart")
	expect(t, "retained after a restart", retained(connect(t, s)), "")
}

func TestResetReachesRetainedPublicationsThatWildcardsMiss(t *testing.T) {
	s, ctx := start(t, "DEFINE TOPIC(T) TOPICSTR('blocked') WILDCARD(BLOCK)"), t.Context()
	c := connect(t, s)
	topics := []string{"blocked", "blocked/a", "$own/a", "/"}
	for _, topic := range topics {
		must(t, c.Publish(ctx, topic, mq.NewText("old"), mq.PubOptions{Retain: true}))
	}
	post(t, s, "reset")
	for _, topic := range topics {
		sub, err := c.Subscribe(ctx, mq.SubOptions{Topic: topic})
		must(t, err)
		expect(t, topic, drain(t, &sub.Queue), "")
	}
}

func TestResetDuringOpenUnitsOfWork(t *testing.T) {
	s, ctx := start(t, queues), t.Context()
	observer := connect(t, s)
	// The steps: p puts "old" and n "new" on A, P and N do so in the unit, G gets from A in the unit, X finds nothing there, R puts a
	// reply on B in the unit, | resets, c commits, f fails to commit, b backs out, d drops the connection, and s restarts.
	for steps, want := range map[string]string{
		"P|c": "", "P|Nc": "new", "P|Xb": "", "pG|b": "", "pG|d": "", "pG|c": "", "pG|Rc": "", "pGR|c": "", "pG|nGb": "new", "pG|nGc": "",
		"pG|nGRf": "new", "|nGRc": "reply", "pG|s": "", "P|cs": "", "pG|bs": "", "pG||b": "", "p|ns": "new",
	} {
		c := connect(t, s)
		a := open(t, c, "A")
		for _, step := range steps {
			var err error
			switch step {
			case 'p', 'P':
				err = a.Put(ctx, mq.NewText("old"), mq.PutOptions{Syncpoint: step == 'P'})
			case 'n', 'N':
				err = a.Put(ctx, mq.NewText("new"), mq.PutOptions{Syncpoint: step == 'N'})
			case 'G':
				_, err = a.Get(ctx, getInWork)
			case 'X':
				if _, err := a.Get(ctx, getInWork); !errors.Is(err, mq.NoMsgAvailable) {
					t.Errorf("%s: the unit's get of its own put: %v", steps, err)
				}
			case 'R':
				err = c.Put1(ctx, "B", mq.NewText("reply"), putInWork)
			case '|':
				post(t, s, "reset")
			case 'c':
				err = c.Commit(ctx)
			case 'f':
				if err := c.Commit(ctx); !errors.Is(err, mq.BackedOut) {
					t.Errorf("%s: commit: %v", steps, err)
				}
			case 'b':
				err = c.Backout(ctx)
			case 'd', 's':
				post(t, s, map[rune]string{'d': "break", 's': "restart"}[step])
				observer = connect(t, s)
			}
			if err != nil {
				t.Fatalf("%s, at %c: %v", steps, step, err)
			}
		}
		expect(t, steps, drain(t, open(t, observer, "A"))+drain(t, open(t, observer, "B")), want)
		if report := mqsc(t, s, "DISPLAY QSTATUS(A) CURDEPTH UNCOM"); !strings.Contains(report, "CURDEPTH(0)") || !strings.Contains(report, "UNCOM(NO)") {
			t.Errorf("%s: %s", steps, report)
		}
	}
}

// Applications keep moving messages between two queues, and back out at random. Each round ends with a reset.
func TestNoMessageOutlivesAResetWhileApplicationsMoveIt(t *testing.T) {
	s := start(t, queues)
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute) // a lost message would otherwise be awaited for ever
	var movers sync.WaitGroup
	defer movers.Wait()
	defer stop()
	for i := range 4 {
		c := connect(t, s)
		from, to := open(t, c, "AB"[i%2:i%2+1]), open(t, c, "BA"[i%2:i%2+1])
		random := rand.New(rand.NewPCG(1, uint64(i)))
		movers.Go(func() {
			for ctx.Err() == nil {
				m, err := from.Get(ctx, mq.GetOptions{Syncpoint: true, Wait: 20 * time.Millisecond})
				if err == nil && to.Put(ctx, m, putInWork) == nil && random.IntN(4) > 0 {
					_ = c.Commit(ctx)
				} else {
					_ = c.Backout(ctx)
				}
			}
		})
	}
	c := connect(t, s)
	a, b := open(t, c, "A"), open(t, c, "B")
	for round := range 40 {
		for range 10 {
			m := mq.NewText(strconv.Itoa(round))
			m.Persistence = mq.Persistence(1 + round%2)
			must(t, a.Put(ctx, m, mq.PutOptions{}))
		}
		for seen := 0; seen < 5; {
			for _, q := range []*mq.Queue{b, a} {
				if m, err := q.Get(ctx, mq.GetOptions{Wait: 5 * time.Millisecond}); err == nil {
					expect(t, fmt.Sprint("round ", round), string(m.Body), strconv.Itoa(round))
					seen++
				} else if !errors.Is(err, mq.NoMsgAvailable) {
					t.Fatal(err)
				}
			}
		}
		must(t, s.Reset())
	}
}

func TestBreakBacksOutAndLetsClientsReconnect(t *testing.T) {
	s, ctx := start(t, queues), t.Context()
	plain := connect(t, s)
	reconnecting, err := mq.Connect(ctx, mq.Options{Addr: s.Address, Channel: s.Channel, Reconnect: &mq.Reconnect{}})
	must(t, err)
	defer reconnecting.Close()
	a, again := open(t, plain, "A"), open(t, reconnecting, "A")
	must(t, a.Put(ctx, mq.NewText("held"), mq.PutOptions{}))
	_, err = a.Get(ctx, getInWork)
	must(t, err)
	post(t, s, "break")
	get := func() (*mq.Message, error) {
		m, err := again.Get(ctx, getInWork)
		if errors.Is(err, mq.BackedOut) { // the call that has found the connection broken
			must(t, reconnecting.Backout(ctx))
			return again.Get(ctx, getInWork)
		}
		return m, err
	}
	if m, err := get(); err != nil || m.BackoutCount != 1 {
		t.Fatalf("after the break: %v, %v", m, err)
	}
	must(t, reconnecting.Commit(ctx))
	if err := plain.Commit(ctx); !errors.Is(err, mq.ConnectionBroken) {
		t.Errorf("commit: %v", err)
	}
	post(t, s, "restart")
	if _, err := get(); !errors.Is(err, mq.NoMsgAvailable) {
		t.Errorf("after a restart: %v", err)
	}
}

func TestRestartKeepsWhatPersistenceAndNPMClassKeep(t *testing.T) {
	s, ctx := start(t, queues+"ALTER QLOCAL(B) MAXDEPTH(7)"), t.Context()
	c := connect(t, s)
	for _, name := range []string{"A", "B", "KEPT"} {
		must(t, c.Put1(ctx, name, mq.NewText("x"), mq.PutOptions{}))
	}
	mqsc(t, s, "ALTER QLOCAL(B) MAXDEPTH(8)")
	post(t, s, "restart")
	c = connect(t, s)
	for name, want := range map[string]string{"A": "x", "B": "", "KEPT": "x"} {
		expect(t, name, drain(t, open(t, c, name)), want)
	}
	if report := mqsc(t, s, "DISPLAY QLOCAL(B) MAXDEPTH"); !strings.Contains(report, "MAXDEPTH(8)") {
		t.Errorf("the script has run again: %s", report)
	}
}
