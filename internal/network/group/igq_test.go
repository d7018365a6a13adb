package group_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	small, large = 1000, 100000
	sharedXmitQ  = xmitq.IGQQueue
)

// paths is two members with both paths from RQ1 on a to LQ1 on b. After reset, the agent is held and the channel is stopped.
type paths struct {
	testing.TB
	a, b   *member
	sender *app
	direct bool
}

func (p *paths) reset() {
	p.b.MQSC("DEFINE QLOCAL(LQ1) MAXMSGL(104857600) REPLACE\nDEFINE CHANNEL(QMG1.QMG2) CHLTYPE(RCVR) REPLACE\nALTER QMGR DEADQ(DLQ) IGQAUT(DEF) IGQUSER(' ')")
	p.a.MQSC(`DEFINE CFSTRUCT(APPL1) CFLEVEL(3) RECOVER(YES) REPLACE
DEFINE QLOCAL(%s) QSGDISP(SHARED) CFSTRUCT(APPL1) USAGE(XMITQ) SHARE DEFSOPT(SHARED) MAXDEPTH(100) MAXMSGL(64512) GET(DISABLED) REPLACE
ALTER QMGR IGQ(ENABLED)
DEFINE QLOCAL(XQ1) USAGE(XMITQ) MAXDEPTH(5) REPLACE
DEFINE CHANNEL(QMG1.QMG2) CHLTYPE(SDR) TRPTYPE(TCP) CONNAME('%s') XMITQ(XQ1) REPLACE
DEFINE QREMOTE(RQ1) RNAME(LQ1) RQMNAME(QMG2) XMITQ(XQ1) REPLACE`, sharedXmitQ, p.b.ConnName())
	p.reopen()
}

func (p *paths) clear() {
	p.sender.end()
	_, _ = p.a.TryMQSC("STOP CHANNEL(QMG1.QMG2) STATUS(INACTIVE)") // it may not be running
	testnet.Eventually(p, "idle transmission queues", func() bool {
		_, err := p.a.TryMQSC("DELETE QLOCAL(XQ1) PURGE IGNSTATE(YES)\nCLEAR QLOCAL(" + sharedXmitQ + ")")
		return err == nil
	})
	p.b.Drain("LQ1")
}

func (p *paths) reopen() {
	if p.sender != nil {
		p.sender.Close()
	}
	p.sender = p.a.open(p, "RQ1", mq.Output)
}

func (p *paths) alterShared(attributes string) {
	p.a.MQSC("ALTER QLOCAL(%s) %s", sharedXmitQ, attributes)
	p.reopen()
}

// runAgent also waits for the link, unless messages are waiting that may hold it up.
func (p *paths) runAgent() {
	idle := p.a.Depth(sharedXmitQ) == 0
	if p.alterShared("GET(ENABLED)"); p.direct && idle {
		p.a.awaitLink(p, p.b)
	}
}

func (p *paths) runChannel() { p.a.MQSC("START CHANNEL(QMG1.QMG2)") }

func (p *paths) put(sizes ...int) {
	p.Helper()
	for _, size := range sizes {
		check(p, p.sender.put(size))
	}
}

func (p *paths) refused(size int, reason mqi.RC) {
	p.Helper()
	wantReason(p, p.sender.put(size), reason)
}

func (p *paths) waiting(byIGQ, byChannel int) {
	p.Helper()
	equal(p, p.a.Attr("DISPLAY QSTATUS("+sharedXmitQ+")", "CURDEPTH"), fmt.Sprint(byIGQ))
	equal(p, p.a.Attr("DISPLAY QSTATUS(XQ1)", "CURDEPTH"), fmt.Sprint(byChannel))
}

// onlyLarge checks that small messages fail with a reason, are not diverted, and leave large ones unaffected.
func (p *paths) onlyLarge(reason mqi.RC) {
	p.Helper()
	before := p.a.Depth("XQ1")
	p.refused(small, reason)
	p.put(large)
	equal(p, p.a.Depth("XQ1"), before+1)
}

