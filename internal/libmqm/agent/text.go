package agent

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// utf8CCSID is the character set of every program, whatever its locale.
const utf8CCSID = 1208

// resolveCCSID replaces the values that mean the program's own character set.
func resolveCCSID(ccsid int32) int32 {
	if ccsid == mqi.MQCCSI_Q_MGR || ccsid == mqi.MQCCSI_APPL {
		return utf8CCSID
	}
	return ccsid
}

func decodeText(b []byte, ccsid, encoding int32) (string, bool) {
	charset, ok := mqi.LookupCharset(resolveCCSID(ccsid), encoding)
	if !ok {
		return "", false
	}
	return charset.Decode(b)
}

// encodeText returns UTF-8 and false if the character set is unknown.
func encodeText(s string, ccsid, encoding int32) ([]byte, bool) {
	charset, ok := mqi.LookupCharset(resolveCCSID(ccsid), encoding)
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
