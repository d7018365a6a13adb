package messaging

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// hdrProperties carries user properties in version 3: name;value;type, separated by commas.
const hdrProperties = "ibm-mq-usr"

var (
	propertySyntax = lazy.Regexp(`^\s*([^;,\s]+)\s*;\s*(?:"((?:[^"\\]|\\.)*)"|([^;,"]*?))\s*;\s*(\w+)\s*(?:,|$)`)
	unescapeQuoted = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// parseProperties reads the ibm-mq-usr headers of a request.
func parseProperties(headers []string) ([]mqi.Property, error) {
	var props []mqi.Property
	seen := map[string]bool{}
	for _, rest := range headers {
		if !utf8.ValidString(rest) {
			return nil, exchange.Refuse("MQWB9104E", "%s is not UTF-8", hdrProperties)
		}
		for rest != "" {
			match := propertySyntax().FindStringSubmatch(rest)
			if match == nil {
				return nil, exchange.Refuse("MQWB9104E", `%s: %s: use name;value;type, as in colour;"red";string`, hdrProperties, exchange.Clip(rest))
			}
			rest = rest[len(match[0]):]
			name := match[1]
			if seen[name] || !proptext.IsUserProperty(name) || !proptext.IsUserProperty(mqi.CanonicalPropName(name)) || mqi.CheckPropName(name) != 0 {
				return nil, exchange.Refuse("MQWB9104E", "%s: the name %s is repeated or not valid", hdrProperties, exchange.Clip(name))
			}
			seen[name] = true
			value, err := proptext.ParseValue(unescapeQuoted.Replace(match[2])+match[3], match[4])
			if err != nil {
				return nil, exchange.Refuse("MQWB9104E", "%s: %s: %v", hdrProperties, exchange.Clip(match[0]), err)
			}
			props = append(props, mqi.Property{Name: name, Value: value, PD: mqi.DefaultPD()})
		}
	}
	return props, nil
}

// formatProperties returns one ibm-mq-usr value per user property. The header has no form for nulls and byte strings.
func formatProperties(props []mqi.Property) []string {
	var headers []string
	for _, p := range props {
		if typeName, ok := proptext.TypeNames[p.Value.Type]; ok && proptext.IsUserProperty(p.Name) && mqi.CheckPropName(p.Name) == 0 {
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
