package qmgr

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// queueRules has a row for each route to a queue, and a column for each rule.
//
// A number of four digits is the reason code of a refusal, which is "lost" if the route reports none. "header" is the space that a
// message needs on a transmission queue beyond its own length. "-" means that the route leaves nothing on the queue to look at.
const queueRules = `
route      alias disabled full length header qmgr-length temporary capexpry alias-capexpry fifo stream staging http-requests
put        2051  2051     2053 2030   428    2031        2048      yes      yes            yes  yes    2051    2035
put1       2051  2051     2053 2030   428    2031        2048      yes      yes            yes  yes    2051    2035
list       2051  2051     2053 2030   428    2031        2048      yes      yes            yes  yes    2051    2035
delayed    2051  2051     2053 2030   428    2031        2048      yes      yes            yes  yes    2051    2035
handoff    2051  2051     2053 2030   428    2031        2048      yes      yes            -    yes    2051    2035
again      2051  2051     2053 2030   428    2031        2048      yes      yes            -    yes    2051    2035
report     2051  2051     2053 2030   428    2031        2048      no       no             yes  yes    2051    2035
event      lost  lost     lost lost   428    ok          lost      no       no             yes  yes    lost    lost
trigger    2051  2051     2053 2030   428    ok          2048      no       no             yes  yes    2051    2035
deadletter 2051  2051     2053 2030   428    ok          2048      no       no             yes  yes    2051    2035
forwarded  2051  2051     2053 2030   428    2031        2048      no       no             yes  yes    2051    2035
predicted  2051  2051     2053 2030   428    ok          2048      -        -              -    -      ok      2035
copy       2051  2051     2053 2030   428    2031        ok        yes      yes            yes  yes    2051    2035
gathered   2051  2051     2053 2030   428    2031        ok        yes      yes            yes  yes    2051    2035
repeated   2051  2051     2053 2030   428    2031        ok        yes      yes            yes  yes    2051    2035
retained   2051  2051     2053 2030   428    2031        ok        yes      yes            yes  yes    2051    2035
stream     2051  2051     2053 2030   428    2031        2048      yes      yes            yes  no     2051    2035
`

// ruleRig sends a message to the queue dest, which a rule defines.
type ruleRig struct {
	*rig
	route      queueRoute
	dest       string
	body       []byte
	persistent bool

	forwarder *forwarder
	handed    *mqi.MD // of a message that a waiting getter took
}

type queueRoute func(r *ruleRig) mqi.RC

// lost stands for the reason code of a route that reports none.
const lost mqi.RC = -1

// forwarder sends every publication to PublicationQueue on its own queue manager.
type forwarder struct {
	Distributor
	on      bool
	refusal mqi.RC
}

func (f *forwarder) Distributing() bool                                          { return f.on }
func (f *forwarder) Subscribed(Subscription, func(string, []byte) mqi.RC) mqi.RC { return 0 }
func (f *forwarder) Unsubscribed(Subscription)                                   {}
func (f *forwarder) Stamp(atLeast int64) int64                                   { return atLeast }
func (f *forwarder) TopicsChanged()                                              {}
func (f *forwarder) ForwardFailed(_, _ string, rc mqi.RC)                        { f.refusal = rc }
func (f *forwarder) StaleCopies(pubsub.Pattern) func(context.Context)            { return nil }
func (f *forwarder) Hosts(string) []pubsub.Peer                                  { return nil }
func (f *forwarder) Route(string, []pubsub.Peer, Outgoing) []pubsub.Forward {
	return []pubsub.Forward{{Peer: pubsub.Peer{QMgr: "QM1"}, Header: []byte("header")}}
}

func rcOf(err error) mqi.RC {
	_, rc := mqi.Reason(err)
	return rc
}

func (r *ruleRig) message(options int32) (*mqi.MD, *mqi.PMO) {
	md, pmo := mqi.DefaultMD(), putOptions(options)
	md.Priority, md.Persistence = 7, mqi.MQPER_NOT_PERSISTENT
	if r.persistent {
		md.Persistence = mqi.MQPER_PERSISTENT
	}
	return &md, &pmo
}

