package web

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// hdrProperties carries user properties in version 3: name;value;type, separated by commas.
const hdrProperties = "ibm-mq-usr"

var (
	propertySyntax = regexp.MustCompile(`^\s*([^;,\s]+)\s*;\s*(?:"((?:[^"\\]|\\.)*)"|([^;,"]*?))\s*;\s*(\w+)\s*(?:,|$)`)
	unescapeQuoted = strings.NewReplacer(`\"`, `"`, `\\`, `\`)

	propertyTypes = map[int32]string{
		mqi.MQTYPE_BOOLEAN: "boolean", mqi.MQTYPE_INT8: "byte", mqi.MQTYPE_INT16: "short", mqi.MQTYPE_INT32: "integer",
		mqi.MQTYPE_INT64: "long", mqi.MQTYPE_FLOAT32: "float", mqi.MQTYPE_FLOAT64: "double", mqi.MQTYPE_STRING: "string",
	}
)

// parseProperties reads the ibm-mq-usr headers of a request.
func parseProperties(headers []string) ([]mqi.Property, error) {
	var props []mqi.Property
	seen := map[string]bool{}
	for _, rest := range headers {
		if !utf8.ValidString(rest) {
			return nil, refuse("MQWB9104E", "%s is not UTF-8", hdrProperties)
		}
		for rest != "" {
			match := propertySyntax.FindStringSubmatch(rest)
			if match == nil {
				return nil, refuse("MQWB9104E", `%s: %s: use name;value;type, as in colour;"red";string`, hdrProperties, clip(rest))
			}
			rest = rest[len(match[0]):]
			name := match[1]
			if seen[name] || !isUserProperty(name) || !isUserProperty(mqi.CanonicalPropName(name)) || mqi.CheckPropName(name) != 0 {
				return nil, refuse("MQWB9104E", "%s: the name %s is repeated or not valid", hdrProperties, clip(name))
			}
			seen[name] = true
			value, err := parsePropertyValue(unescapeQuoted.Replace(match[2])+match[3], match[4])
			if err != nil {
				return nil, refuse("MQWB9104E", "%s: %s: %v", hdrProperties, clip(match[0]), err)
			}
			props = append(props, mqi.Property{Name: name, Value: value, PD: mqi.DefaultPD()})
		}
	}
	return props, nil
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
			return nil, fmt.Errorf("property %q: %w", clip(a), err)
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
	case mqi.CheckPropName(name) != 0 || name != "JMSType" && (!isUserProperty(name) || !isUserProperty(p.Name)):
		return p, errors.New("the name must be JMSType or a Java identifier that is not reserved")
	case !typed:
		typeName = "string"
	case strings.EqualFold(typeName, "int"):
		typeName = "integer"
	}
	p.Value, err = parsePropertyValue(text, typeName)
	return p, err
}

// JoinProperties puts properties before a body, in the form of a JMS TextMessage or BytesMessage. It updates md to describe the result.
func JoinProperties(md *mqi.MD, body []byte, props []mqi.Property) ([]byte, error) {
	if len(props) == 0 {
		return body, nil
	}
	domain := "jms_bytes"
	if md.Format == formatString {
		domain = "jms_text"
	}
	return mqi.JoinProps(md, body, append([]mqi.Property{{Name: propDomain, Value: mqi.PropString(domain), PD: mqi.DefaultPD()}}, props...))
}

func parsePropertyValue(text, typeName string) (mqi.PropValue, error) {
	for typ, name := range propertyTypes {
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

func isUserProperty(name string) bool { return !strings.Contains(name, ".") }

// formatProperties returns one ibm-mq-usr value per user property. The header has no form for nulls and byte strings.
func formatProperties(props []mqi.Property) []string {
	var headers []string
	for _, p := range props {
		if typeName, ok := propertyTypes[p.Value.Type]; ok && isUserProperty(p.Name) && mqi.CheckPropName(p.Name) == 0 {
			headers = append(headers, p.Name+";"+formatPropertyValue(p.Value)+";"+typeName)
		}
	}
	return headers
}

func formatPropertyValue(v mqi.PropValue) string {
	switch v.Type {
	case mqi.MQTYPE_STRING:
		return quoteHeader(v.Text)
	case mqi.MQTYPE_BOOLEAN:
		return strconv.FormatBool(v.Int != 0)
	case mqi.MQTYPE_FLOAT32:
		return strconv.FormatFloat(v.Float, 'g', -1, 32)
	case mqi.MQTYPE_FLOAT64:
		return strconv.FormatFloat(v.Float, 'g', -1, 64)
	}
	return strconv.FormatInt(v.Int, 10)
}

// quoteHeader writes an HTTP quoted string. Control characters, which a header cannot hold, become \uXXXX.
func quoteHeader(text string) string {
	out := []byte{'"'}
	for _, r := range text {
		switch {
		case r == '"' || r == '\\':
			out = append(out, '\\', byte(r))
		case unicode.IsControl(r):
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return string(append(out, '"'))
}
