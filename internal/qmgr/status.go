package qmgr

import (
	"encoding/hex"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// queueStats is what real-time monitoring shows of a queue. It is always collected; MONQ decides whether it is shown.
type queueStats struct {
	lastGet, lastPut int64 // Unix nanoseconds
	qtShort, qtLong  int64 // microseconds, moving averages over about 8 and 64 gets
	gets, puts       uint64
}

func (s *queueStats) put(now time.Time) {
	s.lastPut = now.UnixNano()
	s.puts++
}

// get notes a get of a message that was put at putNanos.
func (s *queueStats) get(now time.Time, putNanos int64) {
	s.lastGet = now.UnixNano()
	t := max((s.lastGet-putNanos)/1000, 0)
	if s.gets == 0 {
		s.qtShort, s.qtLong = t, t
	} else {
		s.qtShort += (t - s.qtShort) / 8
		s.qtLong += (t - s.qtLong) / 64
	}
	s.gets++
}

const statMax = 999999999

// StatusItems are the values of DISPLAY QSTATUS TYPE(QUEUE), by keyword. The monitoring fields are blank when MONQ is
// off.
func (q *Queue) StatusItems() map[string]string {
	monq := q.monq()
	now := q.m.opt.Clock.Now()
	kept := q.kept()
	q.mu.Lock()
	defer q.mu.Unlock()
	out := map[string]string{
		"CURDEPTH": strconv.Itoa(q.depthLocked() + kept),
		"CURFSIZE": strconv.FormatInt(Megabytes(q.msgs.Bytes()), 10),
		"CURMAXFS": strconv.FormatInt(Megabytes(q.cfg.Load().maxBytes), 10),
		"IPPROCS":  strconv.Itoa(q.in),
		"OPPROCS":  strconv.Itoa(q.out),
		"UNCOM":    "NO",
		"MONQ":     monq,
		"LGETDATE": "", "LGETTIME": "", "LPUTDATE": "", "LPUTTIME": "", "MSGAGE": "", "QTIME": "",
	}
	if n := q.msgs.Uncommitted(); n > 0 {
		out["UNCOM"] = strconv.Itoa(n)
	}
	if monq == "OFF" {
		return out
	}
	if n := q.stats.lastGet; n != 0 {
		out["LGETDATE"], out["LGETTIME"] = objdef.MQDate(time.Unix(0, n)), objdef.MQTime(time.Unix(0, n))
		out["QTIME"] = fmt.Sprintf("%d%s%d", min(q.stats.qtShort, statMax), attr.ListSep, min(q.stats.qtLong, statMax))
	}
	if n := q.stats.lastPut; n != 0 {
		out["LPUTDATE"], out["LPUTTIME"] = objdef.MQDate(time.Unix(0, n)), objdef.MQTime(time.Unix(0, n))
	}
	out["MSGAGE"] = strconv.FormatInt(min(q.oldestAge(now), statMax), 10)
	return out
}

// oldestAge is the age of the oldest message in seconds, 0 for an empty queue.
func (q *Queue) oldestAge(now time.Time) int64 {
	oldest, found := q.msgs.Oldest()
	if !found {
		return 0
	}
	return max(now.Unix()-int64(oldest.PutTime), 0)
}

// monq is the monitoring level in force: the queue's, or the queue manager's when it says QMGR. NONE at the queue
// manager switches monitoring off for all.
func (q *Queue) monq() string {
	own, all := q.obj.Def().Get("MONQ"), q.m.QmgrDef().Get("MONQ")
	switch {
	case all == "NONE", own == "OFF":
		return "OFF"
	case own == "QMGR" || own == "":
		own = all
	}
	if own == "" {
		return "OFF"
	}
	return own
}

// fixedItems are the items of a connection that never change.
var fixedItems = map[string]func(*Conn) string{
	"APPLTAG":  func(c *Conn) string { return c.opt.ApplName },
	"APPLDESC": func(c *Conn) string { return c.opt.ApplDesc },
	"APPLTYPE": applType,
	"CHANNEL":  func(c *Conn) string { return c.opt.Channel },
	"CONNAME":  func(c *Conn) string { return c.opt.ConnName },
	"PID":      func(c *Conn) string { return strconv.Itoa(c.opt.PID) },
	"TID":      func(c *Conn) string { return strconv.Itoa(c.opt.TID) },
	"USERID":   func(c *Conn) string { return c.who.User },
}

// applRow are the items DISPLAY CONN and DISPLAY QSTATUS TYPE(HANDLE) share.
func (c *Conn) applRow() map[string]string {
	row := make(map[string]string, 26) // as many as DISPLAY CONN has
	for keyword, item := range fixedItems {
		row[keyword] = item(c)
	}
	row["ASTATE"], row["QMURID"] = c.consumes.word(), c.unitID()
	row["URTYPE"], row["URID"] = "QMGR", "XA_FORMATID[] XA_GTRID[] XA_BQUAL[]"
	return row
}

// applType is the word DISPLAY uses for who is connected.
func applType(c *Conn) string {
	switch {
	case c.has(notAnApplication) || c.opt.ApplType == mqi.MQAT_QMGR:
		return "QMGR"
	}
	return "USER" // clients of channels too
}

// HandleRows are the rows of DISPLAY QSTATUS TYPE(HANDLE) of some queues, in their order. It visits each of their connections once.
func HandleRows(queues []*Queue) iter.Seq[map[string]string] {
	handles, conns := map[*Queue][]*handle{}, map[*Conn]bool{}
	for _, q := range queues {
		q.under(func() {
			for h := range q.handles {
				conns[h.conn], handles[q] = true, nil
			}
		})
	}
	for _, c := range oldestFirst(slices.Collect(maps.Keys(conns))) {
		for _, h := range c.sortedHandles() {
			if earlier, wanted := handles[h.queue]; wanted {
				handles[h.queue] = append(earlier, h)
			}
		}
	}
	return func(yield func(map[string]string) bool) {
		for _, q := range queues {
			for _, h := range handles[q] {
				if !yield(h.queueRow()) {
					return
				}
			}
		}
	}
}

func (h *handle) queueRow() map[string]string {
	row := h.conn.applRow()
	row["QUEUE"] = h.queue.obj.Name
	row["TYPE"] = "HANDLE"
	row["BROWSE"] = objdef.YesNo(h.browse)
	row["INPUT"] = h.inputWord()
	row["INQUIRE"] = objdef.YesNo(h.opts&mqi.MQOO_INQUIRE != 0)
	row["OUTPUT"] = objdef.YesNo(h.output)
	row["SET"] = objdef.YesNo(h.opts&mqi.MQOO_SET != 0)
	row["HSTATE"], row["ASTATE"] = h.state(), h.consumption()
	return row
}

func (h *handle) inputWord() string {
	switch {
	case !h.input:
		return "NO"
	case h.excl:
		return "EXCL"
	}
	return "SHARED"
}

// state is ACTIVE while a verb of the handle's connection is in progress.
func (h *handle) state() string {
	if h.conn.inVerb() || h.conn.waiting() {
		return "ACTIVE"
	}
	return "INACTIVE"
}

// ConnRows are the rows of DISPLAY CONN TYPE(CONN). The filter does not apply to XA branches whose connection has ended.
func (m *Manager) ConnRows(f ConnFilter) iter.Seq[map[string]string] {
	return func(yield func(map[string]string) bool) {
		branches := m.xa.branchRows(f)
		for _, c := range m.conns.chosen(f) {
			for _, row := range branches.onConn(c, c.statusRow()) {
				if !yield(row) {
					return
				}
			}
		}
		slices.Values(branches.rest())(yield)
	}
}

func (c *Conn) statusRow() map[string]string {
	row := c.applRow()
	c.connNames(row, "CONN")
	row["CONNOPTS"] = strings.Join(mqi.FlagNames("MQCNO", c.opt.Options), attr.ListSep)
	row["CONNTAG"] = "MQCT" + strings.ToUpper(hex.EncodeToString(c.id[16:])) + c.m.QmgrDef().Get("QMID") + c.opt.ApplName
	if row["CLIENTID"] = ""; c.opt.ApplType == mqi.MQAT_AMQP || c.opt.topicClient != nil {
		row["CLIENTID"] = c.opt.ApplName
	}
	row["UOWSTATE"], row["UOWSTDA"], row["UOWSTTI"] = "NONE", "", ""
	row["UOWLOG"], row["UOWLOGDA"], row["UOWLOGTI"] = "", "", ""
	row["EXTURID"] = row["URID"]
	if born, ok := c.workSince(); ok {
		row["UOWSTATE"] = "ACTIVE"
		row["UOWSTDA"], row["UOWSTTI"] = objdef.MQDate(born), objdef.MQTime(born)
	}
	showLogStart(row, c.persistentSince())
	return row
}

// workSince is when the unit of work began, if there is one.
func (c *Conn) workSince() (born time.Time, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u := c.oldestWork(); u != nil {
		return u.born, true
	}
	return born, false
}

// unitID is QMURID: two numbers of 32 bits, 0.0 without a unit of work.
func (c *Conn) unitID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u := c.oldestWork(); u != nil {
		return fmt.Sprintf("%d.%d", u.num>>32, uint32(u.num))
	}
	return "0.0"
}

