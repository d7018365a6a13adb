package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	sampleInterval   = time.Minute
	maxSampledQueues = 1000
	// maxSampleSize lets the minutes hold two days, and the hours a month, apart from the file that is dropped next.
	maxSampleSize = 8000
	minutesSize   = 24 << 20
	hoursSize     = 8 << 20
)

// Source is the queue manager whose depths and rates are sampled.
type Source struct {
	// EachQueue reports every queue that is not temporary. Its puts and gets count from the start.
	// With endInterval, each queue forgets its highest depth once it has reported it.
	EachQueue func(endInterval bool, visit func(Activity))
	Topics    func() int // TPCOUNT
	// EachUncommitted reports every such queue that has uncommitted puts or gets.
	EachUncommitted func(visit func(queue string, count int))
}

// Activity is a queue's depth, and a number of its puts and gets.
type Activity struct {
	Queue             string
	Depth, Puts, Gets uint64
	Highest           uint64 // the highest depth after a put in the interval
}

func (a Activity) weight() uint64 { return a.Depth + a.Puts + a.Gets }

// sample has the depths at the end of an interval, and the puts and gets during it. An hour has its highest depths instead.
type sample struct {
	time, length int64 // length is 0 for the first after a start
	topics       uint64
	queues       []Activity // without idle, empty ones
	partial      bool       // the least busy are left out too
}

// sampler turns the queue manager's totals into samples.
type sampler struct {
	source Source

	mu     invariants.Mutex
	last   *sample
	totals map[string][2]uint64 // puts and gets at that sample. The map is replaced, never changed

	closing *sample // End sets it before it tells the writer

	// Only the writer uses these.
	hour       *sample
	hourQueues map[string]Activity
}

// measure returns a sample of the time since the last one. It fills totals, unless that is nil.
func (s *sampler) measure(now time.Time, totals map[string][2]uint64) *sample {
	s.mu.Lock()
	last, earlier := s.last, s.totals
	s.mu.Unlock()
	next := &sample{time: now.UnixMicro(), topics: uint64(s.source.Topics())}
	if last != nil {
		next.length = max(next.time-last.time, 0)
	}
	s.source.EachQueue(totals != nil, func(a Activity) {
		if totals != nil && a.Puts+a.Gets > 0 {
			totals[a.Queue] = [2]uint64{a.Puts, a.Gets}
		}
		if before := earlier[a.Queue]; a.Puts >= before[0] && a.Gets >= before[1] { // otherwise it was deleted and defined again
			a.Puts, a.Gets = a.Puts-before[0], a.Gets-before[1]
		}
		if a.weight() > 0 {
			next.queues = append(next.queues, a)
		}
		if len(next.queues) == 4*maxSampledQueues {
			next.keepBusiest(maxSampledQueues)
		}
	})
	next.keepBusiest(maxSampledQueues)
	return next
}

func (s *sample) keepBusiest(n int) {
	slices.SortFunc(s.queues, func(a, b Activity) int {
		return cmp.Or(cmp.Compare(b.weight(), a.weight()), strings.Compare(a.Queue, b.Queue))
	})
	if len(s.queues) > n {
		s.queues, s.partial = s.queues[:n], true
	}
}

// take returns the next sample, and that of an hour if one has ended.
func (s *sampler) take(now time.Time) (minute, hour *sample) {
	totals := map[string][2]uint64{}
	minute = s.measure(now, totals)
	s.mu.Lock()
	s.last, s.totals = minute, totals
	s.mu.Unlock()
	return minute, s.addToHour(minute)
}

