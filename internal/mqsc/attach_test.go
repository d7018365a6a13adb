package mqsc

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// A file arrives byte for byte, whether it is attached or written inline as an export does.
func FuzzSourceRoundTrip(f *testing.F) {
	f.Add([]byte("\xef\xbb\xbf/*\r\n * it's a \\n; +\n\n\t*/ -- é\u00a0‘\xff\x1a\x1f|"))
	f.Add(bytes.Repeat([]byte("é* "), MaxCommand))
	f.Fuzz(func(t *testing.T, file []byte) {
		if len(bytes.Trim(file, " ")) == 0 || len(file) > MaxSource {
			return
		}
		open := func(string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil }
		for _, script := range []string{
			"def esql(A) +\n srcfile('a')",
			"DEFINE ESQL(A) SOURCE('-\n" + strings.Join(SourceLines(file), "-\n") + "')\n",
		} {
			sent, err := io.ReadAll(AttachSources(strings.NewReader(script), open, func(err error) { t.Error(err) }))
			if err != nil {
				t.Fatal(err)
			}
			value, _ := reparse(t, string(sent)).Get("SOURCE")
			if got, err := UnescapeSource(value); err != nil || !bytes.Equal(got, file) {
				t.Fatalf("got %.100q, %v", got, err)
			}
		}
	})
}

func TestBadSourceEscapesAreRejected(t *testing.T) {
	for _, value := range []string{`\`, `a\q`, `\x4`, `\xZZ`} {
		if text, err := UnescapeSource(value); err == nil {
			t.Errorf("%s gave %q", value, text)
		}
	}
}
