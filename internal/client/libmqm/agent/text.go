package agent

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// utf8CCSID is the default character set of a program, whatever its locale.
const utf8CCSID = 1208

// charsets are a connection's meanings of MQCCSI_Q_MGR and MQCCSI_APPL. Zero means UTF-8.
type charsets struct{ qmgr, appl int32 }

// charset returns the CCSID of a setting. One that a program cannot have gives UTF-8 and a notice, and the program still connects.
func (s *settings) charset(name, value string) int32 {
	n, err := strconv.ParseUint(cmp.Or(value, "0"), 10, 16)
	ccsid := cmp.Or(int32(n), utf8CCSID)
	if letter, known := encodeText("A", ccsid, mqi.MQENC_NATIVE); err != nil || !known || len(letter) != 1 {
		s.notices = append(s.notices, fmt.Sprintf("%s %q is not supported for a program; the library uses %d", name, value, utf8CCSID))
		return utf8CCSID
	}
	return ccsid
}

// resolve replaces the values that stand for another character set.
func (s charsets) resolve(ccsid int32) int32 {
	switch ccsid {
	case mqi.MQCCSI_Q_MGR:
		return cmp.Or(s.qmgr, utf8CCSID)
	case mqi.MQCCSI_APPL:
		return cmp.Or(s.appl, utf8CCSID)
	}
	return ccsid
}

func decodeText(b []byte, ccsid, encoding int32) (string, bool) {
	charset, ok := mqi.LookupCharset(ccsid, encoding)
	if !ok {
		return "", false
	}
	return charset.Decode(b)
}

// encodeText returns UTF-8 and false if the character set is unknown.
func encodeText(s string, ccsid, encoding int32) ([]byte, bool) {
	charset, ok := mqi.LookupCharset(ccsid, encoding)
	if !ok {
		return []byte(s), false
	}
	return charset.Append(nil, s), true
}

// text reads a field that is padded with blanks or ends early with a NUL.
func text(field []byte) string {
	field, _, _ = bytes.Cut(field, []byte{0})
	return string(bytes.TrimRight(field, " "))
}

// setText fills a field, padded with blanks.
func setText(field []byte, s string) {
	for i := copy(field, s); i < len(field); i++ {
		field[i] = ' '
	}
}
