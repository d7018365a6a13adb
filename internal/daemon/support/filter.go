package support

import (
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// withheld replaces text that could hold a secret or message data.
const withheld = "<withheld>"

// filter removes from the queue manager's own sentences what they quote from elsewhere.
type filter struct {
	names sync.Map // of the defined objects, which may be quoted
}

var (
	// quoted also matches a quotation that was cut off. An apostrophe within a word opens none.
	quoted  = lazy.Regexp(`(?s)"(?:[^"\\]|\\.?)*(?:"|$)|\B'(?:[^']|'')*(?:'|$)`)
	urlUser = lazy.Regexp(`(?s)://.*@\S*`)
	urlPath = lazy.Regexp(`(://[^\s/?#]*)[/?#]\S+`)
	token   = lazy.Regexp(`eyJ[\w.-]+`)
	// scriptReply begins the reply to a command in a start-up script, which can repeat any part of the command.
	scriptReply = lazy.Regexp(`:\d+: AMQ\d+[A-Z]:|AMQ8405I:`)
	attribute   = lazy.Regexp(`\b([A-Za-z]+)\s*\(`)
)

func (f *filter) text(s string) string {
	if at := scriptReply().FindStringIndex(s); at != nil {
		s = s[:at[1]] + " " + withheld
	}
	s = quoted().ReplaceAllStringFunc(s, func(q string) string {
		if _, known := f.names.Load(strings.Trim(q, `"'`)); known {
			return q
		}
		return withheld
	})
	for _, at := range attribute().FindAllStringSubmatchIndex(s, -1) {
		if unsafeKeywords()[strings.ToUpper(s[at[2]:at[3]])] {
			s = s[:at[1]] + withheld
			break
		}
	}
	return withoutCredentials(s)
}

// withoutCredentials reduces a URL to its host, or to its scheme if it names a user, and removes JSON Web Tokens.
func withoutCredentials(s string) string {
	s = urlUser().ReplaceAllString(s, "://"+withheld)
	s = urlPath().ReplaceAllString(s, "$1/"+withheld)
	return token().ReplaceAllString(s, withheld)
}

// value filters every string in decoded JSON.
func (f *filter) value(v any) any {
	switch v := v.(type) {
	case string:
		return f.text(v)
	case []any:
		for i := range v {
			v[i] = f.value(v[i])
		}
	case map[string]any:
		if kind := v["kind"]; kind == "flow" || kind == "aggregation" { // such a finding can quote a flow's error
			v["cause"] = withheld
		}
		for key := range v {
			v[key] = f.value(v[key])
		}
	}
	return v
}

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}