// sendNumbered puts messages whose text starts with their number.
func (p *paths) sendNumbered(sizes ...int) (texts []string) {
	for i, size := range sizes {
		texts = append(texts, fmt.Sprintf("%-*d", size, i))
		check(p, p.sender.send(mq.NewText(texts[i])))
	}
	return texts
}

func (p *paths) received(n int) []string {
	p.b.WaitFor("DISPLAY QSTATUS(LQ1) ALL", fmt.Sprintf("CURDEPTH(%d)", n), "UNCOM(NO)")
	return p.b.Drain("LQ1")
}

func (p *paths) deadLettered(reason mqi.RC, queue string) {
	p.Helper()
	m := p.b.Get("DLQ")
	header, _, err := xmitq.ParseDeadLetter(m.Body, m.Encoding)
	check(p, err)
	equal(p, fmt.Sprint(header.Reason, header.DestQName, header.DestQMgrName), fmt.Sprint(int32(reason), queue, "QMG2"))
}

func runPaths(t *testing.T, c node.Config, cases map[string]func(*paths)) {
	t.Parallel()
	for _, mode := range []direct.Mode{direct.Off, direct.On} {
		t.Run(string(mode), func(t *testing.T) { runPathsIn(t, c, mode, cases) })
	}
}

func runPathsIn(t *testing.T, c node.Config, mode direct.Mode, cases map[string]func(*paths)) {
	t.Parallel()
	a, b := startPair(t, c)
	setDirect(t, mode, a, b)
	for name, test := range cases {
		if !t.Run(name, func(t *testing.T) {
			p := &paths{TB: t, a: a, b: b, direct: mode != direct.Off}
			p.reset()
			test(p)
			p.clear()
		}) {
			return
		}
	}
}

