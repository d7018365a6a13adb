package statistics

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// MaxQueuesInMessage is how many queues one statistics or accounting message describes at most.
const MaxQueuesInMessage = 100

// put writes a message of type MQCFT_STATISTICS or MQCFT_ACCOUNTING.
func (c *Collector) put(typ, command int32, params []mqi.CFParam) {
	queue := StatisticsQueue
	if typ == mqi.MQCFT_ACCOUNTING {
		queue = AccountingQueue
	}
	c.opt.Put(queue, mqi.MQFMT_ADMIN, mqi.CFMsg{Type: typ, Version: mqi.MQCFH_VERSION_3, Command: command, MsgSeqNumber: 1,
		Control: mqi.MQCFC_LAST, Params: params})
}

// intervalParams are what every such message begins with.
func (c *Collector) intervalParams(since, now time.Time) []mqi.CFParam {
	return []mqi.CFParam{
		mqi.CFString(mqi.MQCA_Q_MGR_NAME, c.opt.QMgr),
		mqi.CFString(mqi.MQCAMO_START_DATE, objdef.MQDate(since)), mqi.CFString(mqi.MQCAMO_START_TIME, objdef.MQTime(since)),
		mqi.CFString(mqi.MQCAMO_END_DATE, objdef.MQDate(now)), mqi.CFString(mqi.MQCAMO_END_TIME, objdef.MQTime(now)),
		mqi.CFInt(mqi.MQIA_COMMAND_LEVEL, int32(objdef.NumAttr(c.opt.Def(), "CMDLEVEL", 941))),
	}
}

// groups yields the parameter groups of one message at a time, in the order of the queues' names.
func (t queueTable[C]) groups(group func(Queue, *C) mqi.CFParam) iter.Seq[[]mqi.CFParam] {
	return func(yield func([]mqi.CFParam) bool) {
		byName := func(a, b Queue) int { return cmp.Compare(a.Name(), b.Name()) }
		for part := range slices.Chunk(slices.SortedFunc(maps.Keys(t), byName), MaxQueuesInMessage) {
			params := make([]mqi.CFParam, len(part))
			for i, q := range part {
				params[i] = group(q, t[q])
			}
			if !yield(params) {
				return
			}
		}
	}
}

// putQueues writes a message for each list of parameter groups.
func (c *Collector) putQueues(typ, command int32, head []mqi.CFParam, messages iter.Seq[[]mqi.CFParam]) {
	for groups := range messages {
		c.put(typ, command, slices.Concat(head, []mqi.CFParam{mqi.CFInt(mqi.MQIAMO_OBJECT_COUNT, int32(len(groups)))}, groups))
	}
}

func longs(id int32, v ...int64) mqi.CFParam {
	return mqi.CFParam{Type: mqi.MQCFT_INTEGER64_LIST, ID: id, Ints: v}
}

func pair(id int32, v [2]int32) mqi.CFParam { return mqi.CFInts(id, v[:]...) }

// params are the counters of MQI calls; connections only for the queue manager.
func (c *counts) params(conns bool) []mqi.CFParam {
	var p []mqi.CFParam
	if conns {
		p = append(p, mqi.CFInt(mqi.MQIAMO_CONNS, c.conns), mqi.CFInt(mqi.MQIAMO_CONNS_FAILED, 0),
			mqi.CFInt(mqi.MQIAMO_CONNS_MAX, c.connsMax), mqi.CFInts(mqi.MQIAMO_DISCS, c.discs, c.breaks, 0))
	}
	for _, k := range [...]struct {
		id, failed int32
		ok, bad    *[objectKinds]int32
	}{
		{mqi.MQIAMO_OPENS, mqi.MQIAMO_OPENS_FAILED, &c.opens, &c.opensFailed},
		{mqi.MQIAMO_CLOSES, mqi.MQIAMO_CLOSES_FAILED, &c.closes, &c.closesFailed},
		{mqi.MQIAMO_INQS, mqi.MQIAMO_INQS_FAILED, &c.inqs, &c.inqsFailed},
		{mqi.MQIAMO_SETS, mqi.MQIAMO_SETS_FAILED, &c.sets, &c.setsFailed},
	} {
		p = append(p, mqi.CFInts(k.id, k.ok[:]...), mqi.CFInts(k.failed, k.bad[:]...))
	}
	p = append(p, c.moves()...)
	p = append(p, mqi.CFInt(mqi.MQIAMO_COMMITS, c.commits), mqi.CFInt(mqi.MQIAMO_COMMITS_FAILED, c.commitsFailed),
		mqi.CFInt(mqi.MQIAMO_BACKOUTS, c.backouts))
	if conns {
		p = append(p, mqi.CFInt(mqi.MQIAMO_MSGS_EXPIRED, c.expired), mqi.CFInt(mqi.MQIAMO_MSGS_PURGED, c.purged))
	}
	return p
}