// addToHour adds a minute to the present hour, and returns the hour's sample if it has ended.
func (s *sampler) addToHour(minute *sample) (hour *sample) {
	if s.hour == nil {
		s.hour, s.hourQueues = &sample{}, map[string]Activity{}
	}
	h := s.hour
	h.time, h.length, h.topics, h.partial = minute.time, h.length+minute.length, max(h.topics, minute.topics), h.partial || minute.partial
	for _, a := range minute.queues {
		sum, known := s.hourQueues[a.Queue]
		if !known && len(s.hourQueues) == 4*maxSampledQueues {
			h.partial = true
			continue
		}
		s.hourQueues[a.Queue] = Activity{Queue: a.Queue, Depth: max(sum.Depth, a.Depth, a.Highest), Puts: sum.Puts + a.Puts,
			Gets: sum.Gets + a.Gets}
	}
	if h.length >= time.Hour.Microseconds() {
		hour = s.endHour()
	}
	return hour
}

// endHour returns the minutes since the last hour as one sample, or nil if there are none.
func (s *sampler) endHour() *sample {
	h := s.hour
	if h != nil {
		h.queues = slices.Collect(maps.Values(s.hourQueues))
		h.keepBusiest(maxSampledQueues)
	}
	s.hour, s.hourQueues = nil, nil
	return h
}

// Recent counts each queue's puts and gets in the last complete minute and since. It is nil if h is.
func (h *History) Recent() map[string]uint64 {
	if h == nil {
		return nil
	}
	h.sampler.mu.Lock()
	last := cmp.Or(h.sampler.last, &sample{})
	h.sampler.mu.Unlock()
	recent := map[string]uint64{}
	for _, a := range slices.Concat(last.queues, h.sampler.measure(h.opt.Clock.Now(), nil).queues) {
		recent[a.Queue] += a.Puts + a.Gets
	}
	return recent
}

// highestMark is appended to a queue's name in the record of its highest depth. A reader that does not know it sees another queue.
const highestMark = "\x00"

// appendTo encodes as many of the busiest queues as fit in maxSampleSize. They must come first.
func (s *sample) appendTo(start []byte) []byte {
	for kept := len(s.queues); ; kept -= kept/8 + 1 {
		b := start
		for _, n := range []uint64{uint64(s.time), uint64(s.length), s.topics, flag(1, s.partial || kept < len(s.queues))} {
			b = binary.AppendUvarint(b, n)
		}
		queues, before := slices.Clone(s.queues[:kept]), ""
		for _, a := range s.queues[:kept] {
			if a.Highest > a.Depth {
				queues = append(queues, Activity{Queue: a.Queue + highestMark, Depth: a.Highest})
			}
		}
		slices.SortFunc(queues, func(a, b Activity) int { return strings.Compare(a.Queue, b.Queue) })
		for _, a := range queues {
			common := 0
			for common < min(len(before), len(a.Queue)) && before[common] == a.Queue[common] {
				common++
			}
			for _, n := range []uint64{a.Depth, a.Puts, a.Gets, uint64(common), uint64(len(a.Queue) - common)} {
				b = binary.AppendUvarint(b, n)
			}
			b, before = append(b, a.Queue[common:]...), a.Queue
		}
		if len(b)-len(start) <= maxSampleSize {
			return b
		}
	}
}

// parseSample keeps the wanted queues.
func parseSample(payload []byte, wanted map[string]bool) (s sample, valid bool) {
	c := cursor{rest: payload}
	s = sample{time: int64(c.uvarint()), length: int64(c.uvarint()), topics: c.uvarint(), partial: c.uvarint() != 0}
	var name []byte
	for len(c.rest) > 0 && len(wanted) > 0 {
		a := Activity{Depth: c.uvarint(), Puts: c.uvarint(), Gets: c.uvarint()}
		common := c.uvarint()
		if common > uint64(len(name)) {
			return s, false
		}
		if name = append(name[:common], c.bytes(c.uvarint())...); len(name) > 255 {
			return s, false
		}
		if wanted[string(name)] {
			s.queues = append(s.queues, a)
		} else if queue, marked := bytes.CutSuffix(name, []byte(highestMark)); marked && wanted[string(queue)] && len(s.queues) > 0 {
			s.queues[len(s.queues)-1].Highest = a.Depth // the record follows its queue's
		}
	}
	return s, !c.broken && isTime(s.time) && isTime(s.length)
}