// connNames fills CONN, EXTCONN and TYPE.
func (c *Conn) connNames(row map[string]string, typ string) {
	row["CONN"] = strings.ToUpper(hex.EncodeToString(c.id[16:]))
	row["EXTCONN"] = strings.ToUpper(hex.EncodeToString(c.id[:16]))
	row["TYPE"] = typ
}

// ConnHandleRows are the rows of DISPLAY CONN TYPE(HANDLE): one for each open object.
func (m *Manager) ConnHandleRows(f ConnFilter) iter.Seq[map[string]string] {
	return func(yield func(map[string]string) bool) {
		for _, c := range m.conns.chosen(f) {
			for _, h := range c.sortedHandles() {
				if !yield(h.connRow()) {
					return
				}
			}
		}
	}
}

func (h *handle) connRow() map[string]string {
	row := map[string]string{
		"OBJNAME":  h.name,
		"OBJTYPE":  objTypeWord(h.objType),
		"OPENOPTS": strings.Join(mqi.FlagNames("MQOO", h.opts), attr.ListSep),
		"HSTATE":   h.state(),
		"READA":    "NO",
		"ASTATE":   h.consumption(),
		"QSGDISP":  h.disposition(),
		"DEST":     "", "DESTQMGR": "", "SUBID": "", "SUBNAME": "", "TOPICSTR": "",
	}
	h.pubsubNames(row)
	if h.objType == mqi.MQOT_Q_MGR {
		row["OBJNAME"] = h.conn.m.opt.Name
	}
	h.conn.connNames(row, "HANDLE")
	return row
}

func objTypeWord(t int32) string {
	switch t {
	case mqi.MQOT_Q:
		return "QUEUE"
	case mqi.MQOT_Q_MGR:
		return "QMGR"
	case mqi.MQOT_PROCESS:
		return "PROCESS"
	case mqi.MQOT_NAMELIST:
		return "NAMELIST"
	}
	return "TOPIC"
}

func (c *Conn) sortedHandles() []*handle {
	var hs []*handle
	for _, h := range c.openHandles() {
		h.handlesOf(func(one *handle) { hs = append(hs, one) })
	}
	sort.Slice(hs, func(i, j int) bool { return hs[i].num < hs[j].num })
	return hs
}