func TestIGQChoosesThePath(t *testing.T) {
	runPaths(t, node.Config{}, map[string]func(*paths){
		"small messages need no channel": func(p *paths) {
			p.a.MQSC("ALTER QREMOTE(RQ1) XMITQ(' ') FORCE")
			p.runAgent()
			p.refused(large, mqi.MQRC_MSG_TOO_BIG_FOR_Q)
			p.waiting(0, 0)
			sent := p.sendNumbered(small)
			wantTexts(p, p.received(1), sent...)
		},
		"dspmqrte delivers nothing": func(p *paths) {
			p.b.MQSC("ALTER QMGR IGQ(ENABLED)")
			p.runAgent()
			request, err := http.NewRequest("POST", "http://qmgrd/qmgrd/route?queue=RQ1&wait=120", nil)
			check(p, err)
			request.Header.Set("ibm-mq-rest-csrf-token", "1")
			response, err := p.a.HTTP().Do(request)
			check(p, err)
			defer response.Body.Close()
			var trace route.Trace
			check(p, json.NewDecoder(response.Body).Decode(&trace))
			equal(p, len(trace.Hops), 2)
			equal(p, trace.Hops[0].Queue, "SYSTEM.QSG.TRANSMIT.QUEUE")
			equal(p, strings.Contains(fmt.Sprint(p.a.Explain("queue=RQ1")), "intra-group queuing, because"), true)
			equal(p, strings.Contains(fmt.Sprint(p.a.Explain("queue=RQ1&size=3000000")), "a channel, because the message is too long"), true)
			equal(p, fmt.Sprint(trace.Last()), fmt.Sprint(route.Hop{QMgr: "QMG2", Queue: "LQ1", Class: "NORMAL", Notes: []string{"reached by intra-group queuing"}}))
			equal(p, p.b.Depth("LQ1"), 0)
			p.b.MQSC("ALTER QMGR IGQ(DISABLED)")
		},
		"level 3 takes 63 KB with the header": func(p *paths) {
			p.a.MQSC("ALTER QLOCAL(XQ1) MAXDEPTH(20)")
			for i := range 10 {
				p.put(64084 - i)
				p.waiting(i+1, i)
				p.put(64085 + i)
			}
			p.waiting(10, 10)
		},
		"levels 4 and 5 take large messages but move none": func(p *paths) {
			p.put(large, large, large)
			p.alterShared("MAXMSGL(104857600)")
			for i, level := range []string{"CFLEVEL(4)", "CFLEVEL(5) OFFLOAD(SMDS)"} {
				p.a.MQSC("ALTER CFSTRUCT(APPL1) %s", level)
				p.put(large)
				p.waiting(i+1, 3)
			}
		},
		"MAXMSGL lowers the limit": func(p *paths) {
			p.alterShared("MAXMSGL(4096)")
			p.put(3000, 3000, 5000)
			p.waiting(2, 1)
		},
		"one open resolves both paths": func(p *paths) {
			p.put(small, large)
			p.waiting(1, 1)
			c, _, od := p.a.openDirect(p, "RQ1", mqi.MQOO_OUTPUT|mqi.MQOO_INQUIRE)
			c.Break()
			equal(p, od.ResolvedQName+"@"+od.ResolvedQMgrName, "LQ1@QMG2")
		},
		"a change invalidates handles": func(p *paths) {
			for i, change := range []string{"QMGR IGQ(DISABLED)", "QMGR IGQ(ENABLED)", "QLOCAL(" + sharedXmitQ + ") MAXDEPTH(50)"} {
				p.a.MQSC("ALTER %s", change)
				p.refused(small, mqi.MQRC_OBJECT_CHANGED)
				p.refused(large, mqi.MQRC_OBJECT_CHANGED)
				p.reopen()
				p.put(small, large)
				p.waiting(i, i+2)
			}
		},
		"a fully qualified name": func(p *paths) {
			p.a.MQSC("DEFINE QLOCAL(QMG2) USAGE(XMITQ)")
			sender := p.a.openWith(p, "LQ1", mq.Output, mq.OpenOptions{QueueManager: "QMG2"})
			check(p, sender.put(small))
			check(p, sender.put(large))
			sender.end()
			p.waiting(1, 0)
			equal(p, p.a.Depth("QMG2"), 1)
			p.a.MQSC("DELETE QLOCAL(QMG2) PURGE")
		},
		"a target outside the group": func(p *paths) {
			p.a.MQSC("ALTER QREMOTE(RQ1) RQMNAME(OTHER)")
			p.reopen()
			p.put(small, large)
			p.waiting(0, 2)
		},
	})
}

