package store

import (
	"fmt"
	"maps"
	"slices"
)

// If a replay must end at a damaged frame, the later frames still tell what is lost with it.

// lostLog is the net effect of the discarded frames.
type lostLog struct {
	*generation
	heads  map[messageKey][]byte
	naming *naming
}

func (l *lostLog) add(payload []byte) (decoded bool) {
	ops := intentsOf(payload, 0, 0)
	inline := func(r ref) []byte {
		if r.seg != 0 || r.outside {
			return nil
		}
		value, _ := headerIn(payload, r) // without it, a message is named by its number
		return value
	}
	for i := range ops {
		o := &ops[i]
		l.apply(o)
		switch {
		case o.kind == opPut:
			l.heads[messageKey{o.q, o.s}] = inline(o.a)
		case o.kind == opRemove:
			delete(l.heads, messageKey{o.q, o.s})
		case o.kind == opSet && o.table == TableObjects:
			l.naming.learn(o.key, inline(o.b))
		}
	}
	return ops != nil
}

// addDamaged tries the length in a damaged frame's header, and then those that would reach the next frame.
func (l *lostLog) addDamaged(data []byte) {
	if len(data) <= frameHeaderLen {
		return
	}
	payload := data[frameHeaderLen:]
	done := l.add(payload[:min(uint64(le.Uint32(data)), uint64(len(payload)))])
	for padding := 0; padding < min(8, len(payload)) && !done; padding++ {
		done = l.add(payload[:len(payload)-padding])
	}
}

func (l *lostLog) addSegment(seg *segment, from position) error {
	w, unread := &window{f: seg.f, size: seg.size}, int64(segHeaderLen)
	if seg.no == from.seg {
		unread = max(unread, from.off)
	}
	for off := unread; unread < seg.size; {
		f, size, ok, err := readFrame(w, off)
		if err != nil {
			return err
		}
		if off < seg.size && (!ok || f.lsn < from.lsn) {
			off += 8
			continue
		}
		damaged := make([]byte, min(min(off, seg.size)-unread, frameSize(maxPayload)))
		if readFull(seg.f, damaged, unread) == nil {
			l.addDamaged(damaged)
		}
		if f.kind == kindTx || f.kind == kindOps {
			l.add(f.payload)
		}
		off += size
		unread = off
	}
	return nil
}

// reportLostLog names each change after the end of a replay.
func (s *logStore) reportLostLog(sc *scanner) {
	lost := &lostLog{newGeneration(), map[messageKey][]byte{}, &s.state.naming}
	numbers, _ := sc.late() // what cannot be read cannot be named
	for _, no := range numbers {
		_ = sc.inLate(no, func(seg *segment) error { return lost.addSegment(seg, sc.pos) })
	}
	for _, q := range slices.Sorted(maps.Keys(lost.queues)) {
		changes := lost.queues[q]
		for _, seq := range sortedKeys(changes.msgs) {
			m := messageKey{q, seq}
			if _, err := s.storedMessage(m); err != nil { // otherwise an interrupted checkpoint has saved it
				s.notice(WideDamage, s.state.describe(m, lost.heads[m])+" is discarded with the log")
			}
		}
		for _, seq := range sortedKeys(changes.removed) {
			if stored, err := s.storedMessage(messageKey{q, seq}); err == nil {
				s.notice(WideDamage, s.state.describe(messageKey{q, seq}, stored.head)+" was consumed, and will be delivered again")
			}
		}
		if changes.dropped {
			s.notice(WideDamage, fmt.Sprintf("queue %s was cleared or deleted, and gets its earlier messages back", s.state.queueName(q)))
		}
	}
	for _, table := range slices.Sorted(maps.Keys(lost.tables)) {
		rows := lost.tables[table]
		rows.each(func(r *entryRow) {
			s.notice(WideDamage, "the last change to "+s.state.describeEntry(table, rows.key(r))+" is discarded with the log")
		})
	}
}