func destinationOD(name string) *mqi.OD {
	od := mqi.DefaultOD()
	od.ObjectName = name
	return &od
}

func (r *ruleRig) put1(od *mqi.OD, options int32) mqi.RC {
	md, pmo := r.message(options)
	return rcOf(r.c.Put1(bg, od, md, pmo, r.body))
}

// orDeadLetter returns rc, or else the reason code of a dead letter, which it removes.
func (r *ruleRig) orDeadLetter(rc mqi.RC) mqi.RC {
	h := openFor(r.t, r.c, "DLQ", mqi.MQOO_INPUT_SHARED)
	defer r.close(r.c, h, 0)
	text, md, err := tryGet(r.c, h, mqi.MQGMO_NO_PROPERTIES)
	if rc != 0 || err != nil {
		return rc
	}
	dead, _, err := xmitq.ParseDeadLetter([]byte(text), md.Encoding)
	wantRC(r.t, err, 0)
	return mqi.RC(dead.Reason)
}

func (r *ruleRig) committed(queue string) bool {
	return !r.m.Lookup(ClassQueue, queue).Queue.Use().Uncommitted
}

// withGetter runs put while a getter waits on the queue BASE, or on dest if there is none.
func (r *ruleRig) withGetter(put func(h Handle) error) mqi.RC {
	name, c, x := r.dest, r.connectAs("getter"), &keeper{}
	defer c.Break()
	if r.m.Lookup(ClassQueue, "BASE") != nil {
		name = "BASE"
	}
	if r.m.Lookup(ClassQueue, name).Queue != nil {
		x.h, x.w, x.md, x.gmo = openFor(r.t, c, name, mqi.MQOO_INPUT_SHARED), c.NewWaiting(x), mqi.DefaultMD(), mqi.DefaultGMO()
		x.gmo.Options, x.gmo.WaitInterval = mqi.MQGMO_WAIT, -1
		_, _, _, err := x.w.GetAhead(x.h, &x.md, &x.gmo, 1<<20, true)
		wantRC(r.t, err, 0)
		defer x.w.Cancel()
	}
	h := openFor(r.t, r.c, r.dest, mqi.MQOO_OUTPUT)
	defer r.close(r.c, h, 0)
	rc := rcOf(put(h))
	if rc == 0 && len(x.mds) > 0 {
		r.handed = &x.mds[len(x.mds)-1]
	}
	return rc
}

// subscribed runs publish while a subscription leads to dest.
func (r *ruleRig) subscribed(publish func() mqi.RC) mqi.RC {
	r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(" + r.dest + ") PSPROP(NONE)")
	defer r.ok("DELETE SUB(S)")
	return r.orDeadLetter(publish())
}

