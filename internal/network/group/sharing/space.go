package sharing

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

const (
	ceilingPercent   = 70 // of the quota in use: puts are refused, and the rest is left for gets
	fileLimitPercent = 90 // of the quota taken by the file, free pages included: likewise
	worthFreeing     = 32 << 20
	quickToCopy      = 64 << 20
)

// Usage is the size of an etcd database in bytes. The quota applies to File.
type Usage struct {
	File, InUse, Quota int64
	DiskLimit          int64 // the most that InUse may be on the fullest disk; 0 for an external etcd
	Revision           int64
	Alarm              bool // etcd has raised NOSPACE and refuses all writes
}

// embedded reports whether the database holds only this group, so that unexplained space is garbage.
func (u Usage) embedded() bool { return u.DiskLimit != 0 }

// space estimates the database's size between measurements.
type space struct {
	Usage
	recent   [2]int64 // put by all members in this interval and the last, which etcd may not have flushed
	reserved int64    // by this member's commits in progress
	refused  bool     // a put was refused since the last measurement
}

// footprint is an upper estimate of the space that n bytes of messages take.
func footprint(n int) int64 { return 2 * int64(n) }

func (s *space) ceiling() int64 { return min(s.Quota/100*ceilingPercent, cmp.Or(s.DiskLimit, s.Quota)) }

// sparse reports whether defragmenting frees much space in a short pause.
func (s *space) sparse() bool {
	threshold := int64(worthFreeing)
	if s.DiskLimit <= s.InUse { // on a full disk, even a little space lets puts continue
		threshold /= 8
	}
	return s.embedded() && s.File > threshold+4*s.InUse && s.InUse < quickToCopy
}

func (s *space) bloated() bool { return s.File > s.Quota/100*fileLimitPercent }

// admit checks that n more bytes fit. If only the estimate stands in the way, it asks the caller to wait.
func (s *space) admit(n int64) (wait bool, err error) {
	if n == 0 || s.Quota == 0 {
		return false, nil
	}
	if s.bloated() || s.InUse+n > s.ceiling() {
		s.refused = true
		return false, backend.ErrStoreFull
	}
	return s.InUse+s.recent[0]+s.recent[1]+s.reserved+n > s.ceiling(), nil
}

// Admit reports whether the store has space for a message of the given size.
func (m *Member) Admit(size int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, err := m.space.admit(footprint(size))
	return err
}

// reserve holds space for a commit. Near the ceiling it waits for the next measurements.
func (m *Member) reserve(n int64) (release func(), err error) {
	for start := m.now(); m.since(start) < m.opt.Lease; Sleep(m.ctx, retryPause) {
		if err := m.Available(); err != nil {
			return nil, err
		}
		var wait bool
		m.locked(func() {
			if wait, err = m.space.admit(n); !wait && err == nil {
				m.space.reserved += n
			}
		})
		if !wait {
			return func() { m.locked(func() { m.space.reserved -= n }) }, err
		}
	}
	return nil, backend.ErrStoreFull
}