func TestIGQFailsOnlyOneSizeClass(t *testing.T) {
	testtier.Long(t)
	runPaths(t, node.Config{}, map[string]func(*paths){
		"channel queue full, inhibited or too small": func(p *paths) {
			p.runAgent()
			p.put(large, large, large, large, large)
			for attributes, reason := range map[string]mqi.RC{"PUT(ENABLED) MAXMSGL(200000)": mqi.MQRC_Q_FULL,
				"PUT(DISABLED) MAXMSGL(200000)": mqi.MQRC_PUT_INHIBITED, "PUT(ENABLED) MAXMSGL(70000)": mqi.MQRC_MSG_TOO_BIG_FOR_Q} {
				p.a.MQSC("ALTER QLOCAL(XQ1) %s", attributes)
				p.refused(80000, reason)
				p.put(small)
				p.received(1)
			}
		},
		"channel queue damaged": func(p *paths) {
			p.a.Stop()
			damageQueue(p, p.a, "XQ1")
			p.a.Start()
			waitJoined(p, p.a, p.b)
			p.reopen()
			p.refused(large, mqi.MQRC_OBJECT_DAMAGED)
			p.put(small)
		},
		"shared queue full": func(p *paths) {
			p.alterShared("MAXDEPTH(2)")
			p.put(small, small)
			p.onlyLarge(mqi.MQRC_Q_FULL)
			p.runChannel()
			equal(p, len(p.received(1)[0]), large)
		},
		"shared queue inhibited, then both unavailable": func(p *paths) {
			p.alterShared("PUT(DISABLED)")
			p.onlyLarge(mqi.MQRC_PUT_INHIBITED)
			p.a.MQSC("ALTER QLOCAL(XQ1) MAXDEPTH(1)")
			p.refused(large, mqi.MQRC_Q_FULL)
			p.refused(small, mqi.MQRC_PUT_INHIBITED)
		},
		"store full": func(p *paths) {
			p.a.faults.full.Store(true)
			p.a.WaitFor("DISPLAY CFSTATUS(APPL1)", "SIZEUSED(100)")
			p.onlyLarge(mqi.MQRC_STORAGE_MEDIUM_FULL)
			p.a.faults.full.Store(false)
			p.a.WaitFor("DISPLAY CFSTATUS(APPL1)", "SIZEUSED(0)")
		},
		"store unreachable": func(p *paths) {
			p.a.cutOff()
			p.a.WaitFor("DISPLAY GROUP", "STATUS(UNKNOWN)")
			p.reopen()
			p.onlyLarge(mqi.MQRC_CF_NOT_AVAILABLE)
			p.a.reconnect()
			waitJoined(p, p.a)
		},
		"structure failed, then in recovery": func(p *paths) {
			p.b.MQSC("RESET CFSTRUCT(APPL1) ACTION(FAIL)")
			p.onlyLarge(mqi.MQRC_CF_STRUC_FAILED)
			check(p, p.a.service.BeginRecovery("APPL1"))
			p.onlyLarge(mqi.MQRC_CF_STRUC_IN_USE)
			p.b.MQSC("RECOVER CFSTRUCT(APPL1)")
			p.put(small)
		},
	})
}

// damageQueue stores a message with an unreadable header on a queue of a stopped member.
func damageQueue(t testing.TB, m *member, queue string) {
	s, err := store.Start(store.Options{Dir: m.Dir(), FS: vfs.OS(), SegmentSize: 4 << 20})
	check(t, err)
	check(t, s.Live(func(store.Live) error { return nil }))
	record, err := s.Get(store.TableObjects, []byte("QUEUE\x00"+queue))
	check(t, err)
	_, id, err := new(objdef.Decoder).Def(record)
	check(t, err)
	var tx store.Tx
	tx.Put(store.QID(id), 1, store.Rec{Head: []byte("damaged"), Persistent: true})
	err = s.Commit(t.Context(), &tx)
	check(t, err)
	check(t, s.Close(store.Immediate, func(store.QID) bool { return false }))
}

