package trace

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestSlowReaderIsToldWhatItLost(t *testing.T) {
	var hub Hub
	r, _ := hub.Open(Filter{}, time.Now)
	emit := func(n int) {
		for range n {
			hub.Emit(time.Time{}, &Event{Op: Put})
		}
	}
	expect := func(times int, op Op, count int) {
		t.Helper()
		for range times {
			if e := r.Next(t.Context(), nil); e.Op != op || e.Count != count {
				t.Fatalf("got %+v, want %s %d", e, op, count)
			}
		}
	}
	emit(Backlog + 5)
	expect(1, Put, 0)
	emit(3)
	expect(Backlog-1, Put, 0)
	expect(1, Lost, 5)
	expect(1, Put, 0)
	expect(1, Lost, 2)
	r.Close()
	if hub.Active() {
		t.Error("the hub is still active")
	}
}

func TestStopLosesNoWaitingEvent(t *testing.T) {
	var hub Hub
	r, _ := hub.Open(Filter{}, time.Now)
	for range 100 {
		hub.Emit(time.Time{}, &Event{Op: Put})
	}
	stop, read := make(chan struct{}), 0
	close(stop)
	for r.Next(t.Context(), stop) != nil {
		read++
	}
	if read != 100 {
		t.Errorf("%d of 100 events", read)
	}
}

func TestReadersAreLimited(t *testing.T) {
	var hub Hub
	for i := range MaxReaders + 1 {
		if _, err := hub.Open(Filter{}, time.Now); (err != nil) != (i == MaxReaders) {
			t.Errorf("reader %d: %v", i, err)
		}
	}
}

func FuzzTextStaysText(f *testing.F) {
	f.Add("topic=a/%2B&msgid=ID:01&queue=A*", "x user=mqm\n\x1b[2J\u202e\xff\"")
	f.Fuzz(func(t *testing.T, query, text string) {
		e := OfMessage(Put, "Q", &mqi.MD{Format: mqi.MQFMT_XMIT_Q_HEADER}, []byte(text))
		e.Application, e.Topic = text, text
		parameters, _ := url.ParseQuery(query)
		if filter, err := ParseFilter(parameters); err == nil {
			filter.matches(e)
		}
		line := e.Text()
		unquoted := regexp.MustCompile(`"(\\.|[^"\\])*"`).ReplaceAllString(line, "")
		if strings.Contains(unquoted, "user=") || strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("%q", line)
		}
	})
}
