package support

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// bothLogs returns an entry as each log has it, and as the support file shows it.
func bothLogs(t *testing.T, write func(*zerolog.Event)) (raw, shown string) {
	dir := t.TempDir()
	errorLog, err := obs.OpenErrorLog(dir, "QM1", "9.4", 0, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	defer errorLog.Close()
	var lines, out bytes.Buffer
	write(obs.NewLogger(&lines, zerolog.InfoLevel, "QM1", errorLog).Error())
	entries, err := os.ReadFile(filepath.Join(dir, "AMQERR01.LOG"))
	var f filter
	f.names.Store("ORDERS", true)
	if err := errors.Join(err, f.writeLog(&out, lines.Bytes()), f.writeErrorLog(&out, entries)); err != nil {
		t.Fatal(err)
	}
	return lines.String() + string(entries), out.String()
}

func TestLogEntriesLoseOnlyWhatIsUnsafe(t *testing.T) {
	for kept, write := range map[string]func(*zerolog.Event){
		`no queue \"ORDERS\"`:   func(e *zerolog.Event) { e.Msgf("no queue %q or %q", "ORDERS", `a"SECRET`) },
		"the queue's selector":  func(e *zerolog.Event) { e.Msg("the queue's selector 'a = ''SECRET") },
		"https://idp/":          func(e *zerolog.Event) { e.Err(errors.New("https://idp/keys?k=SECRET")).Msg("no keys") },
		"cannot export":         func(e *zerolog.Event) { e.Msg("cannot export to http://u:a SECRET/x@host") },
		"is not known":          func(e *zerolog.Event) { e.Str("user", "eyJhSECRET.b.c").Msg("is not known") },
		"STARTARG(":             func(e *zerolog.Event) { e.Msg("failed: STARTARG(a) SECRET)") },
		`"queue":"Q"`:           func(e *zerolog.Event) { e.Str("detail", "SECRET").Str("queue", "Q").Msg("discarded") },
		"a.go:7":                func(e *zerolog.Event) { e.Str("stack", "f(SECRET)\n\ta.go:7").Msg("internal error: SECRET") },
		"AMQ8405I":              func(e *zerolog.Event) { e.Int("line", 3).Msg("a.mqsc:3: AMQ8405I: at SECRET") },
		"submitted to QM1: SET": func(e *zerolog.Event) { e.Str(obs.FieldAMQ, auditID).Msg("submitted to QM1: SET X(SECRET)") },
	} {
		raw, shown := bothLogs(t, write)
		if strings.Count(raw, "SECRET") < 2 || strings.Contains(shown, "SECRET") || strings.Count(shown, kept) != 2 {
			t.Errorf("want %q twice and no secret:\n%s", kept, shown)
		}
	}
}

// A full disk can leave a part of an entry, and the support file reads a log from the middle.
func TestPartialErrorLogEntriesShowNothingUnsafe(t *testing.T) {
	entryOf := func(write func(*zerolog.Event)) string {
		raw, _ := bothLogs(t, write)
		_, entry, _ := strings.Cut(raw, "\n") // after the JSON log's line
		return entry
	}
	safe := entryOf(func(e *zerolog.Event) { e.Str("queue", "Q").Msg("discarded") })
	unsafe := entryOf(func(e *zerolog.Event) {
		e.Str("flow", "F").Str("node", "N").Str("values", "01/02/2027 03:04:05 PM - Process(1) Time(SECRET)").Msg("SECRET")
	})
	var logs []string
	for i := range len(safe) {
		logs = append(logs, safe[:i]+unsafe)
	}
	for i := range len(unsafe) {
		logs = append(logs, unsafe[:i]+safe, unsafe[i:])
	}
	for _, log := range logs {
		var f filter
		var shown strings.Builder
		err := f.writeErrorLog(&shown, []byte(log+safe+safe)) // the first of the two may be lost with a partial separator
		if err != nil || strings.Contains(shown.String(), "SECRET") || !strings.Contains(shown.String(), "discarded") {
			t.Fatalf("%v: the log\n%s\nis shown as\n%s", err, log, &shown)
		}
	}
}

func FuzzFlowTextIsWithheld(f *testing.F) {
	f.Add("a) queue(")
	f.Add("\n" + strings.Repeat("-", 79) + "\n")
	f.Add("\"}\n{\"qmgr\":\"QM1\",\"time\":\"1\",\"message\":\"")
	f.Fuzz(func(t *testing.T, text string) {
		_, shown := bothLogs(t, func(e *zerolog.Event) {
			e.Str("flow", "F").Str("node", "N").Strs("values", []string{text + "SECRET)"}).Msg(text + "SECRET")
		})
		if strings.Contains(shown, "SECRET") {
			t.Error(shown)
		}
	})
}

func FuzzAnyFileIsRead(f *testing.F) {
	f.Add([]byte("null\nA:\n b=c\n\tx.go:1\n{\"stack\":1}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var names filter
		err := errors.Join(names.writeLog(io.Discard, text), names.writeErrorLog(io.Discard, text), writeChanges(io.Discard, text),
			writeINI(io.Discard, text), writeStacks(io.Discard, bytes.Split(text, []byte("\n"))),
			writeCountedStacks(io.Discard, bytes.Split(text, []byte("\n"))))
		if err != nil {
			t.Error(err)
		}
	})
}

func TestOnlyTheEndOfALogIsRead(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"new": "newest\n", "old": "oldest\n" + strings.Repeat("x", maxRead) + "\nolder\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text, err := readNewest(dir, []string{"new", "missing", "old"})
	if got := strings.Join(strings.Fields(string(text)), " "); got != "older newest" || err != errOlderOmitted {
		t.Errorf("%.50q, %v", got, err)
	}
}

func TestALargePartIsCutAndReported(t *testing.T) {
	p := part{name: "large", write: func(w io.Writer) error {
		_, err := w.Write(make([]byte, maxPart+1))
		return err
	}}
	p.run(t.Context())
	if list := contents("QM1", []part{p}); len(p.data) != maxPart || !bytes.Contains(list, []byte("larger than 16 MiB")) {
		t.Errorf("%d bytes:\n%s", len(p.data), list)
	}
}

func TestManyGoroutinesAreCountedByStack(t *testing.T) {
	for range maxSingleStacks {
		go func() { <-t.Context().Done() }()
	}
	var out strings.Builder
	if err := writeGoroutines(&out); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if !strings.Contains(text, "support.TestManyGoroutinesAreCountedByStack\n\t") || !strings.Contains(text, "support_test.go:") ||
		!strings.Contains(text, "goroutines with this stack: ") || strings.Count(text, "\n") > maxSingleStacks {
		t.Error(text)
	}
}
