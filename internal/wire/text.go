package wire

import (
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Text converts the character fields of a segment. Names and identifiers are UTF-8 inside the queue manager.
type Text struct {
	CCSID uint16
	Java  bool // the reader is one of IBM's Java clients, which needs surrogates in an MQCHARV, but UTF-8 in fixed fields

	ebcdic bool
	cm     *mqi.Charset     // nil: bytes are UTF-8
	wide   binary.ByteOrder // not nil: UTF-16
}

// pages are the code pages that messages can be converted from, apart from Unicode.
var pages = func() map[uint16]*mqi.Charset {
	all := map[uint16]*mqi.Charset{}
	for _, ccsid := range mqi.CodePages() {
		c, _ := mqi.LookupCharset(ccsid, mqi.MQENC_NORMAL)
		c = c.WithQuestionMarks()
		all[uint16(ccsid)] = &c
	}
	return all
}()

// NewText returns the converter of a CCSID and whether it is known. wide is the byte order of the segment, which UTF-16
// follows.
func NewText(ccsid uint16, wide binary.ByteOrder) (Text, bool) {
	switch ccsid {
	case 1208, 1209, 367:
		return Text{CCSID: ccsid}, true
	case 1200, 13488, 17584:
		return Text{CCSID: ccsid, wide: wide}, true
	}
	cm, ok := pages[ccsid]
	return Text{CCSID: ccsid, cm: cm, ebcdic: ok && cm.Blank() != ' '}, ok
}

// EBCDIC reports whether letters have EBCDIC code points.
func (t Text) EBCDIC() bool { return t.ebcdic }

// single reports whether a blank is a byte, and that of ASCII.
func (t Text) single() bool { return t.wide == nil && !t.EBCDIC() }

// Blank is the code point of a blank.
func (t Text) Blank() byte {
	if t.EBCDIC() {
		return 0x40
	}
	return ' '
}

// Decode converts all of b.
func (t Text) Decode(b []byte) string {
	switch {
	case t.wide != nil:
		u := make([]uint16, len(b)/2)
		for i := range u {
			u[i] = t.wide.Uint16(b[2*i:])
		}
		return string(utf16.Decode(u))
	case t.cm == nil:
		return string(b)
	case ascii(b) && !t.EBCDIC():
		return string(b)
	}
	s, _ := t.cm.Decode(b) // bytes that are no characters become U+FFFD
	return s
}

// Append converts s; a character that the code page lacks becomes a question mark.
func (t Text) Append(dst []byte, s string) []byte {
	if t.wide != nil {
		for _, u := range utf16.Encode([]rune(s)) {
			var two [2]byte
			t.wide.PutUint16(two[:], u)
			dst = append(dst, two[:]...)
		}
		return dst
	}
	if t.cm == nil || ascii(s) && !t.EBCDIC() {
		return append(dst, s...)
	}
	return t.cm.Append(dst, s)
}

// field reads a fixed field: a NUL ends it, as in the C structures, and trailing blanks are padding.
func (t Text) field(b []byte) string {
	for i, c := range b {
		if c == 0 {
			b = b[:i]
			break
		}
	}
	blank := t.Blank()
	for len(b) > 0 && b[len(b)-1] == blank {
		b = b[:len(b)-1]
	}
	if len(b) == 0 {
		return ""
	}
	return t.Decode(b)
}

// AppendField writes s blank padded in n bytes, cut between characters when it is too long.
func (t Text) AppendField(dst []byte, s string, n int) []byte {
	at := len(dst)
	dst = t.Append(dst, s)
	if len(dst)-at > n && t.cm != nil {
		dst, _ = t.cm.AppendField(dst[:at], s, n)
	} else if len(dst)-at > n {
		cut := at + n
		if t.wide == nil {
			for cut > at && !utf8.RuneStart(dst[cut]) {
				cut--
			}
		}
		dst = dst[:cut]
	}
	if t.EBCDIC() {
		for len(dst)-at < n {
			dst = append(dst, t.Blank())
		}
		return dst
	}
	for len(dst)-at < n {
		dst = append(dst, blanks[:min(n-(len(dst)-at), len(blanks))]...)
	}
	return dst
}

// blanks are the padding of a field.
const blanks = "                                                                "

func ascii[T string | []byte](b T) bool {
	for i := range len(b) {
		if b[i] >= 0x80 {
			return false
		}
	}
	return true
}
