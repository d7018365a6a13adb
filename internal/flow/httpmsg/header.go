package httpmsg

import (
	"maps"
	"net/http"
	"strings"
)

// The headers of a call keep the spelling of their names, so the methods of http.Header would miss some.

// Get returns the first value of a header in any spelling, or "". Among several spellings it chooses the one that is sent first.
func Get(h http.Header, name string) (value string) {
	first := ""
	for spelled, values := range h {
		if strings.EqualFold(spelled, name) && (first == "" || spelled < first) {
			first, value = spelled, values[0]
		}
	}
	return value
}

// Delete removes a header in every spelling.
func Delete(h http.Header, name string) {
	maps.DeleteFunc(h, func(spelled string, _ []string) bool { return strings.EqualFold(spelled, name) })
}

// Set replaces a header in every spelling.
func Set(h http.Header, name, value string) {
	Delete(h, name)
	h[name] = []string{value}
}
