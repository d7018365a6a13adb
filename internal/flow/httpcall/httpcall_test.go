package httpcall

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
)

// storedRecord is version 1, which every later release must read.
const storedRecord = "01" + "8094ebdc03" + "07" + "04504f5354" + "09687474703a2f2f612f" +
	"0141" + "0131" + "0141" + "00" + "00" + "626f6479"

func TestTheStoredRecordStaysReadable(t *testing.T) {
	want := &Record{Request{"POST", "http://a/", http.Header{"A": {"1", ""}}, []byte("body"), 7 * time.Second}, 1e9}
	data, _ := hex.DecodeString(storedRecord)
	if got, err := DecodeRecord(RecordFormat, data); err != nil || !reflect.DeepEqual(got, want) || string(want.Encode()) != string(data) {
		t.Fatalf("got %+v, %v; encoded as %x", got, err, want.Encode())
	}
	for length := range len(data) - len(want.Body) {
		if _, err := DecodeRecord(RecordFormat, data[:length]); err == nil {
			t.Errorf("the first %d bytes are accepted", length)
		}
	}
}

func FuzzDecodeRecord(f *testing.F) {
	data, _ := hex.DecodeString(storedRecord)
	f.Add(data)
	f.Add((&Record{Request: Request{Method: "GET", Header: http.Header{"host": {"x"}, "B": {"a\r\nC: d"}}}}).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeRecord(RecordFormat, data)
		if err != nil {
			return
		}
		for name, values := range r.Header {
			if isReserved(name) || strings.ContainsAny(name+strings.Join(values, ""), "\r\n\x00") {
				t.Fatalf("the header %q is accepted with %q", name, values)
			}
		}
		if again, err := DecodeRecord(RecordFormat, r.Encode()); err != nil || !reflect.DeepEqual(again, r) {
			t.Fatalf("%+v is read back as %+v, %v", r, again, err)
		}
	})
}

func TestCredentialsAreReadAsEditorsSaveThem(t *testing.T) {
	const text = "# a comment\r\n\r\nauthorization:  Bearer s3cret \r\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, file := range []string{text, "\ufeff" + text, utf16} {
		got, err := parseCredentials([]byte(file))
		if err != nil || !reflect.DeepEqual(got, http.Header{"authorization": {"Bearer s3cret"}}) {
			t.Errorf("%q: got %v, %v", file, got, err)
		}
	}
	for _, file := range []string{"", "s3cret", "Bearer s3cret: x", "A: s3cret\rB: c", "Host: s3cret",
		"A: s3cret # until May", `A: "s3cret"`, "A: 'Bearer s3cret'", "A: “s3cret”", "A: s3cret\u200b", "A: Bearer\u00a0s3cret",
		strings.Repeat("A: s3cret\n", 4000)} {
		if _, err := parseCredentials([]byte(file)); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%.30q: %v", file, err)
		}
	}
}

func FuzzParseCredentials(f *testing.F) {
	f.Add([]byte("\xff\xfeA\x00:\x00b\x00"))
	f.Add([]byte("A: b\r\n#c\nD:e"))
	f.Fuzz(func(t *testing.T, file []byte) {
		header, _ := parseCredentials(file)
		for name, values := range header {
			if isReserved(name) || strings.ContainsAny(name+strings.Join(values, ""), "\r\n\x00") {
				t.Fatalf("the header %q is accepted with %q", name, values)
			}
		}
	})
}

func TestOneNodeCannotTakeAllCallsOrAllMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const budget, body = 128 << 20, 1 << 19
		limits := NewLimits(budget)
		share := func(calls int) *Share {
			s := limits.NewShare(clock.Real())
			s.Resize(calls, limits.LongestBody())
			return s
		}
		// fill starts calls until one would wait, and returns how many have begun.
		fill := func(s *Share, bytes int) (turns []*Turn) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for {
				turn, err := s.Take(ctx, Always)
				if err != nil {
					return turns
				}
				if turn.Start(ctx, Always) != nil || turn.Reserve(ctx, bytes) != nil {
					turn.End()
					return turns
				}
				turns = append(turns, turn)
			}
		}
		for range 2 { // the second round shows that End has freed everything
			large, other, third := fill(share(256), body), fill(share(256), body), fill(share(256), body)
			many, late := fill(share(256), 100), fill(share(16), 100)
			// Half of the quota each, and one call beyond it, until the budget is spent. Then the first call of each node, and 256 more in all.
			got := []int{len(large), len(other), len(third), len(many), len(late)}
			if !reflect.DeepEqual(got, []int{5, 5, 0, 249, 1}) {
				t.Fatalf("calls by node: %v", got)
			}
			for _, turns := range [][]*Turn{large, other, many, late} {
				for _, turn := range turns {
					turn.End()
				}
			}
		}
	})
}

func TestMaskingLeavesOrdinaryWords(t *testing.T) {
	r := &Response{Status: 402, Body: []byte(`text/xml payment for ShopAccount ACCOUNT: 4f9a1c77aa, qZrkTxLw, abcdefghijklmnopqrstuvwxyz`)}
	r.hideCredentials(http.Header{"X-Client-Id": {"payment-ShopAccount-ACCOUNT-7"}, "Accept": {"text/xml"},
		"Authorization": {"Bearer 4f9a1c77aa/qZrkTxLw+abcdefghijklmnopqrstuvwxyz"}})
	if want := "text/xml payment for ShopAccount ACCOUNT: **********, ********, " + strings.Repeat("*", 26); string(r.Body) != want {
		t.Errorf("got %s, want %s", r.Body, want)
	}
}

func TestAConfinedQueueManagerCallsNothingElse(t *testing.T) {
	rehearsal := errors.New("a rehearsal")
	for want, env := range map[string]Environment{"QMGRD_LOOPBACK_ONLY": {LoopbackOnly: true}, "a rehearsal": {Forbidden: rehearsal}} {
		rules, _ := place.NewRules("http://supplier.invalid/", nil)
		c := NewClient(Node{Places: rules}, env, clock.Real())
		c.reusing.(*pool).current = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			t.Error("it has dialled")
			return nil, io.EOF
		}}
		result := c.Send(t.Context(), nil, &Request{Method: "GET", URL: "http://supplier.invalid/"}, nil)
		if result.Fate != Unsent || !strings.Contains(result.Err.Error(), want) || result.MayRetry() {
			t.Errorf("got %+v, want %s", result, want)
		}
	}
}
