package message

import (
	"cmp"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// mirror is a field of Properties that repeats a header field.
type mirror struct {
	property, field string
	ofBody          bool // the field is in the last header, not always in the MQMD
}

var mirrors = []mirror{
	{"Encoding", "Encoding", true},
	{"CodedCharSetId", "CodedCharSetId", true},
	{"Persistence", "Persistence", false},
	{"ExpirationTime", "Expiry", false},
	{"Priority", "Priority", false},
	{"ReplyIdentifier", "CorrelId", false},
}

func (m mirror) header(p parts) *esql.Node {
	if m.ofBody && len(p.headers) > 0 {
		return p.headers[len(p.headers)-1]
	}
	return p.md
}

func (m mirror) toProperty(v esql.Value) esql.Value {
	if n, ok := v.Int64(); ok && m.property == "Persistence" {
		return esql.Bool(n != mqi.MQPER_NOT_PERSISTENT)
	}
	return v
}

func toField(v esql.Value) esql.Value {
	switch {
	case v.Kind() != esql.Boolean:
		return v
	case v.IsTrue():
		return esql.Int(mqi.MQPER_PERSISTENT)
	}
	return esql.Int(mqi.MQPER_NOT_PERSISTENT)
}

// Reconcile makes Properties and the headers of root agree. A property wins if it differs from the input message and
// its header field does not. input may be nil.
func Reconcile(root, input *esql.Node) {
	now, _ := split(root) // Serialize reports a malformed tree
	if now.properties == nil {
		return
	}
	var before parts
	if input != nil {
		before, _ = split(input)
	}
	for _, m := range mirrors {
		property, field := Value(now.properties, m.property), Value(m.header(now), m.field)
		switch {
		case field.IsNull():
		case m.ofBody && len(now.headers) == 0 && len(before.headers) > 0 && field == Value(before.md, m.field):
			// The MQMD described the MQRFH2, which is gone. It must now describe the body.
			field = cmp.Or(property, Value(before.properties, m.property), field)
			Set(now.md, m.field, field)
			Set(now.properties, m.property, field)
		case !property.IsNull() && property != Value(before.properties, m.property) && field == Value(m.header(before), m.field):
			Set(m.header(now), m.field, toField(property))
		default:
			Set(now.properties, m.property, m.toProperty(field))
		}
	}
}

func readProperties(properties *esql.Node, md *mqi.MD) error {
	fields := mdFields(md)
	for _, m := range mirrors {
		if v := Value(properties, m.property); !v.IsNull() {
			if err := findField(fields, m.field).set(toField(v)); err != nil {
				return fmt.Errorf("field Properties.%s: %w", m.property, err)
			}
		}
	}
	return nil
}
