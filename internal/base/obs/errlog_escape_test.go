package obs

import (
	"strings"
	"testing"
	"time"
)

func TestErrorLogEscapesControls(t *testing.T) {
	const text, want = "a\u009b2J\u202e\x9b\nü", `a\u009b2J\u202e`
	l := &ErrorLog{now: time.Now}
	entry := string(l.entry("AMQ5051I", text, map[string]any{"queue": text}))
	if strings.Count(entry, want) != 2 || strings.Count(entry, " ü") != 2 || strings.Contains(entry, "\x9b") {
		t.Errorf("got %q", entry)
	}
}
