package qmgr

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// putWith puts a message with the given elements in its usr folder.
func putWith(c *Conn, h Handle, usr string, opts int32, change ...func(*mqi.MD)) (mqi.MD, error) {
	return tryPut(c, h, rfh2("<usr>"+usr+"</usr>", "data"), opts, append(change, func(md *mqi.MD) {
		md.Format, md.Encoding, md.CodedCharSetID = mqi.MQFMT_RF_HEADER_2, 273, 1208
	})...)
}

// Values of each type, several of which compare equal or nearly so.
var sampleValues = []struct {
	dt, text, literal string
	value             selector.Value
}{
	{"i4", "1", "1", selector.Int(1)},
	{"r8", "1", "1.0", selector.Float(1)},
	{"i8", "-2", "-2", selector.Int(-2)},
	{"r4", "2.5", "5/2.0", selector.Float(2.5)},
	{"i2", "0", "-0.0", selector.Int(0)},
	{"string", "1", "'1'", selector.String("1")},
	{"string", "x", "'x'", selector.String("x")},
	{"string", "x ", "'x '", selector.String("x ")},
	{"boolean", "1", "TRUE", selector.Bool(true)},
	{"bin.hex", "78", `"0x78"`, selector.Bytes([]byte("x"))},
}

type modelMessage struct {
	md      mqi.MD
	props   selector.Map
	expires time.Time
	putBy   *selectingApp // not committed
	gotBy   *selectingApp
	number  int
}

type selectingApp struct {
	c       *Conn
	h       Handle
	sel     *selector.Selector
	place   *Waiting
	woken   bell
	cursor  *modelMessage
	waits   bool
	options int32
	md      mqi.MD
	gmo     mqi.GMO
}

// selectorHistory runs applications on one queue, in one goroutine, beside a slice that is scanned for each result.
type selectorHistory struct {
	*rig
	rng      *rand.Rand
	q        *Queue
	apps     []*selectingApp
	messages []*modelMessage // in delivery order
	values   []int           // those of sampleValues that this history uses
	puts     int
	got      int
}

func TestSelectorsAgreeWithAPlainScan(t *testing.T) {
	t.Parallel()
	got := 0
	for seed := range uint64(testtier.Rounds(40, 1000) / testtier.Stride(4)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newSelectorHistory(t, seed)
			for range h.rng.IntN(3) * 40 {
				h.putMessage(h.apps[0])
			}
			for range 400 {
				h.step()
				h.checkWaiters()
			}
			got += h.got
		})
	}
	if got == 0 {
		t.Error("no get has returned a message")
	}
}

func newSelectorHistory(t *testing.T, seed uint64) *selectorHistory {
	h := &selectorHistory{rig: newRig(t), rng: rand.New(rand.NewPCG(seed, 0))}
	h.values = h.rng.Perm(len(sampleValues))[:2+h.rng.IntN(4)]
	if h.rng.IntN(4) == 0 {
		h.m.keyQuota.Size = int64(h.rng.IntN(40_000))
	}
	h.q = h.define("QLOCAL", "Q").Queue
	for range 6 {
		a := &selectingApp{c: h.connect(), woken: make(bell, 1)}
		a.place = a.c.NewWaiting(a.woken)
		h.reopen(a)
		h.apps = append(h.apps, a)
	}
	return h
}

func (h *selectorHistory) oneOf(choices ...string) string { return choices[h.rng.IntN(len(choices))] }

func (h *selectorHistory) condition(depth int) string {
	name, literal := h.oneOf("a", "b", "c"), sampleValues[h.values[h.rng.IntN(len(h.values))]].literal
	switch n := h.rng.IntN(12); {
	case n < 4 && depth > 0:
		return "(" + h.condition(depth-1) + h.oneOf(" AND ", " AND ", " AND ", " OR ", " AND NOT ") + h.condition(depth-1) + ")"
	case n < 9:
		return h.oneOf(name+" = "+literal, literal+" = "+name)
	case n == 9:
		return h.oneOf("Root.MQMD.ReplyToQ = 'R  '", "JMSPriority = 3", "JMSXDeliveryCount = 2", "Root.MQMD.BackoutCount = 0")
	}
	return name + h.oneOf("", " BETWEEN -2 AND 1", " > 1", " >= 1.0", " < 0", " <> 1", " IN ('x')", " IN ('x','1')", " LIKE 'x%'", " IS NULL")
}

