package surrogates

import (
	"testing"
	"unicode/utf8"
)

func TestBothForms(t *testing.T) {
	for utf, java := range map[string]string{
		"":                     "",
		"grün/한국어":             "grün/한국어", // Hangul shares its first byte with surrogates
		"fleet/🚚":              "fleet/\xed\xa0\xbd\xed\xba\x9a",
		"🚚🚚/x":                 "\xed\xa0\xbd\xed\xba\x9a\xed\xa0\xbd\xed\xba\x9a/x",
		"\U00010000\U0010FFFF": "\xed\xa0\x80\xed\xb0\x80\xed\xaf\xbf\xed\xbf\xbf",
		"\xed\xa0\xbd🚚\xf0":    "\xed\xa0\xbd\xed\xa0\xbd\xed\xba\x9a\xf0", // half a pair, and an invalid byte
		"\xed\xba\x9a\xed":     "\xed\xba\x9a\xed",
	} {
		if got := Split(utf); got != java {
			t.Errorf("Split(%q) = %q, want %q", utf, got, java)
		}
		if got := Join(java); got != utf {
			t.Errorf("Join(%q) = %q, want %q", java, got, utf)
		}
	}
}

func FuzzForms(f *testing.F) {
	f.Add("a🚚\xed\xa0\xbd\xed\xba\x9a\xed")
	f.Fuzz(func(t *testing.T, s string) {
		joined, split := Join(s), Split(s)
		if Join(joined) != joined || Join(split) != joined || Index(split) >= 0 || utf8.ValidString(s) && joined != s {
			t.Fatalf("%q is joined as %q and split as %q", s, joined, split)
		}
	})
}