var queueRoutes = map[string]queueRoute{
	"put": func(r *ruleRig) mqi.RC {
		h := openFor(r.t, r.c, r.dest, mqi.MQOO_OUTPUT)
		defer r.close(r.c, h, 0)
		md, pmo := r.message(0)
		return rcOf(r.c.Put(bg, h, md, pmo, r.body))
	},
	"put1": func(r *ruleRig) mqi.RC { return r.put1(destinationOD(r.dest), 0) },
	"list": func(r *ruleRig) mqi.RC { return r.put1(new(listOf(r.dest)), 0) },
	"delayed": func(r *ruleRig) mqi.RC {
		h := openFor(r.t, r.c, r.dest, mqi.MQOO_OUTPUT)
		defer r.close(r.c, h, 0)
		md, pmo := r.message(0)
		err := r.c.PutAt(h, md, pmo, r.body, r.clk.Now().UnixMilli()+10)
		r.eventually("the message is delivered", func() bool {
			r.clk.Advance(100 * time.Millisecond)
			return r.staged() == 0 && r.committed(delaymsg.Queue) && r.committed("DLQ")
		})
		return r.orDeadLetter(rcOf(err))
	},
	"handoff": func(r *ruleRig) mqi.RC {
		return r.withGetter(func(h Handle) error {
			md, pmo := r.message(0)
			return r.c.PutBy(bg, r, h, md, pmo, r.body, false)
		})
	},
	"again": func(r *ruleRig) mqi.RC {
		return r.withGetter(func(h Handle) error {
			md, pmo := r.message(mqi.MQPMO_ASYNC_RESPONSE)
			if r.c.PutBy(bg, r, h, md, pmo, nil, true) == nil {
				if done, err := r.c.Repeat(r, "", r.body); done {
					return err
				}
			}
			md, pmo = r.message(0)
			return r.c.PutBy(bg, r, h, md, pmo, r.body, true)
		})
	},
	"report": func(r *ruleRig) mqi.RC {
		md, pmo := r.message(0)
		md.Report, md.ReplyToQ, md.ReplyToQMgr = mqi.MQRO_COA_WITH_FULL_DATA, r.dest, "QM1"
		return r.orDeadLetter(rcOf(r.c.Put1(bg, destinationOD("SOURCE"), md, pmo, r.body)))
	},
	"event": func(r *ruleRig) mqi.RC {
		before := r.m.Discards().Count(discard.EventMessage)
		r.m.putPCF(r.dest, mqi.MQFMT_EVENT, mqi.ID{}, mqi.CFMsg{Params: []mqi.CFParam{mqi.CFBytes(1, r.body)}})
		if r.m.Discards().Count(discard.EventMessage) > before {
			return lost
		}
		return 0
	},
	"trigger": func(r *ruleRig) mqi.RC {
		u := &uow{}
		r.m.fire(u, []*firing{{initq: r.dest}})
		wantRC(r.t, r.m.commit(u), 0)
		return r.orDeadLetter(0)
	},
	"deadletter": func(r *ruleRig) mqi.RC {
		md, _ := r.message(0)
		r.ok("ALTER QMGR DEADQ(" + r.dest + ")")
		return rcOf(disposeOf(r.c, md, r.body, "SOURCE", mqi.MQRC_Q_FULL, false))
	},
	"forwarded": func(r *ruleRig) mqi.RC {
		r.forwarder.on = true
		return r.orDeadLetter(r.put1(topicOD("t"), 0))
	},
	"predicted": func(r *ruleRig) mqi.RC {
		_, rc := r.m.subs.ForwardRefusal("QM1", len(r.body), 1)
		return rc
	},
	"copy": func(r *ruleRig) mqi.RC { return r.subscribed(func() mqi.RC { return r.put1(topicOD("t"), 0) }) },
	"gathered": func(r *ruleRig) mqi.RC {
		return r.subscribed(func() mqi.RC {
			h := r.openTopic(r.c, "t")
			defer r.close(r.c, h, 0)
			md, pmo := r.message(mqi.MQPMO_ASYNC_RESPONSE)
			r.c.Gather()
			err := r.c.PutBy(bg, r, h, md, pmo, r.body, false)
			if err == nil && !r.persistent && r.c.Gathered() != 1 {
				r.t.Error("the publication was not gathered")
			}
			wantRC(r.t, r.c.Deliver(r), 0)
			return rcOf(err)
		})
	},
	"repeated": func(r *ruleRig) mqi.RC { // the first publication has no subscribers
		r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(" + r.dest + ") PSPROP(NONE)")
		defer r.ok("DELETE SUB(S)")
		md, pmo := r.message(mqi.MQPMO_ASYNC_RESPONSE)
		wantRC(r.t, r.c.Put1(bg, topicOD("first"), md, pmo, nil), 0)
		done, err := r.c.Repeat(r, "t", r.body)
		if done {
			return r.orDeadLetter(rcOf(err))
		}
		if !r.persistent && len(r.body) <= r.m.limits().maxMsgL {
			r.t.Error("the publication was not repeated")
		}
		return r.orDeadLetter(r.put1(topicOD("t"), 0))
	},
	"retained": func(r *ruleRig) mqi.RC {
		if rc := r.put1(topicOD("t"), mqi.MQPMO_RETAIN); rc != 0 {
			return rc
		}
		return r.subscribed(func() mqi.RC { return 0 })
	},
	"stream": func(r *ruleRig) mqi.RC {
		r.alter(ClassQueue, "SOURCE", "STREAMQ", r.dest, "STRMQOS", "MUSTDUP")
		return r.put1(destinationOD("SOURCE"), 0)
	},
}

