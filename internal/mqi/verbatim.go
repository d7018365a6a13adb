package mqi

import "strings"

// Verbatim reads and writes the headers that a queue manager adds for its own use, MQXQH and MQDLH. Their character fields
// are copied byte for byte, whatever the CCSID, so that a descriptor comes out of a header exactly as it went in. The value
// is an Encoding; integers are big-endian unless it says otherwise.
type Verbatim int32

// blanks pads the longest field of those headers.
var blanks = strings.Repeat(" ", MQ_Q_NAME_LENGTH)

func (v Verbatim) order() byteOrder {
	if o := (Coding{Encoding: int32(v)}).order(); o != nil {
		return o
	}
	return Coding{Encoding: MQENC_NORMAL}.order()
}

func (v Verbatim) reader(b []byte, name string, rc RC) *hdrReader {
	return &hdrReader{b: b, o: v.order(), verbatim: true, name: name, rc: rc}
}

// ParseXQH is the function ParseXQH.
func (v Verbatim) ParseXQH(b []byte) (XQH, []byte, error) {
	h, rest, err := v.reader(b, "MQXQH", MQRC_XQH_ERROR).xqh()
	if err != nil || h.MD.Format != MQFMT_MD_EXTENSION {
		return h, rest, err
	}
	e, rest, err := Verbatim(h.MD.Encoding).reader(rest, "MQMDE", MQRC_MDE_ERROR).mde()
	e.extend(&h.MD)
	return h, rest, err
}

// ParseDLH is the function ParseDLH.
func (v Verbatim) ParseDLH(b []byte) (DLH, []byte, error) {
	return v.reader(b, "MQDLH", MQRC_DLH_ERROR).dlh()
}

// AppendXQH is XQH.Append. ccsid labels the MQMDE, if there is one. A field that is too long is cut off.
func (v Verbatim) AppendXQH(dst []byte, h *XQH, ccsid int32) []byte {
	w := hdrWriter{b: dst, o: v.order(), verbatim: true}
	w.xqh(h, Coding{Encoding: int32(v), CCSID: ccsid})
	return w.b
}

// AppendDLH is DLH.Append. A field that is too long is cut off.
func (v Verbatim) AppendDLH(dst []byte, h *DLH) []byte {
	w := hdrWriter{b: dst, o: v.order(), verbatim: true}
	w.dlh(h)
	return w.b
}
