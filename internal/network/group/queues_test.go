package group_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSharedQueues(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	for name, test := range map[string]func(*testing.T, *member, *member){
		"order and selection": orderAndSelection, "waiting get": waitingGet, "backout": backout, "expiry": expiry,
		"triggering": triggering, "MAXDEPTH": maxDepth, "large messages and units": largeWork, "structure limits": structureLimits,
		"exclusive input": exclusiveInput, "group name": groupName, "XA": xaIsRefused, "dynamic queues": dynamicQueues,
		"competing getters": competingGetters, "channels": channelToSharedQueue,
		"subscriptions": subscriptions, "segments": segments, "clear and delete": clearAndDelete, "metrics": metrics,
		"put during a deletion": putDuringDeletion, "private queue of the same name": nameClash,
		"export": exportGroupObjects, "authority to replace": authorityToReplace,
		"authority to display": authorityToDisplay, "NPMCLASS": npmClassIsHigh,
	} {
		t.Run(name, func(t *testing.T) { test(t, a, b) })
	}
}

func orderAndSelection(t *testing.T, a, b *member) {
	a.share("ORDER/X", "")
	urgent, correlated, red := persistent("urgent"), persistent("correlated"), persistent("red")
	urgent.Priority, correlated.CorrelID = 9, mq.ID{7}
	check(t, red.Properties.Set("color", "red"))
	a.PutMessage("ORDER/X", persistent("first"), red, correlated, mq.NewText("last"), urgent)
	equal(t, b.Depth("ORDER/X"), 5)
	reader := b.open(t, "ORDER/X", mq.InputShared|mq.BrowseMode)
	var browsed []string
	for m, err := range reader.q.Browse(t.Context(), mq.GetOptions{Properties: true}) {
		check(t, err)
		browsed = append(browsed, string(m.Body))
	}
	wantTexts(t, browsed, "urgent", "first", "red", "correlated", "last")
	equal(t, string(reader.get(mq.GetOptions{CorrelID: mq.ID{7}}).Body), "correlated")
	selective := b.openWith(t, "ORDER/X", mq.InputShared, mq.OpenOptions{Selector: "color = 'red'"})
	equal(t, string(selective.get(mq.GetOptions{Properties: true}).Body), "red")
	wantReason(t, selective.tryGet(mq.GetOptions{}), mqi.MQRC_NO_MSG_AVAILABLE)
	wantTexts(t, a.Drain("ORDER/X"), "urgent", "first", "last")
}

func waitingGet(t *testing.T, a, b *member) {
	a.share("WAIT", "")
	reader, writer, result := b.open(t, "WAIT", mq.InputShared), a.open(t, "WAIT", mq.Output|mq.SetMode), make(chan error)
	wantReason(t, reader.tryGet(mq.GetOptions{Wait: 10 * time.Millisecond}), mqi.MQRC_NO_MSG_AVAILABLE)
	for range 20 { // an acknowledged put is visible on every member at once
		check(t, writer.put(1))
		reader.get(mq.GetOptions{})
	}
	wait := func() { result <- reader.tryGet(mq.GetOptions{Wait: testnet.Timeout}) }
	go wait()
	check(t, writer.put(1))
	check(t, <-result)
	go wait()
	check(t, writer.q.Set(t.Context(), mq.Attributes{mqi.MQIA_INHIBIT_GET: int32(1)}))
	wantReason(t, <-result, mqi.MQRC_GET_INHIBITED)
}

func competingGetters(t *testing.T, a, b *member) {
	a.share("COMPETE", "")
	sent := numbered(300)
	a.Put("COMPETE", sent...)
	readers := make([]*app, 8)
	for i := range readers {
		readers[i] = []*member{a, b}[i%2].open(t, "COMPETE", mq.InputShared)
	}
	got := make([][]string, len(readers))
	var wg sync.WaitGroup
	for i, reader := range readers {
		wg.Go(func() {
			for {
				m, err := reader.q.Get(t.Context(), mq.GetOptions{})
				if err != nil {
					return
				}
				got[i] = append(got[i], string(m.Body))
			}
		})
	}
	wg.Wait()
	slices.Sort(sent)
	wantTexts(t, slices.Sorted(slices.Values(slices.Concat(got...))), sent...)
}

