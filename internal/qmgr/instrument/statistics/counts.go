package statistics

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Kind is what happened: an MQI call, the loss of a connection, or the removal of messages.
type Kind uint8

// The kinds.
const (
	Open Kind = iota
	Close
	Inquire
	Set
	Put
	Put1
	Get
	Browse
	Commit
	Backout
	Connect
	Disconnect
	Break // a connection ended without MQDISC
	Expire
	Purge
)

// Call is one completed call.
type Call struct {
	Kind       Kind
	ObjectType int32 // MQOT_*
	Failed     bool
	Persistent bool
	Size       int
	Messages   int // that expired or were purged

	PutDate, PutTime string // of the message that a get returned

	onQueue time.Duration
}

// class is the index in the pairs of counters: nonpersistent first.
func (c *Call) class() int {
	if c.Persistent {
		return 1
	}
	return 0
}

// age returns how long ago the message was put, or 0 if its put time is not valid.
func (c *Call) age(now time.Time) time.Duration {
	if len(c.PutTime) != mqi.MQ_PUT_TIME_LENGTH {
		return 0
	}
	t, err := time.Parse("20060102150405.00", c.PutDate+c.PutTime[:6]+"."+c.PutTime[6:])
	if err != nil {
		return 0
	}
	return max(now.Sub(t), 0)
}

// objectKinds is how many types of objects MQOPEN and the like are counted by: the place in the list is MQOT_*.
const objectKinds = 13

// counts are those of all MQI calls, of the queue manager or of a connection.
type counts struct {
	opens, closes, inqs, sets                         [objectKinds]int32
	opensFailed, closesFailed, inqsFailed, setsFailed [objectKinds]int32
	commits, commitsFailed, backouts                  int32
	conns, discs, breaks, connsMax                    int32
	messageCounts
}

// messageCounts are the counters that a queue has too.
type messageCounts struct {
	puts, put1s, gets, browses                       [2]int32
	putBytes, getBytes, browseBytes                  [2]int64
	putsFailed, put1sFailed, getsFailed, browsFailed int32
	expired, purged                                  int32
}

func (c *counts) add(call *Call) {
	t := call.ObjectType
	if t < 0 || t >= objectKinds {
		t = 0
	}
	switch call.Kind {
	case Open:
		tally(&c.opens[t], &c.opensFailed[t], call.Failed)
	case Close:
		tally(&c.closes[t], &c.closesFailed[t], call.Failed)
	case Inquire:
		tally(&c.inqs[t], &c.inqsFailed[t], call.Failed)
	case Set:
		tally(&c.sets[t], &c.setsFailed[t], call.Failed)
	case Commit:
		tally(&c.commits, &c.commitsFailed, call.Failed)
	case Backout:
		c.backouts++
	case Connect:
		c.conns++
	case Disconnect:
		c.discs++
	case Break:
		c.breaks++
	default:
		c.messageCounts.add(call)
	}
}

func (c *messageCounts) add(call *Call) {
	switch call.Kind {
	case Put:
		moved(call, &c.puts, &c.putsFailed, &c.putBytes)
	case Put1:
		moved(call, &c.put1s, &c.put1sFailed, &c.putBytes)
	case Get:
		moved(call, &c.gets, &c.getsFailed, &c.getBytes)
	case Browse:
		moved(call, &c.browses, &c.browsFailed, &c.browseBytes)
	case Expire:
		c.expired += int32(call.Messages)
	case Purge:
		c.purged += int32(call.Messages)
	}
}

func tally(ok, bad *int32, failed bool) {
	if failed {
		*bad++
	} else {
		*ok++
	}
}

// moved counts a put, get or browse with its bytes.
func moved(call *Call, n *[2]int32, failed *int32, bytes *[2]int64) {
	if call.Failed {
		*failed++
		return
	}
	n[call.class()]++
	bytes[call.class()] += int64(call.Size)
}

// sizes are the shortest and the longest message of a kind; none counted yet is 0, 0.
type sizes struct{ min, max [2]int32 }

func (s *sizes) add(call *Call, first bool) {
	n := int32(call.Size)
	if first {
		s.min[call.class()], s.max[call.class()] = n, n
		return
	}
	s.min[call.class()], s.max[call.class()] = min(s.min[call.class()], n), max(s.max[call.class()], n)
}

// queueTotals are the statistics of one queue.
type queueTotals struct {
	messageCounts
	timeSum [2]int64 // microseconds on the queue, of the messages got
}

func (c *queueTotals) add(call *Call) {
	c.messageCounts.add(call)
	if call.Kind == Get && !call.Failed {
		c.timeSum[call.class()] += call.onQueue.Microseconds()
	}
}

// queueCounts are a connection's account of one queue.
type queueCounts struct {
	queueTotals
	opens, closes    int32
	put, get, browse sizes
	timeMin, timeMax [2]int64
	opened, closed   time.Time
}

func (c *queueCounts) add(call *Call) {
	c.queueTotals.add(call)
	if call.Failed {
		return
	}
	switch call.Kind {
	case Open:
		if call.ObjectType == mqi.MQOT_Q {
			c.opens++
		}
	case Close:
		if call.ObjectType == mqi.MQOT_Q {
			c.closes++
		}
	case Put, Put1:
		c.put.add(call, c.puts[call.class()]+c.put1s[call.class()] == 1)
	case Browse:
		c.browse.add(call, c.browses[call.class()] == 1)
	case Get:
		first := c.gets[call.class()] == 1
		c.get.add(call, first)
		t := max(call.onQueue.Microseconds(), 0)
		if first || t < c.timeMin[call.class()] {
			c.timeMin[call.class()] = t
		}
		c.timeMax[call.class()] = max(c.timeMax[call.class()], t)
	}
}

// average is the mean time on the queue in microseconds.
func (c *queueTotals) average(pers int) int64 {
	if c.gets[pers] == 0 {
		return 0
	}
	return c.timeSum[pers] / int64(c.gets[pers])
}