func (h *selectorHistory) reopen(a *selectingApp) {
	if a.h != 0 {
		wantRC(h.t, a.c.Close(bg, a.h, 0), 0)
	}
	text := h.condition(2)
	if h.rng.IntN(10) == 0 {
		text = ""
	}
	var err error
	a.h, err = openSelecting(a.c, "Q", text, inOut)
	wantRC(h.t, err, 0)
	a.sel, _ = selector.Parse(text)
	a.cursor = nil
}

func (h *selectorHistory) step() {
	a := h.apps[h.rng.IntN(len(h.apps))]
	switch n := h.rng.IntN(20); {
	case a.waits && n < 4:
		a.place.Cancel()
		a.waits = false
	case a.waits:
	case n < 7:
		h.putMessage(a)
	case n < 14:
		h.getMessage(a)
	case n < 17:
		h.endUnit(a, n > 14)
	case n < 19:
		h.reopen(a)
	default:
		h.clk.Advance(time.Second)
		for range h.rng.IntN(8) {
			h.q.Trim()
		}
	}
}

func modelOrder(a, b *modelMessage) int {
	if a.md.Priority != b.md.Priority {
		return int(b.md.Priority - a.md.Priority)
	}
	return a.number - b.number
}

func (h *selectorHistory) putMessage(a *selectingApp) {
	h.puts++
	m := &modelMessage{props: selector.Map{}, number: h.puts}
	var usr strings.Builder
	for _, name := range []string{"a", "b", "c"} {
		if v := sampleValues[h.values[h.rng.IntN(len(h.values))]]; h.rng.IntN(6) > 0 {
			fmt.Fprintf(&usr, "<%s dt='%s'>%s</%[1]s>", name, v.dt, v.text)
			m.props[name] = v.value
		}
	}
	var options int32
	if h.rng.IntN(3) == 0 {
		options, m.putBy = mqi.MQPMO_SYNCPOINT, a
	}
	var err error
	m.md, err = putWith(a.c, a.h, usr.String(), options, func(md *mqi.MD) {
		md.Priority, md.Persistence, md.ReplyToQ = 3*h.rng.Int32N(3), h.rng.Int32N(2), h.oneOf("", "R")
		if h.rng.IntN(8) == 0 {
			md.Expiry, m.expires = 15, h.clk.Now().Add(1500*time.Millisecond)
		}
	})
	wantRC(h.t, err, 0)
	i, _ := slices.BinarySearchFunc(h.messages, m, modelOrder)
	h.messages = slices.Insert(h.messages, i, m)
}

func (h *selectorHistory) endUnit(a *selectingApp, commit bool) {
	end := a.c.Backout
	if commit {
		end = a.c.Commit
	}
	wantRC(h.t, end(bg), 0)
	h.messages = slices.DeleteFunc(h.messages, func(m *modelMessage) bool { return commit && m.gotBy == a || !commit && m.putBy == a })
	for _, m := range h.messages {
		if m.gotBy == a {
			m.gotBy = nil
			m.md.BackoutCount++
		}
		if m.putBy == a {
			m.putBy = nil
		}
	}
}

// matches lists what the application's get may return, in order.
func (h *selectorHistory) matches(a *selectingApp) (list []*modelMessage) {
	for _, m := range h.messages {
		switch {
		case m.gotBy != nil, m.putBy != nil && (m.putBy != a || a.options&mqi.MQGMO_SYNCPOINT == 0):
		case !m.expires.IsZero() && !h.clk.Now().Before(m.expires):
		case a.options&mqi.MQGMO_BROWSE_NEXT != 0 && a.cursor != nil && modelOrder(m, a.cursor) <= 0:
		case a.sel.Matches(selector.Message{MD: &m.md, Props: m.props}):
			list = append(list, m)
		}
	}
	return list
}

