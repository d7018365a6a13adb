package qload

import (
	"bytes"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/mq"
)

func readAll(text string) (all []*mq.Message, err error) {
	for r := NewReader(strings.NewReader(text)); ; {
		m, err := r.Next()
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
}

func roundTrip(t *testing.T, style Style, m *mq.Message) *mq.Message {
	t.Helper()
	var file strings.Builder
	w := NewWriter(&file, style, "QM1", "Q", time.Now())
	if w.Write(m) != nil || w.Flush() != nil {
		t.Fatal("write failed")
	}
	all, err := readAll(file.String())
	if err != nil || len(all) != 1 {
		t.Fatalf("%d messages, %v:\n%s", len(all), err, &file)
	}
	return all[0]
}

func TestEveryStyleKeepsTheMessage(t *testing.T) {
	m := &mq.Message{Type: mq.Request, Persistence: mq.Persistent, Priority: 7, Expiry: time.Minute, Format: "MQSTR", CCSID: 37,
		Encoding: 273, MsgID: mq.ID{1}, CorrelID: mq.ID{2}, GroupID: mq.ID{3}, Seq: 4, Offset: 5, Flags: 10, ReplyTo: "R", ReplyToQMgr: "QM2",
		Report: 256, Feedback: 6, User: "app", Appl: " two words", ApplType: 28, BackoutCount: 2, AccountingToken: [32]byte{9},
		ApplIdentity: "a\nb", ApplOrigin: "o", OriginalLength: 300, PutTime: time.Date(2025, 1, 2, 3, 4, 5, 6e7, time.UTC)}
	for size := range 257 {
		for _, style := range []Style{{}, {Column: true, Index: true}, {Strings: true, NoHeader: true}, {Strings: true, Column: true, Width: 1}} {
			if got := roundTrip(t, style, m); !reflect.DeepEqual(got, m) {
				t.Fatalf("%+v:\n got %+v\nwant %+v", style, got, m)
			}
		}
		m.Body = append(m.Body, byte(size))
	}
}

func TestDescriptorTextCannotAddLines(t *testing.T) {
	if got := roundTrip(t, Style{}, &mq.Message{Appl: "x\nX 41\rN", Body: []byte("b")}); string(got.Body) != "b" {
		t.Errorf("%+v", got)
	}
}

const edited = "* edited\nA CCS 819\nA AID me\nS \"café ~\"1~\"\"\nX 0a41 <.A>\n\nN\nT  line\nS bare"

func TestEditedFilesAreRead(t *testing.T) {
	for _, text := range []string{edited, "\ufeff" + strings.ReplaceAll(edited, "\n", "\r\n"), "* gr\xfcn\n" + edited} {
		all, err := readAll(text)
		if err != nil || len(all) != 2 || string(all[0].Body) != "caf\xe9 \"1\"\nA" || all[0].ApplIdentity != "me" || string(all[1].Body) != " line\nbare" {
			t.Errorf("%q: %v, %v", text, all, err)
		}
	}
}

func TestDumpCutWithinAnyDataLineIsRefused(t *testing.T) {
	const start = "* DMPMQMSG Version:9\nN\nX 41\n"
	for _, line := range []string{"X 4243", `S "more"`, "T more"} {
		for n := 1; n < len(line); n++ {
			if all, err := readAll(start + line[:n]); err == nil {
				t.Errorf("%q was loaded as %q", line[:n], all[0].Body)
			}
		}
	}
	if _, err := readAll(start + `S "more"`); err != nil {
		t.Error(err)
	}
}

func TestErrorsNameLineAndCause(t *testing.T) {
	for text, want := range map[string]string{
		"hello": "line 1: a message starts", "A PRI 1": "truncated", "N\nX 414": "line 2: expected pairs", "A XYZ 1": "XYZ",
		"A PRI high": "PRI", "A PER 7\nX": "PER", "N\nS \"open": "must end", "N\nS “x”": "typographic", "N\nX 41\nQ": "line 3",
		"A CCS 1250\nS \"\xe8\"": "line 2: the text is not UTF-8", "A CCS 819\nT 5 €": "line 2: CCSID 819 has no character '€'",
		"A CCS 4711\nS é": "CCSID 4711", "* note\rN\rX 41\r": "carriage return", "N\nX 41\nT \xe8": "line 3: the text is not",
		"A FMT MUCHTOOLONG": "8 characters", "A VER 2\nA VER 2\nX": "repeated",
	} {
		if _, err := readAll(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzReader(f *testing.F) {
	f.Add(edited)
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := readAll(text)
		for _, m := range all {
			if got := roundTrip(t, Style{Strings: true}, m); !bytes.Equal(got.Body, m.Body) {
				t.Fatalf("%q became %q", m.Body, got.Body)
			}
		}
	})
}
