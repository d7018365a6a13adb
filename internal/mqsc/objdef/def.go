// Package objdef holds object definitions: their values, classes, defaults and stored form.
package objdef

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// KeySep stands between the parts of the made-up names of records.
const KeySep = attr.ListSep

// Def is an object's definition at one moment. Immutable once it is stored in an Object.
type Def struct {
	Kind   attr.Kind
	Name   string
	Schema *attr.Schema
	own    ownVals // what differs from the table's defaults
	Extra  string  // what the kind keeps beside its attributes (subExtra)
}

// ownVals are values of attributes, canonical texts, behind each other by place: a byte with the place in Schema.Attrs, the
// length, the text. A manager has thousands of objects with half a dozen of them each, of nearly a hundred attributes.
type ownVals string

// longText stands for the length of a text of so many bytes or more; that follows in four bytes.
const longText = 255

// next cuts the first value off.
func (o ownVals) next() (at int, text string, rest ownVals) {
	n, head := int(o[1]), 2
	if n == longText {
		n, head = int(o[2])<<24|int(o[3])<<16|int(o[4])<<8|int(o[5]), 6
	}
	return int(o[0]), string(o[head : head+n]), o[head+n:]
}

func appendOwn[T string | []byte](b []byte, at int, text T) []byte {
	if len(text) < longText {
		b = append(b, byte(at), byte(len(text)))
	} else {
		b = binary.BigEndian.AppendUint32(append(b, byte(at), longText), uint32(len(text)))
	}
	return append(b, text...)
}

// Val returns the value of the attribute at a place in Schema.Attrs.
func (d *Def) Val(i int) string {
	for o := d.own; o != ""; {
		at, text, rest := o.next()
		if at == i {
			return text
		}
		if at > i {
			break
		}
		o = rest
	}
	return d.Schema.Attrs[i].Default
}

// AppendSet appends, in order, the places in Schema.Attrs whose values may differ from the table's defaults. d may be nil.
func (d *Def) AppendSet(places []int) []int {
	if d == nil {
		return places
	}
	for o := d.own; o != ""; {
		at, _, rest := o.next()
		places, o = append(places, at), rest
	}
	return places
}

// SetVal changes it. Only before the Def is stored in an Object.
func (d *Def) SetVal(i int, text string) {
	if d.Val(i) == text {
		return
	}
	before, behind := ownVals(""), d.own
	for o := d.own; o != ""; {
		at, _, rest := o.next()
		if at > i {
			break
		}
		if behind = rest; at == i {
			break
		}
		before, o = d.own[:len(d.own)-len(rest)], rest
	}
	b := append(make([]byte, 0, 512), before...) // on the stack
	if text != d.Schema.Attrs[i].Default {
		b = appendOwn(b, i, text)
	}
	d.own = ownVals(append(b, behind...))
}

// Get returns an attribute's canonical text, "" when the kind has no such attribute.
func (d *Def) Get(keyword string) string {
	if i, ok := d.Schema.Index(keyword); ok {
		return d.Val(i)
	}
	return ""
}

// Int returns a numeric attribute, -1 when the value is a word or absent.
func (d *Def) Int(keyword string) int64 {
	n, err := strconv.ParseInt(d.Get(keyword), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// Yes reports whether a flag is set.
func (d *Def) Yes(keyword string) bool { return d.Get(keyword) == "YES" }

// New makes a definition with the table's defaults.
func New(kind attr.Kind, name string) (*Def, error) {
	s, ok := attr.SchemaOf(kind)
	if !ok {
		return nil, fmt.Errorf("qmgr: no attribute table for %s", kind)
	}
	d := &Def{Kind: kind, Name: name, Schema: s}
	d.Fix()
	return d, nil
}

// shown is the value of the positional attribute: the name of a record is a key whose first part is what is shown. That of a
// subscription may hold any character.
func (d *Def) shown() string {
	if d.Kind == "SUB" {
		return d.Name
	}
	name, _, _ := strings.Cut(d.Name, KeySep)
	return name
}

// FixNPMClass enforces NPMCLASS(HIGH) for a shared queue, whose nonpersistent messages outlive any member.
func (d *Def) FixNPMClass() {
	if d.Kind == "QLOCAL" && d.Get("QSGDISP") == "SHARED" {
		d.Set("NPMCLASS", "HIGH")
	}
}

// Fix writes what follows from kind and name: the positional attribute and the type.
func (d *Def) Fix() {
	if i := d.Schema.NameIndex(); i >= 0 {
		d.SetVal(i, d.shown())
	}
	switch {
	case isQueue(d.Kind):
		d.Set("TYPE", string(d.Kind))
		d.FixNPMClass()
	case IsChannel(d.Kind):
		d.Set("CHLTYPE", Subtype(d.Kind))
	case ClassOf(d.Kind) == ClassAuthinfo:
		d.Set("AUTHTYPE", Subtype(d.Kind))
	}
}

// Clone returns a copy that may be changed until it is stored.
func (d *Def) Clone() *Def {
	c := *d
	return &c
}

// Set changes an attribute; unknown keywords are ignored. Only before the Def is stored in an Object.
func (d *Def) Set(keyword, val string) {
	if i, ok := d.Schema.Index(keyword); ok {
		d.SetVal(i, val)
	}
}

// StampAltered writes ALTDATE and ALTTIME.
func (d *Def) StampAltered(now time.Time) {
	d.Set("ALTDATE", MQDate(now))
	d.Set("ALTTIME", d.timeText(now))
}

// StampCreated writes CRDATE and CRTIME too.
func (d *Def) StampCreated(now time.Time) {
	d.Set("CRDATE", MQDate(now))
	d.Set("CRTIME", d.timeText(now))
	d.StampAltered(now)
}

// timeText is a time in the kind's form: subscriptions print colons, everything else dots.
func (d *Def) timeText(t time.Time) string {
	if d.Kind == "SUB" {
		return t.Format("15:04:05")
	}
	return MQTime(t)
}

// SameDefinition compares what can be defined.
func SameDefinition(a, b *Def) bool {
	for i := range a.Schema.Attrs {
		if a.Schema.Attrs[i].Define == attr.Yes && a.Val(i) != b.Val(i) {
			return false
		}
	}
	return true
}
