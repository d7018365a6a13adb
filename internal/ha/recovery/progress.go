package recovery

import (
	"cmp"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// maxMarks bounds the memory of a long outage. Beyond it, every second mark is dropped, which makes commits seem older.
const maxMarks = 4096

// progress remembers when the unconfirmed entries of a live group were committed.
type progress struct {
	mu        invariants.Mutex
	confirmed uint64
	copyTime  int64 // as last reported
	noted     uint64
	marks     []mark // never empty after restart
}

// mark says that the entries after an index, up to the next mark's, were committed at about a Unix millisecond.
type mark struct {
	after  uint64
	millis int64
}

func (p *progress) restart(applied, confirmed uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.confirmed, p.copyTime, p.noted, p.marks = confirmed, 0, applied, []mark{{applied, now.UnixMilli()}}
}

func (p *progress) note(applied uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if applied <= p.noted {
		return
	}
	if len(p.marks) == maxMarks {
		for i := range maxMarks / 2 {
			p.marks[i] = p.marks[2*i]
		}
		p.marks = p.marks[:maxMarks/2]
	}
	p.marks, p.noted = append(p.marks, mark{p.noted, now.UnixMilli()}), applied
}

// find returns the mark of an entry, or -1 if it precedes them all.
func (p *progress) find(index uint64) int {
	i, _ := slices.BinarySearchFunc(p.marks, index, func(m mark, index uint64) int { return cmp.Compare(m.after, index) })
	return i - 1
}

func (p *progress) confirm(index uint64, copyTime int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.confirmed, p.copyTime, p.marks = index, copyTime, p.marks[max(p.find(index), 0):]
}

// timeOf is 0 if the time is unknown.
func (p *progress) timeOf(index uint64, now time.Time) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeLocked(index, now)
}

func (p *progress) timeLocked(index uint64, now time.Time) int64 {
	if index > p.noted {
		return now.UnixMilli()
	}
	if i := p.find(index); i >= 0 {
		return p.marks[i].millis
	}
	return 0
}

// lag returns the last confirmed entry, and the age of the next one in milliseconds.
func (p *progress) lag(now time.Time) (confirmed uint64, millis int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.confirmed, max(now.UnixMilli()-cmp.Or(p.timeLocked(p.confirmed+1, now), p.copyTime, p.marks[0].millis), 0)
}
