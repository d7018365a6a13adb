package store

import (
	"errors"
	"fmt"
	"slices"
)

// LogEntry is an entry of the replicated log.
type LogEntry struct {
	Index, Term uint64
	Type        uint8 // 0: Data is empty or part of a batch. The store does not interpret other types
	Data        []byte
}

// ErrNoEntry reports an index that is not in the local log, or not any more.
var ErrNoEntry = errors.New("store: the entry is not in the log")

// entryHeaderLen is the start of an entry frame's payload: index u64 | term u64 | commit index u64 | type u8.
const entryHeaderLen = 25

func appendEntryHeader(b []byte, e LogEntry, commit uint64) []byte {
	return append(le.AppendUint64(le.AppendUint64(le.AppendUint64(b, e.Index), e.Term), commit), e.Type)
}

// parseEntry decodes the payload of an entry frame. Data aliases it.
func parseEntry(payload []byte) (e LogEntry, commit uint64, err error) {
	if len(payload) < entryHeaderLen {
		return e, 0, errors.New("entry frame without a header")
	}
	e = LogEntry{Index: le.Uint64(payload), Term: le.Uint64(payload[8:]), Type: payload[24], Data: payload[entryHeaderLen:]}
	if commit = le.Uint64(payload[16:]); e.Index == 0 || commit > e.Index {
		return e, 0, fmt.Errorf("entry %d has commit index %d", e.Index, commit)
	}
	return e, commit, nil
}

// entrySlot locates an entry.
type entrySlot struct {
	term, lsn uint64
	off       int64 // of the frame
	seg, size uint32
	total     uint64 // bytes of this entry and all before it
}

func (s entrySlot) position() position { return position{lsn: s.lsn, seg: s.seg, off: s.off} }

// entryIndex locates the entries after prev.
type entryIndex struct {
	prev, prevTerm uint64
	slots          []entrySlot
	commit         uint64 // the highest commit index in a frame
}

func (x *entryIndex) last() uint64 { return x.prev + uint64(len(x.slots)) }

func (x *entryIndex) slot(index uint64) (entrySlot, bool) {
	if index <= x.prev || index > x.last() {
		return entrySlot{}, false
	}
	return x.slots[index-x.prev-1], true
}

func (x *entryIndex) term(index uint64) (uint64, bool) {
	if index == x.prev {
		return x.prevTerm, true
	}
	s, ok := x.slot(index)
	return s.term, ok
}

// add records an entry. It supersedes an entry with the same index and all later ones.
func (x *entryIndex) add(e LogEntry, commit uint64, at position) error {
	if e.Index <= x.prev || e.Index > x.last()+1 {
		return fmt.Errorf("entry %d does not continue the log from %d to %d", e.Index, x.prev, x.last())
	}
	s := entrySlot{term: e.Term, lsn: at.lsn, off: at.off, seg: at.seg, size: uint32(len(e.Data)), total: uint64(len(e.Data))}
	if before, ok := x.slot(e.Index - 1); ok {
		s.total += before.total
	}
	x.slots = append(x.slots[:e.Index-x.prev-1], s)
	x.commit = max(x.commit, commit)
	return nil
}

// prepend adds earlier entries, unless there would be a gap.
func (x *entryIndex) prepend(earlier entryIndex) {
	tail, ok := earlier.slot(earlier.last())
	if !ok || earlier.last() != x.prev {
		return
	}
	for i, total := 0, tail.total; i < len(x.slots); i++ {
		total += uint64(x.slots[i].size)
		x.slots[i].total = total
	}
	x.prev, x.prevTerm, x.slots = earlier.prev, earlier.prevTerm, append(earlier.slots, x.slots...)
}

// dropBefore forgets the entries in segments before seg.
func (x *entryIndex) dropBefore(seg uint32) {
	n, _ := slices.BinarySearchFunc(x.slots, seg, func(s entrySlot, seg uint32) int { return int(int64(s.seg) - int64(seg)) })
	if n > 0 {
		x.prev, x.prevTerm, x.slots = x.prev+uint64(n), x.slots[n-1].term, x.slots[n:]
	}
}

// visitor returns a scanner's visit function for the frames after the checkpoint at index applied.
func (x *entryIndex) visitor(sc *scanner, applied uint64) func(frame, *segment, uint64) error {
	return func(f frame, _ *segment, _ uint64) error {
		switch f.kind {
		case kindMark, kindStop: // written before the conversion
			return nil
		case kindEntry:
			e, commit, err := parseEntry(f.payload)
			if err != nil {
				return err
			}
			if e.Index <= applied {
				return fmt.Errorf("entry %d follows the checkpoint at entry %d", e.Index, applied)
			}
			return x.add(e, commit, sc.pos)
		}
		return errors.New("a unit of work that was not replicated")
	}
}

// readEntry reads an entry and verifies its frame.
func (l *files) readEntry(s entrySlot) (LogEntry, error) {
	b := make([]byte, frameHeaderLen+entryHeaderLen+int(s.size))
	name, err := l.readInto(b, ref{seg: s.seg, off: uint64(s.off)})
	if errors.Is(err, errMoved) {
		return LogEntry{}, ErrNoEntry
	}
	if err != nil {
		return LogEntry{}, err
	}
	f, _, sum, ok := parseHeader(b)
	e, _, err := parseEntry(b[frameHeaderLen:])
	if !ok || err != nil || f.lsn != s.lsn || frameCRC(b[:frameHeaderLen], b[frameHeaderLen:]) != sum {
		return LogEntry{}, corrupt(name, fmt.Sprintf("offset %d", s.off), "the frame of an entry is damaged")
	}
	return e, nil
}
