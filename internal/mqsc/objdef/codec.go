package objdef

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// Stored form of a definition: version, kind, name, QID, then the attributes that differ from the table's defaults
// as keyword and value. A keyword that a later version no longer knows is skipped.
const defVersion = 1

// extraKey stands where a keyword stands, for Def.extra; no keyword begins so.
const extraKey = "\x00extra"

var ErrBadDef = errors.New("qmgr: stored definition is damaged")

func AppendText(b []byte, s string) []byte {
	b = binary.AppendUvarint(b, uint64(len(s)))
	return append(b, s...)
}

func TakeText(b []byte) (string, []byte, bool) {
	raw, rest, ok := takeRaw(b)
	return string(raw), rest, ok
}

func (d *Def) Encode(id uint32) []byte {
	b := make([]byte, 0, 160)
	b = append(b, defVersion)
	b = AppendText(b, string(d.Kind))
	b = AppendText(b, d.Name)
	b = binary.AppendUvarint(b, uint64(id))
	for i := range d.Schema.Attrs {
		a := &d.Schema.Attrs[i]
		if d.Val(i) == a.Default || a.Positional {
			continue
		}
		b = AppendText(b, a.Name)
		b = AppendText(b, d.Val(i))
	}
	if d.Extra != "" {
		b = AppendText(b, extraKey)
		b = AppendText(b, d.Extra)
	}
	return b
}

// Decoder reads stored definitions, thousands one after the other.
type Decoder struct {
	vals []storedVal
	buf  []byte
}

// storedVal is a value as it stands in the stored form.
type storedVal struct {
	at   int
	text []byte
}

func takeRaw(b []byte) (raw, rest []byte, ok bool) {
	n, w := binary.Uvarint(b)
	if w <= 0 || n > uint64(len(b)-w) {
		return nil, nil, false
	}
	return b[w : w+int(n)], b[w+int(n):], true
}

// own packs the values that were read; of two for one place the later counts.
func (c *Decoder) own() ownVals {
	slices.SortStableFunc(c.vals, func(x, y storedVal) int { return x.at - y.at })
	c.buf = c.buf[:0]
	for i, v := range c.vals {
		if i+1 == len(c.vals) || c.vals[i+1].at != v.at {
			c.buf = appendOwn(c.buf, v.at, v.text)
		}
	}
	return ownVals(c.buf)
}

func (c *Decoder) Def(b []byte) (*Def, uint32, error) {
	if len(b) == 0 || b[0] != defVersion {
		return nil, 0, ErrBadDef
	}
	rawKind, b, ok := takeRaw(b[1:])
	if !ok {
		return nil, 0, ErrBadDef
	}
	name, b, ok := TakeText(b)
	if !ok {
		return nil, 0, ErrBadDef
	}
	id, w := binary.Uvarint(b)
	if w <= 0 {
		return nil, 0, ErrBadDef
	}
	b = b[w:]
	schema, ok := attr.SchemaOf(attr.Kind(rawKind))
	if !ok {
		return nil, 0, fmt.Errorf("qmgr: no attribute table for %s", rawKind)
	}
	d := &Def{Kind: schema.Kind, Name: name, Schema: schema}
	c.vals = c.vals[:0]
	if i := schema.NameIndex(); i >= 0 {
		c.vals = append(c.vals, storedVal{i, []byte(d.shown())})
	}
	for len(b) > 0 {
		var k, v []byte
		if k, b, ok = takeRaw(b); !ok {
			return nil, 0, ErrBadDef
		}
		if v, b, ok = takeRaw(b); !ok {
			return nil, 0, ErrBadDef
		}
		if string(k) == extraKey {
			d.Extra = string(v)
		} else if i, ok := schema.Index(string(k)); ok {
			c.vals = append(c.vals, storedVal{i, v})
		}
	}
	d.own = c.own()
	d.Fix()
	if d.Kind == "SUB" {
		d.joinSurrogates()
	}
	return d, uint32(id), nil
}
