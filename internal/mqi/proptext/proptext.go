// Package proptext reads message properties as users type them. It has no state. The commands and the HTTP server use it.
package proptext

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Domain is the property that names the class of a JMS message.
const Domain = "mcd.Msd"

// TypeNames has the names of the MQTYPE values that can be typed.
var TypeNames = map[int32]string{
	mqi.MQTYPE_BOOLEAN: "boolean", mqi.MQTYPE_INT8: "byte", mqi.MQTYPE_INT16: "short", mqi.MQTYPE_INT32: "integer",
	mqi.MQTYPE_INT64: "long", mqi.MQTYPE_FLOAT32: "float", mqi.MQTYPE_FLOAT64: "double", mqi.MQTYPE_STRING: "string",
}

// maxPropertyText bounds the arguments of ParseAssignments, so that they fit into a query.
const maxPropertyText = 16 << 10

// ParseAssignments reads the properties of qmgrd put and the console, each NAME=VALUE or NAME:TYPE=VALUE.
func ParseAssignments(assignments []string) (props []mqi.Property, err error) {
	size, seen := 0, map[string]bool{}
	for _, a := range assignments {
		if size += len(a) + len("&property="); size > maxPropertyText {
			return nil, fmt.Errorf("the properties have more than %d KiB", maxPropertyText>>10)
		}
		p, err := parseAssignment(a)
		if err == nil && seen[p.Name] {
			err = errors.New("the name is repeated")
		}
		if err != nil {
			return nil, fmt.Errorf("property %q: %w", shortened(a), err)
		}
		seen[p.Name], props = true, append(props, p)
	}
	return props, nil
}

func parseAssignment(a string) (p mqi.Property, err error) {
	left, text, hasValue := strings.Cut(a, "=")
	name, typeName, typed := strings.Cut(left, ":")
	p = mqi.Property{Name: mqi.CanonicalPropName(name), PD: mqi.DefaultPD()}
	switch {
	case !hasValue:
		return p, errors.New("use NAME=VALUE or NAME:TYPE=VALUE")
	case !utf8.ValidString(a):
		return p, errors.New("it is not UTF-8")
	case mqi.CheckPropName(name) != 0 || name != "JMSType" && (!IsUserProperty(name) || !IsUserProperty(p.Name)):
		return p, errors.New("the name must be JMSType or a Java identifier that is not reserved")
	case !typed:
		typeName = "string"
	case strings.EqualFold(typeName, "int"):
		typeName = "integer"
	}
	p.Value, err = ParseValue(text, typeName)
	return p, err
}

// Join puts properties before a body, in the form of a JMS TextMessage or BytesMessage. It updates md to describe the result.
func Join(md *mqi.MD, body []byte, props []mqi.Property) ([]byte, error) {
	if len(props) == 0 {
		return body, nil
	}
	domain := "jms_bytes"
	if md.Format == mqi.MQFMT_STRING {
		domain = "jms_text"
	}
	return mqi.JoinProps(md, body, append([]mqi.Property{{Name: Domain, Value: mqi.PropString(domain), PD: mqi.DefaultPD()}}, props...))
}

// ParseValue converts text to a value of the named type.
func ParseValue(text, typeName string) (mqi.PropValue, error) {
	for typ, name := range TypeNames {
		if !strings.EqualFold(name, typeName) {
			continue
		}
		value, rc := mqi.PropString(text).Convert(typ)
		if rc != 0 {
			return value, fmt.Errorf("the value is not of type %s", name)
		}
		return value, nil
	}
	return mqi.PropValue{}, errors.New("the type must be boolean, byte, short, integer, long, float, double or string")
}

// IsUserProperty reports whether a name lies outside the folders of MQ and JMS.
func IsUserProperty(name string) bool { return !strings.Contains(name, ".") }

// shortened keeps a long assignment from filling an error.
func shortened(assignment string) string {
	const most = 80
	if len(assignment) <= most {
		return assignment
	}
	return strings.ToValidUTF8(assignment[:most], "") + "..."
}
