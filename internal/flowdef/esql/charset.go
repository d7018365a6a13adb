package esql

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Code pages: the four that need no table are here, the caller brings the others.

// Charsets converts between characters and code pages beside those that are built in (819, 1200, 1202, 1208).
type Charsets interface {
	Encode(ccsid int64, s string) ([]byte, error)
	Decode(ccsid int64, b []byte) (string, error)
}

// CodePage is the CCSID, except that UTF-16 is 1200 if it is big-endian and 1202 if Encoding makes it little-endian.
func (o ParseOptions) CodePage() int64 {
	switch o.CCSID {
	case 1200, 13488, 17584:
		if o.Encoding&mqi.MQENC_INTEGER_MASK == mqi.MQENC_INTEGER_REVERSED {
			return 1202
		}
		return 1200
	case 1201:
		return 1200
	}
	return o.CCSID
}

// SameText reports whether text that was read with the options have can be written unchanged with o.
func (o ParseOptions) SameText(have ParseOptions) bool {
	o.Encoding = cmp.Or(o.Encoding, have.Encoding)
	return o.CodePage() == have.CodePage()
}

// EncodeText gives characters as bytes of a code page; c may be nil.
func EncodeText(s string, ccsid int64, c Charsets) ([]byte, error) {
	switch ccsid {
	case 1208:
		return []byte(s), nil
	case 819:
		b := make([]byte, 0, len(s))
		for _, r := range s {
			if r > 255 {
				return nil, fmt.Errorf("%q cannot be represented in CCSID 819", r)
			}
			b = append(b, byte(r))
		}
		return b, nil
	case 1200, 1202:
		b := make([]byte, 0, 2*len(s))
		var units [2]uint16
		for _, r := range s {
			for _, u := range utf16.AppendRune(units[:0], r) {
				if ccsid == 1200 {
					b = append(b, byte(u>>8), byte(u))
				} else {
					b = append(b, byte(u), byte(u>>8))
				}
			}
		}
		return b, nil
	}
	if c == nil {
		return nil, fmt.Errorf("CCSID %d is not supported", ccsid)
	}
	return c.Encode(ccsid, s)
}

// DecodeText gives bytes of a code page as characters; c may be nil.
func DecodeText(b []byte, ccsid int64, c Charsets) (string, error) {
	switch {
	case ccsid == 1208 && !utf8.Valid(b):
		return "", errors.New("it is not UTF-8")
	case ccsid == 1208:
		return string(b), nil
	case ccsid == 819:
		var s strings.Builder
		s.Grow(len(b))
		for _, x := range b {
			s.WriteRune(rune(x))
		}
		return s.String(), nil
	case ccsid == 1200 || ccsid == 1202:
		return decodeUTF16(b, ccsid)
	case c == nil:
		return "", fmt.Errorf("CCSID %d is not supported", ccsid)
	}
	s, err := c.Decode(ccsid, b)
	return strings.ToValidUTF8(s, "\uFFFD"), err
}

// decodeUTF16 lets a byte order mark override the CCSID.
func decodeUTF16(b []byte, ccsid int64) (string, error) {
	if len(b)%2 != 0 {
		return "", fmt.Errorf("its length is odd, but CCSID %d uses pairs of bytes", ccsid)
	}
	order := unicode.BigEndian
	if ccsid == 1202 {
		order = unicode.LittleEndian
	}
	text, err := unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(b)
	return string(text), err
}
