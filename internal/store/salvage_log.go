package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// Each value in a frame has a checksum of its own. If the frame's checksum is right for the value that should be there, the rest of the
// frame is intact. With Options.AcceptLoss the replay then goes on, and only the messages with that value are discarded.

// logSalvage is the state of a salvage during the replay of the log.
type logSalvage struct {
	used bool
	// unproven has the damaged body frames of the current unit of work. An intent must still supply the checksum of their value.
	unproven []damagedFrame
}

type damagedFrame struct {
	header, payload []byte
	seg             uint32
	base            uint64 // of the payload
}

func (d damagedFrame) position() position {
	return position{lsn: le.Uint64(d.header[8:]), seg: d.seg, off: int64(d.base) - frameHeaderLen}
}

// intactBut reports whether all damage lies within a value.
func (d damagedFrame) intactBut(value ref) bool {
	if value.n == 0 || value.seg != d.seg || value.off < d.base || value.off-d.base+uint64(value.n) > uint64(len(d.payload)) {
		return false
	}
	from := value.off - d.base
	end := from + uint64(value.n)
	if crc32.Checksum(d.payload[from:end], castagnoli) == value.crc {
		return false
	}
	sum := joinCRC(frameCRC(d.header, d.payload[:from]), value.crc, int(value.n))
	return crc32.Update(sum, castagnoli, d.payload[end:]) == le.Uint32(d.header[4:])
}

// explainedBy reports whether the damage is confined to the application data of one intent.
func (d damagedFrame) explainedBy(ops []logOp) bool {
	return slices.ContainsFunc(ops, func(o logOp) bool {
		isMessage := o.kind == opPut || o.kind == opHead
		return isMessage && d.intactBut(o.a) || (isMessage || o.table.salvageable()) && d.intactBut(o.b)
	})
}

// intentsOf returns nil unless the payload is that of a tx or ops frame.
func intentsOf(payload []byte, seg uint32, base uint64) []logOp {
	if len(payload) < txHeaderLen {
		return nil
	}
	ops, _ := decodeOps(nil, payload, txHeaderLen, int(le.Uint32(payload[12:])), seg, base)
	return ops
}

// frameAt is readFrame for a durable frame whose checksum does not match.
func (l *logSalvage) frameAt(w *window, at position, durable uint64) (f frame, size int64, ok bool) {
	header, err := w.bytes(at.off, frameHeaderLen)
	if err != nil || len(header) < frameHeaderLen {
		return f, 0, false
	}
	f, n, _, ok := parseHeader(header)
	if !ok || f.lsn != at.lsn {
		return f, 0, false
	}
	whole := make([]byte, frameHeaderLen+n)
	if readFull(w.f, whole, at.off) != nil {
		return f, 0, false
	}
	f.payload = whole[frameHeaderLen:]
	d := damagedFrame{whole[:frameHeaderLen], f.payload, at.seg, uint64(at.off + frameHeaderLen)}
	if f.kind == kindBody && at.lsn < durable { // its unit of work goes on
		l.unproven = append(l.unproven, d)
	} else if !d.explainedBy(intentsOf(d.payload, d.seg, d.base)) {
		return f, 0, false
	}
	l.used = true
	return f, frameSize(n), true
}

// prove refuses a frame that ends a unit of work with an unproven part.
func (l *logSalvage) prove(f frame, at position) error {
	if l == nil || len(l.unproven) == 0 || f.kind == kindBody {
		return nil
	}
	ops := intentsOf(f.payload, at.seg, uint64(at.off+frameHeaderLen))
	l.unproven = slices.DeleteFunc(l.unproven, func(d damagedFrame) bool { return d.explainedBy(ops) })
	if len(l.unproven) > 0 && f.kind != kindOps {
		return errors.New("an earlier frame of this unit of work is damaged")
	}
	return nil
}

// dropDamagedValues removes from the replayed log whatever has a damaged or missing value, and reports each loss.
func (s *logStore) dropDamagedValues() (fatal error) {
	g, checked := s.delta.cur, map[ref]error{}
	damage := func(r ref) error {
		err, known := checked[r]
		if !known && r.n > 0 {
			if err = s.verifyValue(r); err != nil && !unreadable(err) {
				fatal, err = err, nil
			}
			checked[r] = err
		}
		return err
	}
	for q, gq := range g.queues {
		for seq, e := range gq.msgs {
			if err := errors.Join(damage(e.head), damage(e.body)); err != nil {
				head, _ := s.files.read(e.head)
				if head == nil && !e.head.isPatch() {
					head = make([]byte, e.head.n)
					_, _ = s.files.readInto(head, e.head) // as far as it is readable
				}
				s.notice(RecordDamage, fmt.Sprintf("%v: %s is discarded", err, s.state.describe(messageKey{q, seq}, head)))
				g.apply(&logOp{kind: opRemove, q: q, s: seq})
			}
		}
		for seq, head := range gq.heads {
			if err := damage(head); err != nil {
				delete(gq.heads, seq)
				s.notice(RecordDamage, fmt.Sprintf("%v: %s keeps its earlier backout count", err, s.describeStored(messageKey{q, seq})))
			}
		}
	}
	for table, rows := range g.tables {
		rows.each(func(r *entryRow) {
			if err := damage(r.val); err != nil && !table.salvageable() {
				fatal = unsalvageable{err}
			} else if err != nil {
				s.notice(RecordDamage, fmt.Sprintf("%v: %s is discarded", err, s.state.describeEntry(table, rows.key(r))))
				g.apply(&logOp{kind: opUnset, table: table, key: rows.key(r)})
			}
		})
	}
	return fatal
}

func (s *logStore) verifyValue(r ref) error {
	if r.seg != segBig {
		_, err := s.files.read(r)
		return err
	}
	if err := s.checkBigSize(r); err != nil {
		return err
	}
	return s.files.verifyBig(r)
}