func (r *ruleRig) outcome() string {
	switch rc := r.route(r); rc {
	case 0:
		return "ok"
	case lost:
		return "lost"
	default:
		return strconv.Itoa(int(rc))
	}
}

// applied sends a message that must be accepted, and reports whether its entry on a queue passes a test.
func (r *ruleRig) applied(queue string, test func(index.Entry) bool) string {
	if got := r.outcome(); got != "ok" {
		return got
	}
	var oldest index.Entry
	q, found := r.m.Lookup(ClassQueue, queue).Queue, false
	q.under(func() { oldest, found = q.msgs.Oldest() })
	if !found {
		return "-"
	}
	return yesOrNo(test(oldest))
}

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

func (r *ruleRig) expires() string {
	result := r.applied("BASE", func(e index.Entry) bool { return e.Expire != 0 })
	if r.handed != nil {
		return yesOrNo(r.handed.Expiry != mqi.MQEI_UNLIMITED)
	}
	return result
}

// leastMaxMsgL returns the lowest MAXMSGL with which a queue takes the route's message.
func (r *ruleRig) leastMaxMsgL(queue string) int {
	return sort.Search(8192, func(n int) bool {
		r.alter(ClassQueue, queue, "MAXMSGL", strconv.Itoa(n))
		defer r.cmd("CLEAR QLOCAL(" + queue + ")")
		return r.outcome() == "ok"
	})
}

func (r *ruleRig) local(attributes string) *ruleRig {
	r.ok("DEFINE QLOCAL(" + r.dest + ") " + attributes)
	return r
}

func (r *ruleRig) aliased(alias, base string) *ruleRig {
	r.ok("DEFINE QLOCAL(BASE) " + base)
	r.ok("DEFINE QALIAS(" + r.dest + ") TARGET(BASE) DEFPRTY(7) " + alias)
	return r
}

var ruleChecks = map[string]func(r *ruleRig) string{
	"alias":    func(r *ruleRig) string { return r.aliased("PUT(DISABLED)", "").outcome() },
	"disabled": func(r *ruleRig) string { return r.local("PUT(DISABLED)").outcome() },
	"full":     func(r *ruleRig) string { return r.local("MAXDEPTH(0)").outcome() },
	"length":   func(r *ruleRig) string { return r.local("MAXMSGL(10)").outcome() },
	"header": func(r *ruleRig) string {
		own := r.local("").leastMaxMsgL(r.dest)
		r.ok("DELETE QLOCAL(" + r.dest + ") PURGE")
		r.ok("DEFINE QLOCAL(QM2) USAGE(XMITQ)")
		r.ok("DEFINE QREMOTE(" + r.dest + ") RNAME(THERE) RQMNAME(QM2)")
		return strconv.Itoa(r.leastMaxMsgL("QM2") - own)
	},
	"qmgr-length": func(r *ruleRig) string { // only an application's own put is checked, also if it causes the message
		r.local("").ok("ALTER QMGR MAXMSGL(32768)")
		r.body = make([]byte, 40000)
		return r.outcome()
	},
	"temporary": func(r *ruleRig) string {
		r.ok("DEFINE QMODEL(TEMP) DEFTYPE(TEMPDYN) SHARE")
		od := destinationOD("TEMP")
		od.DynamicQName, r.persistent = "BASE", true
		_, err := r.c.Open(bg, od, mqi.MQOO_OUTPUT)
		wantRC(r.t, err, 0)
		r.ok("DEFINE QALIAS(" + r.dest + ") TARGET(BASE) DEFPSIST(YES)")
		return r.outcome()
	},
	"capexpry":       func(r *ruleRig) string { return r.aliased("", "CAPEXPRY(600000)").expires() },
	"alias-capexpry": func(r *ruleRig) string { return r.aliased("CAPEXPRY(600000)", "").expires() },
	"fifo": func(r *ruleRig) string {
		return r.aliased("", "MSGDLVSQ(FIFO) DEFPRTY(3)").applied("BASE", func(e index.Entry) bool { return e.Priority == 3 })
	},
	"stream": func(r *ruleRig) string {
		r.ok("DEFINE QLOCAL(STREAM)")
		return r.local("STREAMQ(STREAM)").applied(r.dest, func(index.Entry) bool { return r.depth("STREAM") > 0 })
	},
	"staging": func(r *ruleRig) string {
		r.ok("DEFINE QALIAS(" + r.dest + ") TARGET(" + delaymsg.Queue + ")")
		return r.outcome()
	},
	"http-requests": func(r *ruleRig) string {
		r.ok("DEFINE QLOCAL(" + objdef.HTTPRequestQueue + ")")
		r.ok("DEFINE QALIAS(" + r.dest + ") TARGET(" + objdef.HTTPRequestQueue + ")")
		return r.outcome()
	},
}