func channelToSharedQueue(t *testing.T, a, b *member) {
	a.share("INBOUND", "")
	outside := testnet.Start(t, "OUTSIDE", testnet.Options{})
	testnet.Channel(outside, a.Node, "BATCHSZ(7)")
	outside.MQSC("DEFINE QREMOTE(R) RNAME(INBOUND) RQMNAME(QSG1) XMITQ(QMG1)")
	outside.Put("R", numbered(20)...)
	b.WaitDepth("INBOUND", 20)
	wantTexts(t, b.Drain("INBOUND"), numbered(20)...)
}

func backout(t *testing.T, a, b *member) {
	a.share("BACK.IN", "")
	a.share("BACK.OUT", "")
	a.Put("BACK.IN", "one", "two")
	mover := a.open(t, "BACK.IN", mq.InputShared)
	mover.move("BACK.OUT")
	wantTexts(t, b.Drain("BACK.IN"), "two")
	check(t, mover.Backout(t.Context()))
	equal(t, b.Get("BACK.IN").BackoutCount, 1)
	equal(t, a.Depth("BACK.OUT"), 0)
}

func expiry(t *testing.T, a, b *member) {
	a.share("EXPIRY", "")
	a.share("EXPIRY.REPORTS", "")
	m := persistent("old")
	m.Expiry, m.Report, m.ReplyTo, m.ReplyToQMgr = 100*time.Millisecond, mqi.MQRO_EXPIRATION, "EXPIRY.REPORTS", "QSG1"
	a.PutMessage("EXPIRY", m)
	time.Sleep(m.Expiry)
	wantTexts(t, append(b.Drain("EXPIRY"), a.Drain("EXPIRY")...))
	equal(t, a.Depth("EXPIRY"), 0)
	equal(t, a.Depth("EXPIRY.REPORTS"), 1)
}

func triggering(t *testing.T, a, b *member) {
	a.MQSC("DEFINE PROCESS(P) QSGDISP(GROUP) APPLICID('app')\nDEFINE QLOCAL(INITQ) QSGDISP(GROUP)")
	a.open(t, "INITQ", mq.InputShared)
	b.open(t, "INITQ", mq.InputShared)
	total := 0
	for kind, triggers := range map[string]int{"FIRST": 2, "EVERY": 3, "DEPTH": 1} {
		a.share(kind, "TRIGGER TRIGDPTH(3) INITQ(INITQ) PROCESS(P) TRIGTYPE("+kind+")")
		a.Put(kind, numbered(3)...)
		total += triggers
		testnet.Eventually(t, kind+" triggers", func() bool { return a.Depth("INITQ")+b.Depth("INITQ") >= total })
	}
	b.WaitFor("DISPLAY QLOCAL(DEPTH) TRIGGER", "NOTRIGGER")
	equal(t, a.Depth("INITQ")+b.Depth("INITQ"), total)
}

