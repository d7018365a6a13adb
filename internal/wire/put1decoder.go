package wire

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Put1Decoder reads one MQPUT1 after another. It does not decode an MQMD and MQPMO again that equal the last ones.
type Put1Decoder struct {
	d      Decoder
	codec  Codec
	od, md kept
	put1   Put1
	last   Put    // without data
	same   []byte // the encoded MQMD and MQPMO of last; empty if they are not to be used again
}

// NamesTopic reports whether the body of an MQPUT1 has the object type of a topic.
func NamesTopic(b []byte, c Codec) bool {
	d := Decoder{b: b, o: c.Order.order(), tx: c.Text}
	d.api()
	d.skip(8) // StrucId and Version
	return d.i32() == mqi.MQOT_TOPIC && d.err == nil
}

// Decode reads the body of an MQPUT1. The result is valid until the next call, and its data are a part of b. repeats says that the
// MQMD and MQPMO are those of the call before.
func (p *Put1Decoder) Decode(b []byte, c Codec) (put1 *Put1, repeats bool, err error) {
	if p.codec.Order != c.Order || p.codec.Text.CCSID != c.Text.CCSID {
		*p = Put1Decoder{codec: c}
	}
	d := &p.d
	*d = Decoder{b: b, o: c.Order.order(), tx: c.Text, kept: &p.od}
	d.api()
	p.put1.OD = d.od()
	repeats = d.err == nil && len(p.same) > 0 && bytes.HasPrefix(b[d.off:], p.same)
	if repeats {
		d.off += len(p.same)
		p.put1.Put = p.last
	} else {
		from := d.off
		d.kept, d.nth, p.same = &p.md, 0, p.same[:0]
		p.put1.Put = Put{MD: d.md(), PMO: d.pmo()}
		if d.err == nil && p.put1.PMO.RecsPresent == 0 {
			p.last, p.same = p.put1.Put, append(p.same, b[from:d.off]...)
		}
	}
	d.in = "MQPUT"
	p.put1.Data = d.take(d.count(1))
	d.b = nil
	return &p.put1, repeats, d.err
}
