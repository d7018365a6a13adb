package history

import (
	"encoding/binary"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The flags of an entry. The frequent ones come first, so that they take two bytes.
const (
	isPersistent = 1 << iota
	isInUnit
	isBackedOut
	hasMsgID
	sameMsgID // as the entry before
	hasCorrelID
	hasCause
	hasCount
	hasHashes
	hasText // and one bit for each further text
)

// The texts of an entry.
const (
	queueText = iota
	partyText
	topicText
	subscriptionText
	openedText
	destinationText
	destinationQMgrText
	reasonText
	textCount
)

const (
	maxText  = 10240 // bytes; the longest topic string
	hashSize = 4
)

// encoder writes the entries of one block. A text is spelled out only once in it.
type encoder struct {
	texts map[string]uint32
	time  int64
	msgID mqi.ID
}

func (e *encoder) reset() {
	if e.texts == nil {
		e.texts = map[string]uint32{}
	}
	clear(e.texts)
	e.time, e.msgID = 0, mqi.ID{}
}

func flag(bit uint64, set bool) uint64 {
	if set {
		return bit
	}
	return 0
}

func (e *encoder) append(b []byte, now int64, outcome Outcome, n *Note) []byte {
	texts := [textCount]string{queueText: n.Queue, topicText: n.Topic, subscriptionText: n.Subscription}
	flags := flag(isPersistent, n.Persistent) | flag(isInUnit, n.InUnit) | flag(isBackedOut, outcome == BackedOut)
	if p := n.Party; p != nil {
		texts[partyText] = p.names
		flags |= flag(hasCause, !p.Cause.IsZero() && p.Cause != n.MsgID && n.Op != Get)
	}
	if d := n.Detail; d != nil {
		texts[openedText], texts[reasonText] = d.Opened, d.Reason
		texts[destinationText], texts[destinationQMgrText] = d.Destination, d.DestinationQMgr
		flags |= flag(hasCount, d.Count > 0)
	}
	switch {
	case n.Hashed:
		flags |= hasHashes
	case n.MsgID == e.msgID:
		flags |= sameMsgID | flag(hasCorrelID, !n.CorrelID.IsZero())
	default:
		flags |= hasMsgID | flag(hasCorrelID, !n.CorrelID.IsZero())
	}
	for i := range texts {
		flags |= flag(hasText<<i, texts[i] != "")
	}
	b = binary.AppendUvarint(append(b, byte(n.Op)), flags)
	b = binary.AppendVarint(b, n.Time-e.time)
	b = binary.AppendVarint(b, now-n.Time)
	b = binary.AppendUvarint(b, uint64(n.Bytes))
	e.time = n.Time
	if flags&hasMsgID != 0 {
		b, e.msgID = append(b, n.MsgID[:]...), n.MsgID
	}
	if flags&hasCorrelID != 0 {
		b = append(b, n.CorrelID[:]...)
	}
	if flags&hasCause != 0 {
		b = append(b, n.Party.Cause[:]...)
	}
	if flags&hasCount != 0 {
		b = binary.AppendUvarint(b, uint64(n.Detail.Count))
	}
	if flags&hasHashes != 0 {
		b = append(append(b, n.MsgID[:hashSize]...), n.CorrelID[:hashSize]...)
	}
	for i := range texts {
		if texts[i] != "" {
			b = e.appendText(b, texts[i])
		}
	}
	return b
}

func (e *encoder) appendText(b []byte, text string) []byte {
	text = text[:min(len(text), maxText)]
	if number, known := e.texts[text]; known {
		return binary.AppendUvarint(b, uint64(number))
	}
	e.texts[text] = uint32(len(e.texts) + 1)
	return append(binary.AppendUvarint(append(b, 0), uint64(len(text))), text...)
}

// entry is what a reader decodes.
type entry struct {
	op                     Op
	flags                  uint64
	time, ended            int64
	bytes, count           uint64
	msgID, correlID, cause mqi.ID
	msgHash, correlHash    uint32
	texts                  [textCount]string
}

// eachEntry decodes a payload, and reports whether all of it was valid. visit must not keep the pointer.
func eachEntry(payload []byte, visit func(*entry)) (valid bool) {
	const idSize = uint64(len(mqi.ID{}))
	c := cursor{rest: payload}
	var texts []string
	var e entry
	var lastID mqi.ID
	for len(c.rest) > 0 {
		e = entry{op: Op(c.bytes(1)[0]), time: e.time}
		e.flags = c.uvarint()
		e.time += c.varint()
		e.ended = e.time + c.varint()
		e.bytes = c.uvarint()
		if e.flags&hasMsgID != 0 {
			copy(lastID[:], c.bytes(idSize))
		}
		if e.flags&(hasMsgID|sameMsgID) != 0 {
			e.msgID = lastID
		}
		if e.flags&hasCorrelID != 0 {
			copy(e.correlID[:], c.bytes(idSize))
		}
		if e.flags&hasCause != 0 {
			copy(e.cause[:], c.bytes(idSize))
		}
		if e.flags&hasCount != 0 {
			e.count = c.uvarint()
		}
		if e.flags&hasHashes != 0 {
			if b := c.bytes(2 * hashSize); b != nil {
				e.msgHash, e.correlHash = binary.LittleEndian.Uint32(b), binary.LittleEndian.Uint32(b[hashSize:])
			}
		}
		for i := range e.texts {
			if e.flags&(hasText<<i) == 0 {
				continue
			}
			switch number := c.uvarint(); {
			case number == 0:
				e.texts[i] = string(c.bytes(c.uvarint()))
				texts = append(texts, e.texts[i])
			case number <= uint64(len(texts)):
				e.texts[i] = texts[number-1]
			default:
				c.fail()
			}
		}
		if c.broken || e.op == 0 || e.op >= opCount || e.flags >= hasText<<textCount || !isTime(e.time) || !isTime(e.ended) {
			return false
		}
		visit(&e)
	}
	return true
}