func maxDepth(t *testing.T, a, b *member) {
	for _, limit := range []int{2, 300} {
		queue := fmt.Sprint("LIMIT", limit)
		a.share(queue, fmt.Sprintf("MAXDEPTH(%d)", limit))
		var accepted atomic.Int64
		var wg sync.WaitGroup
		for i := range 12 {
			writer := []*member{a, b}[i%2].open(t, queue, mq.Output)
			wg.Go(func() {
				err := writer.put(1)
				for ; err == nil; err = writer.put(1) {
					accepted.Add(1)
				}
				if !is(err, mqi.MQRC_Q_FULL) {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		equal(t, int(accepted.Load()), limit)
		equal(t, b.Depth(queue), limit)
	}
}

func largeWork(t *testing.T, a, b *member) {
	a.MQSC("ALTER QMGR MAXMSGL(104857600) CMDSCOPE(*)")
	a.share("LARGE", "MAXMSGL(104857600)")
	for _, size := range []int{0, 4096, 4097, 600 << 10, testnet.Rounds(t, 3, 100) << 20} {
		body := make([]byte, size)
		rand.Read(body)
		a.PutMessage("LARGE", mq.NewMessage(body))
		equal(t, bytes.Equal(b.Get("LARGE").Body, body), true)
	}
	texts := numbered(testnet.Rounds(t, 150, 10000))
	a.MQSC("ALTER QLOCAL(LARGE) MAXDEPTH(10000)")
	b.Put("LARGE", texts...)
	wantTexts(t, a.Drain("LARGE"), texts...)
	waitNoKeys(t, a, "v/m/LARGE/", "b/LARGE/", "v/staging/")
}

func structureLimits(t *testing.T, a, b *member) {
	a.MQSC("DEFINE QLOCAL(LOW) QSGDISP(SHARED) CFSTRUCT(LOW)")
	wantReason(t, b.tryOpen(t, "LOW", mq.Output), mqi.MQRC_CF_STRUC_ERROR)
	b.warns(t, "queue LOW cannot be opened")
	a.MQSC("DEFINE CFSTRUCT(LOW)")
	writer := b.open(t, "LOW", mq.Output)
	check(t, writer.put(64512))
	wantReason(t, writer.put(64513), mqi.MQRC_WRONG_CF_LEVEL)
	wantReason(t, writer.send(persistent("x")), mqi.MQRC_PERSISTENT_NOT_ALLOWED)
	a.MQSC("ALTER CFSTRUCT(LOW) RECOVER(YES)")
	check(t, writer.send(persistent("kept")))
	a.refuses(t, "ALTER CFSTRUCT(LOW) RECOVER(NO)", "empty")
	check(t, writer.put(1))
	a.MQSC("RESET CFSTRUCT(LOW) ACTION(FAIL)")
	wantReason(t, writer.put(1), mqi.MQRC_CF_STRUC_FAILED)
	b.MQSC("RECOVER CFSTRUCT(LOW)")
	b.WaitDiscard(discard.StructureRecovered)
	wantTexts(t, a.Drain("LOW"), "kept")
}

func exclusiveInput(t *testing.T, a, b *member) {
	a.share("EXCL", "")
	for _, modes := range [][2]mq.OpenMode{{mq.InputExclusive, mq.InputShared}, {mq.InputShared, mq.InputExclusive}} {
		first := a.open(t, "EXCL", modes[0])
		wantReason(t, b.tryOpen(t, "EXCL", modes[1]), mqi.MQRC_OBJECT_IN_USE)
		first.end()
		check(t, b.tryOpen(t, "EXCL", modes[1]))
	}
}

func groupName(t *testing.T, a, b *member) {
	a.share("NAMED", "")
	c, err := mq.Connect(t.Context(), mq.Options{Addr: b.Addr, Channel: testnet.ClientChannel, QueueManager: "QSG1"})
	check(t, err)
	defer c.Close()
	_, err = c.OpenWith(t.Context(), "NAMED", mq.Output, mq.OpenOptions{QueueManager: "QMG1"})
	wantReason(t, err, mqi.MQRC_UNKNOWN_REMOTE_Q_MGR)
	b.MQSC("ALTER QMGR SQQMNAME(IGNORE)")
	for _, name := range []string{"QSG1", "QMG1"} {
		check(t, b.openWith(t, "NAMED", mq.Output, mq.OpenOptions{QueueManager: name}).put(1))
	}
	equal(t, a.Depth("NAMED"), 2)
	_, _, od := a.openDirect(t, "NAMED", mqi.MQOO_OUTPUT)
	equal(t, od.ResolvedQMgrName, "QSG1")
}

// openDirect opens a queue without the client, for what package mq does not expose.
func (m *member) openDirect(t testing.TB, queue string, options int32) (*qmgr.Conn, qmgr.Handle, mqi.OD) {
	c, err := m.service.Manager().Connect(t.Context(), auth.System("test"), qmgr.ConnectOptions{})
	check(t, err)
	t.Cleanup(c.Break)
	od := mqi.OD{Version: 3, ObjectType: mqi.MQOT_Q, ObjectName: queue}
	h, err := c.Open(t.Context(), &od, options)
	check(t, err)
	return c, h, od
}

func xaIsRefused(t *testing.T, a, _ *member) {
	a.share("XA", "")
	c, h, _ := a.openDirect(t, "XA", mqi.MQOO_OUTPUT|mqi.MQOO_INPUT_SHARED)
	equal(t, c.XAOpen(t.Context(), ""), qmgr.XAOK)
	equal(t, c.XAStart(t.Context(), qmgr.XID{Global: "g"}, qmgr.TMNoFlags), qmgr.XAOK)
	md := mqi.DefaultMD()
	_, _, getErr := c.Get(t.Context(), h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_SYNCPOINT}, 10)
	for _, err := range []error{getErr, c.Put(t.Context(), h, &md, &mqi.PMO{Version: 1, Options: mqi.MQPMO_SYNCPOINT}, nil)} {
		_, rc := mqi.Reason(err)
		equal(t, rc, mqi.MQRC_UOW_MIX_NOT_SUPPORTED)
	}
}

func dynamicQueues(t *testing.T, a, b *member) {
	a.MQSC("DEFINE QMODEL(MODEL) DEFTYPE(SHAREDYN) CFSTRUCT(APP)")
	owner := a.open(t, "MODEL", mq.InputShared)
	name := owner.q.Name()
	b.Put(name, "reply")
	equal(t, string(owner.get(mq.GetOptions{}).Body), "reply")
	check(t, owner.q.Delete(t.Context(), false))
	testnet.Eventually(t, "the deletion", func() bool { return is(b.tryOpen(t, name, mq.Output), mqi.MQRC_UNKNOWN_OBJECT_NAME) })
}

func subscriptions(t *testing.T, a, b *member) {
	a.share("NEWS", "")
	c := a.Connect()
	check(t, c.Publish(t.Context(), "news", persistent("before"), mq.PubOptions{Retain: true}))
	a.MQSC("DEFINE SUB(NEWS) TOPICSTR('news') DEST(NEWS)")
	check(t, c.Publish(t.Context(), "news", persistent("retained"), mq.PubOptions{Retain: true}))
	check(t, c.Publish(t.Context(), "news", mq.NewText("plain"), mq.PubOptions{}))
	wantTexts(t, b.Drain("NEWS"), "before", "retained", "plain")
}

func segments(t *testing.T, a, b *member) {
	a.share("SEGMENTS", "MAXMSGL(1024)")
	m := persistent(strings.Repeat("x", 3000))
	m.Flags = mqi.MQMF_SEGMENTATION_ALLOWED
	a.PutMessage("SEGMENTS", m)
	equal(t, b.Depth("SEGMENTS"), 3)
	equal(t, len(b.open(t, "SEGMENTS", mq.InputShared).get(mq.GetOptions{Assemble: true}).Body), 3000)
	equal(t, a.Depth("SEGMENTS"), 0)
}

func clearAndDelete(t *testing.T, a, b *member) {
	a.share("GONE", "")
	a.Put("GONE", numbered(200)...)
	reader := b.open(t, "GONE", mq.InputShared)
	a.refuses(t, "CLEAR QLOCAL(GONE)", "AMQ8148E")
	a.refuses(t, "DELETE QLOCAL(GONE) PURGE", "AMQ8148E")
	reader.end()
	a.MQSC("CLEAR QLOCAL(GONE) QSGDISP(SHARED)")
	equal(t, b.Depth("GONE"), 0)
	writer := b.open(t, "GONE", mq.Output)
	check(t, writer.put(10000))
	a.refuses(t, "DELETE QLOCAL(GONE)", "AMQ8143E")
	a.MQSC("DELETE QLOCAL(GONE) PURGE")
	wantReason(t, writer.put(1), mqi.MQRC_Q_DELETED)
	waitNoKeys(t, a, "v/m/GONE/", "b/GONE/")
	a.share("GONE", "")
	a.Put("GONE", "new")
	wantTexts(t, b.Drain("GONE"), "new")
}

func metrics(t *testing.T, a, _ *member) {
	resp, err := a.HTTP().Get("http://qmgrd/metrics")
	check(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	equal(t, bytes.Contains(text, []byte(`qmgrd_qsg_members_active{qmgr="QMG1",qsg="QSG1"} 2`)), true)
	for _, name := range []string{"voter", "leader", "voters", "voters_active", "node_healthy"} {
		equal(t, bytes.Contains(text, []byte("qmgrd_qsg_"+name+`{qmgr="QMG1",qsg="QSG1"} 1`)), true)
	}
	for _, name := range []string{"alerts.yml", "dashboard.json"} {
		rules, err := os.ReadFile("../../../packaging/monitoring/" + name)
		check(t, err)
		for _, metric := range regexp.MustCompile(`qmgrd_(qsg|igq)_\w+`).FindAllString(string(rules), -1) {
			if !bytes.Contains(text, []byte(metric+"{")) {
				t.Errorf("%s uses %s, which does not exist", name, metric)
			}
		}
	}
}

func npmClassIsHigh(t *testing.T, a, b *member) {
	a.share("CLASS", "NPMCLASS(NORMAL)")
	b.MQSC("ALTER QLOCAL(CLASS) QSGDISP(SHARED) NPMCLASS(NORMAL)")
	for _, m := range []*member{a, b} {
		equal(t, m.Attr("DISPLAY QLOCAL(CLASS) QSGDISP(SHARED) NPMCLASS", "NPMCLASS"), "HIGH")
		values, err := m.open(t, "CLASS", mq.InquireMode).q.Inquire(t.Context(), mqi.MQIA_NPM_CLASS)
		check(t, err)
		equal(t, values.Int(mqi.MQIA_NPM_CLASS), mqi.MQNPM_CLASS_HIGH)
	}
}