// tableCells calls check for each cell of a table whose first row and column are names. It fails if a cell is missing.
func tableCells(t *testing.T, table string, rows, columns int, check func(t *testing.T, row, column, want string)) {
	lines := strings.Split(strings.TrimSpace(table), "\n")
	names := strings.Fields(lines[0])
	if len(lines)-1 != rows || len(names)-1 != columns {
		t.Fatalf("the table has %d rows and %d columns, but there are %d and %d", len(lines)-1, len(names)-1, rows, columns)
	}
	for _, line := range lines[1:] {
		cells := strings.Fields(line)
		if len(cells) != len(names) {
			t.Fatalf("a cell is empty or left over: %s", line)
		}
		for i := 1; i < len(cells); i++ {
			t.Run(fmt.Sprint(names[i], "/", cells[0]), func(t *testing.T) { check(t, cells[0], names[i], cells[i]) })
		}
	}
}

func TestEveryRouteFollowsTheQueueRules(t *testing.T) {
	tableCells(t, queueRules, len(queueRoutes), len(ruleChecks), func(t *testing.T, route, rule, want string) {
		r := &ruleRig{route: queueRoutes[route], dest: "DEST", body: make([]byte, 100), forwarder: &forwarder{}}
		r.rig = newRig(t, started, with(func(o *Options) { o.Distributor = r.forwarder }))
		if slices.Contains([]string{"forwarded", "predicted"}, route) {
			r.dest = PublicationQueue
			r.ok("DELETE QLOCAL(" + r.dest + ")")
		}
		r.ok("DEFINE QLOCAL(SOURCE)")
		r.ok("DEFINE QLOCAL(DLQ)")
		r.ok("ALTER QMGR DEADQ(DLQ)")
		if got := ruleChecks[rule](r); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// stampingRouter gives the messages of one local queue a CorrelId, as the cluster does with its commands.
type stampingRouter struct {
	queue string
	hop   Hop
}

func (s stampingRouter) Resolve(_ context.Context, req RouteRequest) (Route, mqi.RC) {
	if req.Local.Queue != s.queue || req.Options&mqi.MQOO_OUTPUT == 0 {
		return nil, 0
	}
	s.hop = req.Local
	s.hop.CorrelID = mqi.ID{7}
	return s, 0
}

func (s stampingRouter) Opened() (Hop, *Def)               { return s.hop, nil }
func (s stampingRouter) Choose(RouteMessage) (Hop, mqi.RC) { return s.hop, 0 }

func TestASubscriptionCannotForgeTheOriginOfAClusterCommand(t *testing.T) {
	const queue = "SYSTEM.CLUSTER.COMMAND.QUEUE"
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(" + queue + ") REPLACE")
	r.ok("DEFINE QALIAS(ALIAS) TARGET(" + queue + ")")
	r.m.opt.Routers = []Router{stampingRouter{queue: queue}}
	for _, dest := range []string{queue, "ALIAS"} {
		r.ok("DEFINE SUB(TO." + dest + ") TOPICSTR('" + dest + "') DEST(" + dest + ") DESTCORL('forged')")
		r.pub(dest, "command", 0)
		_, md, err := tryGet(r.c, openFor(t, r.c, queue, mqi.MQOO_INPUT_SHARED), 0)
		if wantRC(t, err, 0); md.CorrelID != (mqi.ID{7}) {
			t.Errorf("by %s: the CorrelId is %x", dest, md.CorrelID)
		}
	}
}
