package messaging

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

func TestFrames(t *testing.T) {
	in := func(s string) *bufio.Reader { return bufio.NewReaderSize(strings.NewReader(s), 16) }
	r := in("\x00\x00\x00\x02ab\x00\x00\x00\x00\x00\x00\x00\x14" + strings.Repeat("c", 20))
	for _, want := range []string{"ab", "", strings.Repeat("c", 20)} {
		if b, err := readFrame(r); err != nil || string(b) != want {
			t.Fatalf("%q %v, want %q", b, err, want)
		}
	}
	if _, err := readFrame(r); !errors.Is(err, io.EOF) {
		t.Errorf("end: %v", err)
	}
	for _, bad := range []string{"\x00\x00", "\x00\x00\x00\x05abc", "\xff\xff\xff\xff", "\x00\x10\x00\x00short"} {
		var p *exchange.Problem
		if _, err := readFrame(in(bad)); !errors.As(err, &p) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// FuzzFrames: no input panics, and none makes more memory than it has bytes.
func FuzzFrames(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02ab"))
	f.Add([]byte("\x06\x40\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bufio.NewReaderSize(bytes.NewReader(b), 16)
		for n := 0; ; {
			body, err := readFrame(r)
			if err != nil {
				return
			}
			if n += 4 + len(body); n > len(b) {
				t.Fatalf("%d bytes out of %d", n, len(b))
			}
		}
	})
}

func TestLongStreamedMessageEqualsAShortOne(t *testing.T) {
	for _, body := range []string{strings.Repeat("é\"€\n😀<", 30_000), strings.Repeat("\xff\x00a", 100_000) + "b"} {
		var line bytes.Buffer
		var got api.Message
		md := mqi.DefaultMD()
		if err := encodeInParts(&line, messageOf(&md, nil), []byte(body)); err != nil {
			t.Fatal(err)
		}
		err := json.Unmarshal(line.Bytes(), &got)
		if err != nil || !reflect.DeepEqual(&got, messageOf(&md, []byte(body))) || strings.Count(line.String(), "\n") != 1 {
			t.Errorf("%.20q has changed: %v", body, err)
		}
	}
}

func TestAMessageThatStaysOnItsQueueIsAFailedGet(t *testing.T) {
	for reason, want := range map[mqi.RC]bool{mqi.MQRC_TRUNCATED_MSG_FAILED: true, mqi.MQRC_TRUNCATED_MSG_ACCEPTED: false} {
		if got := getFailed(mqi.Warn("MQGET", "Q", reason)); got != want {
			t.Errorf("%s: %v", reason.Name(), got)
		}
	}
}