// moves are the counters of messages.
func (c *messageCounts) moves() []mqi.CFParam {
	return []mqi.CFParam{
		pair(mqi.MQIAMO_PUTS, c.puts), mqi.CFInt(mqi.MQIAMO_PUTS_FAILED, c.putsFailed),
		pair(mqi.MQIAMO_PUT1S, c.put1s), mqi.CFInt(mqi.MQIAMO_PUT1S_FAILED, c.put1sFailed),
		longs(mqi.MQIAMO64_PUT_BYTES, c.putBytes[:]...),
		pair(mqi.MQIAMO_GETS, c.gets), longs(mqi.MQIAMO64_GET_BYTES, c.getBytes[:]...),
		mqi.CFInt(mqi.MQIAMO_GETS_FAILED, c.getsFailed),
		pair(mqi.MQIAMO_BROWSES, c.browses), longs(mqi.MQIAMO64_BROWSE_BYTES, c.browseBytes[:]...),
		mqi.CFInt(mqi.MQIAMO_BROWSES_FAILED, c.browsFailed),
	}
}

var definitionTypes = map[string]int32{"PREDEFINED": mqi.MQQDT_PREDEFINED, "PERMDYN": mqi.MQQDT_PERMANENT_DYNAMIC,
	"TEMPDYN": mqi.MQQDT_TEMPORARY_DYNAMIC, "SHAREDYN": mqi.MQQDT_SHARED_DYNAMIC}

// queueNamed are the parameters that say which queue a group is about.
func queueNamed(q Queue) []mqi.CFParam {
	origin := q.Origin()
	return []mqi.CFParam{
		mqi.CFString(mqi.MQCA_Q_NAME, q.Name()),
		mqi.CFString(mqi.MQCA_CREATION_DATE, origin.Date), mqi.CFString(mqi.MQCA_CREATION_TIME, origin.Time),
		mqi.CFInt(mqi.MQIA_Q_TYPE, mqi.MQQT_LOCAL), mqi.CFInt(mqi.MQIA_DEFINITION_TYPE, definitionTypes[origin.Type]),
	}
}

// statisticsOf is the group of one queue. The depths are those since the last message; asking begins anew.
func statisticsOf(q Queue, c *queueTotals) mqi.CFParam {
	low, high := q.DepthRange()
	p := append(queueNamed(q), mqi.CFInt(mqi.MQIAMO_Q_MIN_DEPTH, int32(low)), mqi.CFInt(mqi.MQIAMO_Q_MAX_DEPTH, int32(high)),
		longs(mqi.MQIAMO64_AVG_Q_TIME, c.average(0), c.average(1)))
	p = append(p, c.moves()...)
	p = append(p, mqi.CFInt(mqi.MQIAMO_MSGS_EXPIRED, c.expired), mqi.CFInt(mqi.MQIAMO_MSGS_PURGED, c.purged))
	return mqi.CFGroup(mqi.MQGACF_Q_STATISTICS_DATA, p...)
}

// accountingOf is the group of one queue.
func accountingOf(q Queue, c *queueCounts) mqi.CFParam {
	p := queueNamed(q)
	stamp := func(date, tod int32, t time.Time) {
		if !t.IsZero() {
			p = append(p, mqi.CFString(date, objdef.MQDate(t)), mqi.CFString(tod, objdef.MQTime(t)))
		}
	}
	stamp(mqi.MQCAMO_OPEN_DATE, mqi.MQCAMO_OPEN_TIME, c.opened)
	stamp(mqi.MQCAMO_CLOSE_DATE, mqi.MQCAMO_CLOSE_TIME, c.closed)
	p = append(p, mqi.CFInt(mqi.MQIAMO_OPENS, c.opens), mqi.CFInt(mqi.MQIAMO_CLOSES, c.closes))
	p = append(p, c.moves()...)
	p = append(p, pair(mqi.MQIAMO_PUT_MIN_BYTES, c.put.min), pair(mqi.MQIAMO_PUT_MAX_BYTES, c.put.max),
		pair(mqi.MQIAMO_GET_MIN_BYTES, c.get.min), pair(mqi.MQIAMO_GET_MAX_BYTES, c.get.max),
		pair(mqi.MQIAMO_BROWSE_MIN_BYTES, c.browse.min), pair(mqi.MQIAMO_BROWSE_MAX_BYTES, c.browse.max),
		longs(mqi.MQIAMO64_Q_TIME_AVG, c.average(0), c.average(1)),
		longs(mqi.MQIAMO64_Q_TIME_MIN, c.timeMin[:]...), longs(mqi.MQIAMO64_Q_TIME_MAX, c.timeMax[:]...))
	return mqi.CFGroup(mqi.MQGACF_Q_ACCOUNTING_DATA, p...)
}