func (h *selectorHistory) getMessage(a *selectingApp) {
	a.options = []int32{0, mqi.MQGMO_SYNCPOINT, mqi.MQGMO_SYNCPOINT, mqi.MQGMO_BROWSE_FIRST, mqi.MQGMO_BROWSE_NEXT}[h.rng.IntN(5)]
	a.md, a.gmo = mqi.DefaultMD(), mqi.DefaultGMO()
	if a.gmo.Options = a.options; h.rng.IntN(2) == 0 {
		a.gmo.Options, a.gmo.WaitInterval = a.options|mqi.MQGMO_WAIT, mqi.MQWI_UNLIMITED
	}
	want := h.matches(a)
	_, _, state, err := a.place.Get(a.h, &a.md, &a.gmo, 1<<10)
	got := h.finish(a, state, err)
	if len(want) == 0 && got != nil || len(want) > 0 && got != want[0] {
		h.t.Fatalf("a get with options %#x and selector %v returned %+v, want the first of %d", a.options, a.sel, got, len(want))
	}
}

// finish takes a get as far as it goes, and applies its result to the model.
func (h *selectorHistory) finish(a *selectingApp, state GetState, err error) *modelMessage {
	for state == GetBlocks {
		_, _, state, err = a.place.Finish()
	}
	a.waits = state == GetWaits
	if _, rc := mqi.Reason(err); a.waits || rc == mqi.MQRC_NO_MSG_AVAILABLE {
		return nil
	}
	wantRC(h.t, err, 0)
	allowed := h.matches(a)
	i := slices.IndexFunc(allowed, func(m *modelMessage) bool { return m.md.MsgID == a.md.MsgID })
	if i < 0 {
		h.t.Fatalf("selector %v returned a message that it may not have", a.sel)
	}
	m := allowed[i]
	switch h.got++; {
	case a.options&getBrowse != 0:
		a.cursor = m
	case a.options == mqi.MQGMO_SYNCPOINT && m.putBy == nil:
		m.gotBy = a
	default:
		h.messages = slices.DeleteFunc(h.messages, func(other *modelMessage) bool { return other == m })
	}
	return m
}

// checkWaiters resumes the gets that were woken. Then none may wait beside a message that it matches.
func (h *selectorHistory) checkWaiters() {
	for again := true; again; {
		again = false
		for _, a := range h.apps {
			if len(a.woken) == 0 {
				continue
			}
			if <-a.woken; a.waits {
				_, _, state, err := a.place.Resume()
				h.finish(a, state, err)
				again = true
			}
		}
	}
	for _, a := range h.apps {
		if a.waits && len(h.matches(a)) > 0 {
			h.t.Fatalf("a get with options %#x and selector %v waits beside %+v", a.options, a.sel, h.matches(a)[0])
		}
	}
	if err := h.q.msgs.Check(); err != nil {
		h.t.Fatal(err)
	}
}

// quotaUsed finds out how much of the quota for key tables is taken.
func quotaUsed(m *Manager) int64 {
	free := int64(0)
	for step := int64(1) << 40; step > 0; step /= 2 {
		if m.keyQuota.Add(step) {
			free += step
		}
	}
	m.keyQuota.Add(-free)
	return m.keyQuota.Size - free
}

func TestAThousandSetsOfNamesStayWithinTheLimit(t *testing.T) {
	const sets = 1000
	for _, quota := range []int64{1 << 30, 150_000} {
		r := newRig(t)
		r.m.keyQuota.Size = quota
		q, out := r.define("QLOCAL", "Q").Queue, r.openQ(r.c, "Q", inOut)
		ids := make([]mqi.ID, sets)
		for i := range ids {
			md, err := putWith(r.c, out, fmt.Sprintf("<p%d>v</p%[1]d>", i), 0)
			wantRC(t, err, 0)
			ids[i] = md.MsgID
		}
		most := int64(0)
		for i := range ids {
			wanted := i
			if i%100 == 0 { // some must scan far
				wanted = sets - 100 - i
			}
			h, err := openSelecting(r.c, "Q", fmt.Sprintf("p%d = 'v'", wanted), inOut)
			wantRC(t, err, 0)
			if _, md := r.get(r.c, h, 0); md.MsgID != ids[wanted] {
				t.Fatalf("selector %d got another message", wanted)
			}
			wantRC(t, r.c.Close(bg, h, 0), 0)
			most = max(most, quotaUsed(r.m))
		}
		if limit := min(quota, index.MaxKeyTables*(index.KeyBytes*1024+2048)); most == 0 || most > limit {
			t.Errorf("the tables took %d bytes, and the limit is %d", most, limit)
		}
		for range 11 {
			q.Trim()
		}
		if used := quotaUsed(r.m); used != 0 || q.selective.Load() {
			t.Errorf("unused tables still take %d bytes", used)
		}
	}
}

