package hostport

import (
	"net"
	"testing"
)

func TestNormalize(t *testing.T) {
	for text, want := range map[string]string{
		"localhost(1415)":    "localhost:1415",
		" mq1 ( 1415 ) ":     "mq1:1415",
		"(1414)":             ":1414",
		"::1(1414)":          "[::1]:1414",
		"[::1](1414)":        "[::1]:1414",
		"a(1), b(2),c:3":     "a:1,b:2,c:3",
		"":                   "",
		"[::1]:1414":         "[::1]:1414",
		"host(1414":          "host(1414",
		"host()":             "host()",
		"host:1414(1415)":    "host:1414(1415)",
		"host(1414)(1415)":   "host(1414)(1415)",
		"host(1000,2000)":    "host(1000,2000)",
		"https://host(9443)": "https://host(9443)",
	} {
		if got := Normalize(text); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func FuzzCut(f *testing.F) {
	f.Add("host(1414)")
	f.Add("[::1] (1)")
	f.Fuzz(func(t *testing.T, text string) {
		host, port, ok := Cut(text)
		if h, p, err := net.SplitHostPort(Normalize(text)); ok && (err != nil || h != host || p != port) {
			t.Errorf("%q is %q and %q, but is rewritten as %q and %q: %v", text, host, port, h, p, err)
		}
	})
}
