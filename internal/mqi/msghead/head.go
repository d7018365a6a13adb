// Package msghead encodes and decodes the stored message header (docs/format/values.md).
package msghead

import (
	"encoding/binary"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Head is the descriptor as the queue manager keeps it, with what it needs beside: the place in the delivery order,
// the moment of the put, and when the message expires.
type Head struct {
	MD       mqi.MD
	Deliver  uint8  // delivery priority
	Serial   uint32 // tells apart messages with equal descriptors; 0 if the message was put by 0.11.0 or earlier
	PutNanos int64  // Unix
	Expire   int64  // Unix milliseconds, 0 never
	Props    []byte
}

// FailedRequest is the bit of Serial that marks the dead letter of an HTTP request, as the queue manager has written it.
const FailedRequest = 1 << 31

// The encoding: a fixed part (version, delivery priority, backout count, times, numbers, identifiers), then character
// fields as length and bytes. Version 1. A later version adds behind, and readers accept what they know.
const (
	headVersion = 1
	headBackout = 2 // offset of the backout count
	FixedSize   = 2 + 4 + 8 + 8 + 14*4
	IDsSize     = 3 * 24
)

const headPutApplType = 22 + 8*4 // offset

var ErrHead = errors.New("message header is not readable")

// headTexts is the number of character fields.
const headTexts = 9

// texts are the character fields in the order of the encoding.
func (h *Head) texts() [headTexts]*string {
	md := &h.MD
	return [...]*string{&md.Format, &md.ReplyToQ, &md.ReplyToQMgr, &md.UserIdentifier, &md.ApplIdentityData,
		&md.PutApplName, &md.PutDate, &md.PutTime, &md.ApplOriginData}
}

func Encode(h *Head) []byte {
	size := FixedSize + IDsSize + headTexts + 1 + 4 + len(h.Props) // exact, because the store's cache keeps the slice
	for _, s := range h.texts() {
		size += len(*s)
	}
	if h.MD.AccountingToken != (mqi.Account{}) {
		size += len(h.MD.AccountingToken)
	}
	return Append(make([]byte, 0, size), h)
}

func Append(b []byte, h *Head) []byte {
	md := &h.MD
	b = append(b, headVersion, h.Deliver)
	le := binary.LittleEndian
	b = le.AppendUint32(b, uint32(md.BackoutCount))
	b = le.AppendUint64(b, uint64(h.PutNanos))
	b = le.AppendUint64(b, uint64(h.Expire))
	for _, v := range [...]int32{md.Version, md.Report, md.MsgType, md.Feedback, md.Encoding, md.CodedCharSetID,
		md.Priority, md.Persistence, md.PutApplType, md.MsgSeqNumber, md.Offset, md.MsgFlags, md.OriginalLength, int32(h.Serial)} {
		b = le.AppendUint32(b, uint32(v))
	}
	b = append(b, md.MsgID[:]...)
	b = append(b, md.CorrelID[:]...)
	b = append(b, md.GroupID[:]...)
	for _, s := range h.texts() {
		b = append(b, byte(len(*s)))
		b = append(b, *s...)
	}
	acct := md.AccountingToken[:]
	if md.AccountingToken == (mqi.Account{}) {
		acct = nil
	}
	b = append(b, byte(len(acct)))
	b = append(b, acct...)
	b = le.AppendUint32(b, uint32(len(h.Props)))
	return append(b, h.Props...)
}

func Decode(b []byte) (*Head, error) {
	h := new(Head)
	if err := h.Decode(b, true, nil); err != nil {
		return nil, err
	}
	return h, nil
}

// Decode reads all of a head. Without texts the names and properties are only checked to be there: loading a queue looks at
// millions of heads, and at no name in them. Texts that are equal in like, if that is given, are not made again.
func (h *Head) Decode(b []byte, texts bool, like *Head) error {
	if len(b) < FixedSize+IDsSize || b[0] != headVersion {
		return ErrHead
	}
	le := binary.LittleEndian
	*h = Head{Deliver: b[1]}
	md := &h.MD
	md.BackoutCount = int32(le.Uint32(b[headBackout:]))
	h.PutNanos = int64(le.Uint64(b[6:]))
	h.Expire = int64(le.Uint64(b[14:]))
	md.Expiry = h.lifetime()
	number := func(i int) int32 { return int32(le.Uint32(b[22+4*i:])) }
	md.Version, md.Report, md.MsgType, md.Feedback = number(0), number(1), number(2), number(3)
	md.Encoding, md.CodedCharSetID, md.Priority, md.Persistence = number(4), number(5), number(6), number(7)
	md.PutApplType, md.MsgSeqNumber, md.Offset, md.MsgFlags = number(8), number(9), number(10), number(11)
	md.OriginalLength, h.Serial = number(12), uint32(number(13))
	md.MsgID = mqi.ID(b[FixedSize:])
	md.CorrelID = mqi.ID(b[FixedSize+24:])
	md.GroupID = mqi.ID(b[FixedSize+48:])
	p := b[FixedSize+IDsSize:]
	var fields, old [headTexts]*string
	if texts {
		fields = h.texts()
	}
	if like != nil {
		old = like.texts()
	}
	for i, s := range &fields {
		f, rest, ok := shortField(p)
		if !ok {
			return ErrHead
		}
		switch p = rest; {
		case !texts:
		case old[i] != nil && *old[i] == string(f):
			*s = *old[i]
		default:
			*s = string(f)
		}
	}
	acct, p, ok := shortField(p)
	if !ok || len(p) < 4 {
		return ErrHead
	}
	copy(md.AccountingToken[:], acct)
	n := int(le.Uint32(p))
	if n > len(p)-4 {
		return ErrHead
	}
	if n > 0 && texts {
		h.Props = append([]byte(nil), p[4:4+n]...)
	}
	return nil
}

// lifetime returns MQMD.Expiry as it was at the put, because only Expire is stored. ExpiryLeft returns the present value.
func (h *Head) lifetime() int32 {
	if h.Expire == 0 {
		return mqi.MQEI_UNLIMITED
	}
	tenths := (h.Expire - h.PutNanos/int64(time.Millisecond) + 99) / 100
	return int32(min(max(tenths, 1), math.MaxInt32))
}

// Extension returns what follows the head in b, which Decode has accepted. Earlier releases ignore it.
func Extension(b []byte) []byte {
	p := b[FixedSize+IDsSize:]
	for range headTexts + 1 { // and the accounting token
		_, p, _ = shortField(p)
	}
	return p[4+int(binary.LittleEndian.Uint32(p)):]
}

// Publisher returns PutApplName and the length of the properties of an encoded head, or nothing if b is not one.
func Publisher(b []byte) (application []byte, properties int) {
	const putApplName = 5 // in texts
	p := b[min(len(b), FixedSize+IDsSize):]
	for i := range headTexts + 1 { // and the accounting token
		field, rest, _ := shortField(p)
		if i == putApplName {
			application = field
		}
		p = rest
	}
	if len(p) < 4 {
		return nil, 0
	}
	return application, int(binary.LittleEndian.Uint32(p))
}

// PutApplType returns that field of an encoded head, or 0 if b is not one.
func PutApplType(b []byte) int32 {
	if len(b) < FixedSize {
		return 0
	}
	return int32(binary.LittleEndian.Uint32(b[headPutApplType:]))
}

func shortField(p []byte) (f, rest []byte, ok bool) {
	if len(p) == 0 || len(p)-1 < int(p[0]) {
		return nil, nil, false
	}
	n := int(p[0])
	return p[1 : 1+n], p[1+n:], true
}

// WithBackout returns a copy of an encoded head with another backout count.
func WithBackout(head []byte, n int32) []byte {
	c := append([]byte(nil), head...)
	binary.LittleEndian.PutUint32(c[headBackout:], uint32(n))
	return c
}

// HashID makes the 32 bits an index entry keeps of an identifier. Every eight bytes are mixed in with the finaliser of
// MurmurHash3, so that identifiers that differ in a counter only are spread well.
func HashID(id *mqi.ID) uint32 {
	var h uint64
	for i := 0; i < len(id); i += 8 {
		h ^= binary.LittleEndian.Uint64(id[i:])
		h ^= h >> 33
		h *= 0xff51afd7ed558ccd
		h ^= h >> 33
		h *= 0xc4ceb9fe1a85ec53
		h ^= h >> 33
	}
	return uint32(h)
}

// ExpiryAt returns the moment a message with this Expiry ends, 0 for never.
func ExpiryAt(now time.Time, tenths int32) int64 {
	if tenths < 0 {
		return 0
	}
	return now.UnixMilli() + int64(tenths)*100
}

// ExpiryLeft is what MQMD.Expiry says now.
func ExpiryLeft(now time.Time, expire int64) int32 {
	if expire == 0 {
		return mqi.MQEI_UNLIMITED
	}
	left := (expire - now.UnixMilli() + 99) / 100
	if left < 1 {
		left = 1
	}
	return int32(left)
}

// PutDateTime are MQMD.PutDate and PutTime of a moment, in GMT.
func PutDateTime(t time.Time) (date, tod string) {
	s := t.UTC().Format("20060102150405.00")
	return s[:8], s[8:14] + s[15:17]
}

// Stamps keeps the last text of a moment: within a hundredth of a second all messages have the same.
type Stamps struct {
	last atomic.Pointer[stamp]
}

type stamp struct {
	hundredths int64 // Unix
	date, tod  string
}

// Of is putDateTime.
func (s *Stamps) Of(t time.Time) (date, tod string) {
	n := t.UnixMilli() / 10
	if l := s.last.Load(); l != nil && l.hundredths == n {
		return l.date, l.tod
	}
	l := &stamp{hundredths: n}
	l.date, l.tod = PutDateTime(t)
	s.last.Store(l)
	return l.date, l.tod
}
