package selector

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// PropertiesOf returns a message's own properties by the names that selectors use. One that is stored beside the
// message overrides one in its MQRFH2.
func PropertiesOf(h *msghead.Head, body []byte) Map {
	r := Reader{props: make([]mqi.Property, 0, usualProperties)}
	r.read(h, body, func(string) bool { return true })
	return r.values
}

// Reader reuses its memory for each message that it reads. The zero Reader is ready.
type Reader struct {
	props   []mqi.Property
	values  Map
	message Message
}

// Read returns the properties that can affect s. They are valid until the next call.
func (r *Reader) Read(s *Selector, h *msghead.Head, body []byte) Properties {
	r.read(h, body, s.Reads)
	r.message = Message{MD: &h.MD, Props: r.values}
	return &r.message
}

func (r *Reader) read(h *msghead.Head, body []byte, wanted func(folder string) bool) {
	if clear(r.values); r.values == nil {
		r.values = Map{}
	}
	r.props = mqi.AppendProps(r.props[:0], &h.MD, body, wanted)
	if beside, err := mqi.DecodeProps(h.Props); err == nil {
		r.props = append(r.props, beside...)
	}
	for i := range r.props {
		r.values[Name(r.props[i].Name)] = valueOf(&r.props[i].Value)
	}
}

func valueOf(v *mqi.PropValue) Value {
	switch v.Type {
	case mqi.MQTYPE_NULL:
		return Value{}
	case mqi.MQTYPE_BOOLEAN:
		return Bool(v.Int != 0)
	case mqi.MQTYPE_INT8, mqi.MQTYPE_INT16, mqi.MQTYPE_INT32, mqi.MQTYPE_INT64:
		return Int(v.Int)
	case mqi.MQTYPE_FLOAT32, mqi.MQTYPE_FLOAT64:
		return Float(v.Float)
	case mqi.MQTYPE_BYTE_STRING:
		return Bytes(v.Bytes)
	}
	return String(v.Text)
}

// Estimates for Parsed.Size.
const (
	parsedBytes   = 1024
	propertyBytes = 160
)

// Parsed has all properties of a message, for any selector. It does not refer to the message's data.
type Parsed struct {
	Message
	Size    int // bytes of memory
	longest int // value
}

// ParseMessage reads a message as a get would find it in the store. It returns nil if the header is damaged.
func ParseMessage(encodedHead, body []byte) *Parsed {
	h, err := msghead.Decode(encodedHead)
	if err != nil {
		return nil
	}
	md, values := h.MD, PropertiesOf(h, body)
	p := &Parsed{Message: Message{MD: &md, Props: values}, Size: parsedBytes, longest: mqi.MQ_Q_NAME_LENGTH}
	for name, v := range values {
		v.str = strings.Clone(v.str) // it may be a small part of a long folder
		values[name] = v
		p.Size += propertyBytes + len(name) + len(v.str)
		p.longest = max(p.longest, len(v.str))
	}
	return p
}

// maxQuickSteps bounds the product of the lengths of a selector and a value, which is the worst case of LIKE.
const maxQuickSteps = 1 << 18

// Quick reports whether s is sure to be evaluated quickly enough for a caller that holds a lock.
func (p *Parsed) Quick(s *Selector) bool { return len(s.text)*p.longest <= maxQuickSteps }

// usualProperties is enough for the headers of a JMS message and a few properties of its own.
const usualProperties = 8
