package store

import (
	"fmt"
	"sync/atomic"
)

// Progress tells an observer which long step a store is in. The zero value is ready, and nil observes nothing.
type Progress struct{ current atomic.Pointer[progressStep] }

// progressStep counts bytes, or messages if total is countsMessages. A nil step counts nothing.
type progressStep struct {
	of    *Progress
	what  string
	total int64 // 0 if it is not known
	done  atomic.Int64
}

const countsMessages = -1

func (p *Progress) begin(what string, total int64) *progressStep {
	if p == nil {
		return nil
	}
	s := &progressStep{of: p, what: what, total: total}
	p.current.Store(s)
	return s
}

func (s *progressStep) add(n int64) {
	if s != nil {
		s.done.Add(n)
	}
}

// Write counts the bytes of an io.TeeReader.
func (s *progressStep) Write(p []byte) (int, error) {
	s.add(int64(len(p)))
	return len(p), nil
}

func (s *progressStep) end() {
	if s != nil {
		s.of.current.CompareAndSwap(s, nil)
	}
}

// String describes the step in progress, as in "reading the recovery log (64 MB)". It is empty if there is none.
func (p *Progress) String() string {
	s := p.current.Load()
	if s == nil {
		return ""
	}
	switch done := s.done.Load(); s.total {
	case countsMessages:
		return fmt.Sprintf("%s (%d so far)", s.what, done)
	case 0:
		return fmt.Sprintf("%s (%d MB so far)", s.what, megabytes(done))
	default:
		return fmt.Sprintf("%s (%d of %d MB)", s.what, megabytes(min(done, s.total)), megabytes(s.total))
	}
}

func megabytes(n int64) int64 { return (n + 1<<20 - 1) >> 20 }