func TestANewHandleReadsOnlyItsOwnMessage(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	st := &countedReads{Store: r.fault.Store}
	r.fault.Store = st
	out := r.openQ(r.c, "Q", inOut)
	const backlog, replies = 500, 20
	for i := range backlog + replies {
		_, err := putWith(r.c, out, fmt.Sprintf("<type>reply</type><customer>c%d</customer>", i), 0)
		if wantRC(t, err, 0); i < backlog {
			continue
		}
		h, err := openSelecting(r.c, "Q", fmt.Sprintf("type = 'reply' AND customer = 'c%d'", i), inOut)
		wantRC(t, err, 0)
		r.get(r.c, h, 0)
		wantRC(t, r.c.Close(bg, h, 0), 0)
	}
	if st.reads != backlog+replies {
		t.Errorf("%d reads, want one scan of %d and %d replies", st.reads, backlog, replies)
	}
}

func TestAMessageWakesOneSelector(t *testing.T) {
	for _, format := range []string{"n = %d", "n BETWEEN %d AND %[1]d.5", "n = %d OR n = -1", "n = 7 AND %d >= 0"} {
		r := newRig(t)
		r.define("QLOCAL", "Q")
		woken := make(bell, 100)
		for i := range cap(woken) {
			c := r.connect()
			h, err := openSelecting(c, "Q", fmt.Sprintf(format, i), inOut)
			wantRC(t, err, 0)
			if state, err := waitGet(c.NewWaiting(woken), h, mqi.MQWI_UNLIMITED); state != GetWaits {
				t.Fatal(state, err)
			}
		}
		_, err := putWith(r.c, r.openQ(r.c, "Q", inOut), "<n dt='i4'>7</n>", 0)
		if wantRC(t, err, 0); len(woken) != 1 {
			t.Errorf("%s: %d gets were woken", format, len(woken))
		}
	}
}

// Each requester must receive its replies in order, while tables are created and dropped and some gets are backed out.
func TestConcurrentSelectorsMissNoReply(t *testing.T) {
	r := newRig(t)
	q := r.define("QLOCAL", "Q").Queue
	const replies = 60
	var all sync.WaitGroup
	for i := range 12 {
		putter, getter := r.connect(), r.connect()
		out := r.openQ(putter, "Q", mqi.MQOO_OUTPUT)
		in, err := openSelecting(getter, "Q", fmt.Sprintf([]string{"n = %d", "n BETWEEN %d AND %[1]d", "n = %d AND JMSPriority = 0"}[i%3], i), inOut)
		wantRC(t, err, 0)
		all.Go(func() {
			for n := range int32(replies) {
				if _, err := putWith(putter, out, fmt.Sprintf("<n dt='i4'>%d</n>", i), 0, func(md *mqi.MD) { md.Feedback = 65536 + n }); err != nil {
					t.Error(err)
				}
				q.Trim()
			}
		})
		all.Go(func() {
			for n, tries := int32(0), 0; n < replies; tries++ {
				_, md, err := tryGet(getter, in, mqi.MQGMO_WAIT|mqi.MQGMO_SYNCPOINT, func(_ *mqi.MD, g *mqi.GMO) { g.WaitInterval = mqi.MQWI_UNLIMITED })
				if err != nil || md.Feedback != 65536+n {
					t.Errorf("reply %d: feedback %d, %v", n, md.Feedback, err)
					return
				}
				end := getter.Backout
				if tries%5 > 0 {
					end, n = getter.Commit, n+1
				}
				if err := end(bg); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}
