package decode

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Text returns a line for each field, without control characters.
func (fields Fields) Text() string {
	var b strings.Builder
	fields.write(&b, "")
	return b.String()
}

func (fields Fields) write(b *strings.Builder, indent string) {
	for _, f := range fields {
		inner, nested := f.Value.(Fields)
		line := f.Name + ":"
		if !nested {
			line += " " + valueText(f.Value)
		}
		b.WriteString(indent + textfile.Escape(line) + "\n")
		inner.write(b, indent+"  ")
	}
}

func valueText(value any) string {
	switch v := value.(type) {
	case Constant:
		return fmt.Sprintf("%s (%d)", v.Name, v.Value)
	case string:
		return "'" + v + "'"
	case []string:
		return "['" + strings.Join(v, "', '") + "']"
	}
	return strings.ReplaceAll(fmt.Sprint(value), " ", ", ")
}

// MarshalJSON returns an object whose names begin in lower case. The values of a repeated name become an array.
func (fields Fields) MarshalJSON() ([]byte, error) {
	values := map[string][]any{}
	for _, f := range fields {
		name := jsonName(f.Name)
		values[name] = append(values[name], f.Value)
	}
	object := map[string]any{}
	for name, list := range values {
		if object[name] = list; len(list) == 1 {
			object[name] = list[0]
		}
	}
	return json.Marshal(object)
}

// jsonName keeps abbreviations, such as PCF, as they are.
func jsonName(name string) string {
	first, n := utf8.DecodeRuneInString(name)
	if second, _ := utf8.DecodeRuneInString(name[n:]); n == 0 || unicode.IsUpper(second) && name == strings.ToUpper(name) {
		return name
	}
	return string(unicode.ToLower(first)) + name[n:]
}
