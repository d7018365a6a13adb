package objdef

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

func HasWord(list []string, w string) bool {
	for _, s := range list {
		if s == w {
			return true
		}
	}
	return false
}

func OrWord(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

func MQDate(t time.Time) string { return t.Format("2006-01-02") }
func MQTime(t time.Time) string { return t.Format("15.04.05") }

// Generic matches a value against a pattern that may end in an asterisk.
func Generic(pattern, v string) bool {
	if prefix, ok := strings.CutSuffix(pattern, "*"); ok {
		return strings.HasPrefix(v, prefix)
	}
	return v == pattern
}

func YesNo(b bool) string {
	if b {
		return "YES"
	}
	return "NO"
}

func Blank(s string) bool { return strings.TrimSpace(s) == "" }

// HasItem reports whether a list value has the item.
func HasItem(list, item string) bool {
	for _, s := range strings.Split(list, attr.ListSep) {
		if s == item {
			return true
		}
	}
	return false
}

// Items splits a list value; nil for an empty one.
func Items(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, attr.ListSep)
}

func DateOrBlank(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return MQDate(t)
}

func TimeOrBlank(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return MQTime(t)
}

// NumAttr reads a number that is never negative; anything else (a word, no such attribute) is alt.
func NumAttr(d *Def, key string, alt int) int { return NumOf(d.Get(key), alt) }

func NumOf(text string, alt int) int {
	v, err := strconv.ParseInt(text, 10, 64)
	if err != nil || v < 0 || v > math.MaxInt32 {
		return alt
	}
	return int(v)
}