func TestIGQDelivers(t *testing.T) {
	testtier.Long(t)
	runPaths(t, node.Config{}, map[string]func(*paths){
		"each size class in order, whatever the receiver's IGQ": func(p *paths) {
			p.a.MQSC("ALTER QLOCAL(XQ1) MAXDEPTH(100)")
			equal(p, p.b.Attr("DISPLAY QMGR IGQ", "IGQ"), "DISABLED")
			p.runAgent()
			p.runChannel()
			sent := p.sendNumbered(slices.Repeat([]int{small, small, small, large}, 25)...)
			got := p.received(100)
			for _, list := range [][]string{sent, got} {
				slices.SortStableFunc(list, func(a, b string) int { return len(a) - len(b) })
			}
			wantTexts(p, got, sent...)
			p.a.WaitFor("DISPLAY CHSTATUS(QMG1.QMG2) MSGS", "MSGS(25)")
		},
		"the same message on either path": func(p *paths) {
			p.runAgent()
			p.runChannel()
			for _, mode := range []string{"ENABLED", "DISABLED"} {
				p.a.MQSC("ALTER QMGR IGQ(%s)", mode)
				for _, size := range []int{small, large} {
					m := persistent(strings.Repeat("x", size))
					m.CorrelID, m.Priority, m.ReplyTo = mq.ID{1}, 7, "REPLIES"
					check(p, m.Properties.Set("color", "red"))
					p.a.PutMessage("RQ1", m)
					got := p.b.Get("LQ1")
					equal(p, fmt.Sprint(got.MsgID, got.CorrelID, got.Priority, got.Format, got.ReplyToQMgr, got.Properties.String("color"), len(got.Body)),
						fmt.Sprint(m.MsgID, m.CorrelID, 7, m.Format, "QMG1", "red", size))
				}
			}
		},
		"waiting messages are never diverted": func(p *paths) {
			sent := p.sendNumbered(small, small, small, small, small)
			p.a.MQSC("ALTER QMGR IGQ(DISABLED)")
			p.runChannel()
			p.a.WaitFor("DISPLAY CHSTATUS(QMG1.QMG2)", "STATUS(RUNNING)")
			p.waiting(5, 0)
			p.runAgent()
			wantTexts(p, p.received(5), sent...)
			equal(p, p.a.Attr("DISPLAY CHSTATUS(QMG1.QMG2) MSGS", "MSGS"), "0")
		},
		"to a cluster queue": func(p *paths) {
			for from, to := range map[*member]*member{p.a: p.b, p.b: p.a} {
				from.MQSC(`ALTER QMGR REPOS(C)
DEFINE CHANNEL(C.%s) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s') SHORTTMR(1)
DEFINE CHANNEL(C.%s) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s') SHORTTMR(1)`, from.Name, from.ConnName(), to.Name, to.ConnName())
			}
			p.b.MQSC("DEFINE QLOCAL(CLUSTERED) CLUSTER(C)")
			p.a.WaitFor("DISPLAY QCLUSTER(CLUSTERED)", "CLUSQMGR(QMG2)")
			p.a.Put("CLUSTERED", "small", strings.Repeat("x", large))
			equal(p, len(p.b.Get("CLUSTERED").Body), large)
			p.waiting(1, 0)
			p.runAgent()
			equal(p, string(p.b.Get("CLUSTERED").Body), "small")
		},
		"to a shared queue in a nearly full store": func(p *paths) {
			p.a.share("TIGHT", "")
			p.a.MQSC("ALTER QREMOTE(RQ1) RNAME(TIGHT)")
			p.reopen()
			sent := p.sendNumbered(50000, 50000)
			p.b.faults.headroom.Store(150000)
			p.b.WaitFor("DISPLAY CFSTATUS(APP)", "SIZEUSED(99)")
			p.runAgent()
			equal(p, string(p.a.Get("TIGHT").Body), sent[0])
			p.b.faults.headroom.Store(0)
			equal(p, string(p.a.Get("TIGHT").Body), sent[1])
		},
		"onwards through a transmission queue that is briefly full": func(p *paths) {
			p.b.MQSC("DEFINE QLOCAL(FAR) USAGE(XMITQ) MAXDEPTH(2)\nDEFINE QREMOTE(ONWARD) RNAME(Q) RQMNAME(FAR)")
			p.a.MQSC("ALTER QREMOTE(RQ1) RNAME(ONWARD)")
			p.a.Put("RQ1", numbered(5)...)
			p.runAgent()
			for _, want := range numbered(5) {
				equal(p, strings.HasSuffix(string(p.b.Get("FAR").Body), want), true)
			}
		},
		"onwards through a transmission queue that is briefly at MAXFSIZE": func(p *paths) {
			p.b.MQSC("DEFINE QLOCAL(WIDE) USAGE(XMITQ) MAXFSIZE(20)\nDEFINE QREMOTE(BEYOND) RNAME(Q) RQMNAME(WIDE)")
			p.b.Put("BEYOND", slices.Repeat([]string{strings.Repeat("x", 4<<20-4096)}, 5)...)
			p.a.MQSC("ALTER QREMOTE(RQ1) RNAME(BEYOND)")
			p.a.Put("RQ1", strings.Repeat("x", 30_000)+"last")
			next := p.b.Trace("queue=WIDE")
			p.runAgent()
			equal(p, next().Reason, "2056 MQRC_Q_SPACE_NOT_AVAILABLE")
			for range 5 {
				p.b.Get("WIDE")
			}
			equal(p, strings.HasSuffix(string(p.b.Get("WIDE").Body), "last"), true)
		},
		"to the dead-letter queue if the destination is at MAXFSIZE": func(p *paths) {
			p.b.MQSC("ALTER QLOCAL(LQ1) MAXFSIZE(20)")
			p.b.Put("LQ1", slices.Repeat([]string{strings.Repeat("x", 4<<20-512)}, 5)...)
			p.a.Put("RQ1", "no room")
			p.runAgent()
			m := p.b.Get("DLQ")
			header, _, err := mqi.ParseDLH(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
			check(p, err)
			equal(p, header.Reason, mqi.MQRC_Q_SPACE_NOT_AVAILABLE)
		},
		"after the target restarts": func(p *paths) {
			p.runAgent()
			p.b.Stop()
			sent := p.sendNumbered(small, small, small, small, small)
			p.waiting(5, 0)
			p.b.Start()
			wantTexts(p, p.received(5), sent...)
		},
		"only what is committed": func(p *paths) {
			p.runAgent()
			check(p, p.sender.q.Put(p.Context(), persistent("backed out"), inUnit))
			check(p, p.sender.Backout(p.Context()))
			p.waiting(0, 0)
			check(p, p.sender.q.Put(p.Context(), persistent("committed"), inUnit))
			p.a.Put("RQ1", "overtakes")
			wantTexts(p, p.received(1), "overtakes")
			check(p, p.sender.Commit(p.Context()))
			wantTexts(p, p.received(1), "committed")
		},
		"to the dead-letter queue, or retries": func(p *paths) {
			p.runAgent()
			p.a.MQSC("DEFINE QREMOTE(ASTRAY) RNAME(MISSING) RQMNAME(QMG2)")
			p.a.PutMessage("ASTRAY", mq.NewText("dead"))
			p.deadLettered(mqi.MQRC_UNKNOWN_OBJECT_NAME, "MISSING")
			p.b.MQSC("ALTER QMGR DEADQ(' ')")
			p.a.PutMessage("ASTRAY", mq.NewText("kept"))
			p.b.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 1)
			p.b.MQSC("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) PUT(DISABLED)")
			p.a.PutMessage("ASTRAY", mq.NewText("discarded"))
			p.a.Put("RQ1", "next")
			p.a.Put("ASTRAY", "stays")
			wantTexts(p, p.received(1), "next")
			p.b.WaitLog("AMQ8598E", "MISSING")
			p.b.WaitLog("igq_undeliverable", "MISSING")
			p.waiting(1, 0)
			p.b.MQSC("DEFINE QLOCAL(MISSING)")
			equal(p, string(p.b.Get("MISSING").Body), "stays")
		},
		"with the authority of IGQUSER": func(p *paths) {
			p.runAgent()
			for _, mode := range []string{"DEF", "ONLYIGQ", "ALTIGQ"} {
				p.b.MQSC("ALTER QMGR IGQAUT(%s) IGQUSER('igqagent')", mode)
				p.put(small)
				p.deadLettered(mqi.MQRC_NOT_AUTHORIZED, "LQ1")
			}
			p.b.MQSC("ALTER QMGR IGQAUT(ONLYIGQ)\nSET AUTHREC PROFILE(LQ1) OBJTYPE(QUEUE) PRINCIPAL('igqagent') AUTHADD(PUT)")
			p.put(small)
			p.received(1)
		},
		"with the authority of the message's user": func(p *paths) {
			p.runAgent()
			for _, mode := range []string{"CTX", "ALTIGQ"} {
				p.b.MQSC("ALTER QMGR IGQAUT(%s)", mode)
				check(p, p.sender.q.Put(p.Context(), persistent("anonymous"), mq.PutOptions{Flags: mqi.MQPMO_NO_CONTEXT}))
				p.deadLettered(mqi.MQRC_NOT_AUTHORIZED, "LQ1")
			}
		},
	})
}
