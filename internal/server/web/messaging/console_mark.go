package messaging

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const maxSpans = 1_000_000

// span is a range of message numbers, without end.
type span struct{ first, end uint64 }

// mark is exactly the messages of one queue that were counted. The client keeps it as text, so the server has no state.
// Its spans may include messages that had already gone, because a queue does not reuse their numbers.
type mark struct {
	queue uint32
	count int
	spans []span // in order, once complete has been called
}

// markQueue counts the messages that a browse would find now.
func markQueue(q *qmgr.Queue) (*mark, error) {
	if err := q.Sync(); err != nil {
		return nil, err
	}
	m, last := new(mark), uint64(0)
	var hidden []uint64
	for message := range q.Messages() {
		queue, number := qmgr.TokenNumbers(message.Token)
		if message.Available {
			m.queue, m.count, last = queue, m.count+1, max(last, number)
		} else {
			hidden = append(hidden, number)
		}
	}
	hidden = append(hidden, last+1)
	slices.Sort(hidden)
	first := uint64(1)
	for _, number := range hidden {
		if first < number && number <= last+1 {
			m.spans = append(m.spans, span{first, number})
		}
		first = number + 1
	}
	return m, nil
}

// add counts one more message.
func (m *mark) add(token mqi.Token) error {
	queue, number := qmgr.TokenNumbers(token)
	m.queue, m.count = queue, m.count+1
	switch last := len(m.spans) - 1; {
	case last >= 0 && m.spans[last].end == number:
		m.spans[last].end++
	case len(m.spans) == maxSpans:
		return exchange.Refuse("MQWB9104E", "the matches form more than %d separate runs; search for a narrower text", maxSpans)
	default:
		m.spans = append(m.spans, span{number, number + 1})
	}
	return nil
}

// complete sorts the spans and returns m. Call it after the last add.
func (m *mark) complete() *mark {
	slices.SortFunc(m.spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	return m
}

func (m *mark) has(token mqi.Token) bool {
	queue, number := qmgr.TokenNumbers(token)
	i, _ := slices.BinarySearchFunc(m.spans, number+1, func(s span, end uint64) int { return cmp.Compare(s.end, end) })
	return queue == m.queue && i < len(m.spans) && m.spans[i].first <= number
}

// tokens yields the counted messages that are still on the queue, once each and in delivery order. Later messages cannot prolong it.
func (m *mark) tokens(q *qmgr.Queue) iter.Seq[mqi.Token] {
	return func(yield func(mqi.Token) bool) {
		left := m.count
		for message := range q.Messages() {
			if m.has(message.Token) {
				left--
				if !yield(message.Token) {
					return
				}
			}
			if left <= 0 {
				return
			}
		}
	}
}

// formatMark writes varints: the queue, the count, and the distance of each boundary of a span from the one before.
func (s *Service) formatMark(m *mark) string {
	data, end := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(m.queue)), uint64(m.count)), uint64(0)
	for _, span := range m.spans {
		data = binary.AppendUvarint(binary.AppendUvarint(data, span.first-end), span.end-span.first)
		end = span.end
	}
	return s.markPrefix + base64.RawURLEncoding.EncodeToString(data)
}

// parseMark refuses a mark from before a restart, because other messages can then have its numbers.
func (s *Service) parseMark(text string) (*mark, error) {
	encoded, valid := strings.CutPrefix(text, s.markPrefix)
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	valid = valid && err == nil
	read := func(limit uint64) uint64 {
		value, size := binary.Uvarint(data)
		data, valid = data[max(size, 0):], valid && size > 0 && value <= limit
		return value
	}
	const maxNumber = 1 << 62
	m, end := &mark{queue: uint32(read(1<<32 - 1)), count: int(read(1<<31 - 1))}, uint64(0)
	for valid && len(data) > 0 && len(m.spans) < maxSpans {
		first := end + read(maxNumber-end)
		end = first + read(maxNumber-first)
		m.spans = append(m.spans, span{first, end})
	}
	if !valid || len(data) > 0 {
		return nil, exchange.Refuse("MQWB9104E", `"before" is not a mark, or the queue manager has restarted; list the messages again`)
	}
	return m, nil
}
