package websocket

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

const (
	request = "GET /mqtt HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"
	testMaxFrame = 100_000

	firstPart, middlePart, lastPart, wholeMessage, ping, closing = 0x02, 0x00, 0x80, 0x82, 0x89, 0x88
)

// script is a client that has sent all its input.
type script struct {
	io.Reader
	bytes.Buffer
}

func (s *script) Read(p []byte) (int, error) { return s.Reader.Read(p) }
func (s *script) Close() error               { return nil }

func accept(input io.Reader) (*Stream, *script, error) {
	client := &script{Reader: input}
	s, err := Accept(client, testMaxFrame, func(string) error { return nil })
	return s, client, err
}

func frame(first byte, payload string) string {
	b := []byte{first, maskBit | byte(len(payload))}
	if len(payload) > 0xffff {
		b = binary.BigEndian.AppendUint64([]byte{first, maskBit | length64}, uint64(len(payload)))
	} else if len(payload) >= length16 {
		b = binary.BigEndian.AppendUint16([]byte{first, maskBit | length16}, uint16(len(payload)))
	}
	b = append(b, 1, 2, 3, 4)
	for i := range len(payload) {
		b = append(b, payload[i]^byte(1+i%4))
	}
	return string(b)
}

// mustWait fails a test that reads further.
type mustWait struct{ t *testing.T }

func (w mustWait) Read([]byte) (int, error) {
	w.t.Error("Read waited although it had data")
	return 0, io.EOF
}

func TestReadReturnsAllThatHasArrived(t *testing.T) {
	input := frame(wholeMessage, "a") + frame(wholeMessage, "") + frame(firstPart, "b") + frame(ping, "?") + frame(middlePart, "c") +
		frame(lastPart, "d") + frame(wholeMessage, "efg")
	for tail, want := range map[string]string{input: "abcdefg", input[:len(input)-1]: "abcdef", input + frame(ping, ""): "abcdefg"} {
		s, client, err := accept(io.MultiReader(strings.NewReader(request), strings.NewReader(tail), mustWait{t}))
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 100)
		if n, err := s.Read(got); string(got[:n]) != want || err != nil {
			t.Errorf("got %q, %v; want %q", got[:n], err, want)
		}
		s.End()
		frames := "\x8a\x01?\x88\x02\x03\xe8"
		if len(tail) > len(input) {
			frames += "\x8a\x00" // RFC 6455 requires a pong until the peer's close frame has arrived
		}
		if sent := client.String(); !strings.Contains(sent, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=") || !strings.HasSuffix(sent, frames) {
			t.Errorf("the key of RFC 6455, the pong or the close frame is missing in %q", sent)
		}
	}
}

func TestOrigins(t *testing.T) {
	origins, err := ParseOrigins("HTTPS://App.Example.com:443/, http://localhost:8080 capacitor://localhost,http://[::1]:80,")
	if err != nil {
		t.Fatal(err)
	}
	for origin, want := range map[string]bool{"": true, "https://app.example.com": true, "http://localhost:8080": true, "http://[::1]": true,
		"capacitor://localhost": true, "http://app.example.com": false, "https://app.example.com:8443": false, "http://localhost": false,
		"https://app.example.com.example.org": false, "https://a.app.example.com": false, "null": false, "*": false,
		"https://app.example.com,https://example.org": false} {
		if origins.Admit(origin) != want || !(Origins{anyOrigin}).Admit(origin) || Origins(nil).Admit(origin) {
			t.Errorf("%q: the list must say %v, an asterisk true, and an empty list false", origin, want)
		}
	}
	for _, list := range []string{"app.example.com", "localhost:8080", "https://*.example.com", "https://example.com/app", "null", "YES",
		"https://", "https://example.com:0", "https://example.com:65536", "https://bücher.example", "https://a;https://b", "http://u:secret@h"} {
		if _, err := ParseOrigins(list); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v", list, err)
		}
	}
}

// FuzzOrigins checks with net/url that a list admits only what it names.
func FuzzOrigins(f *testing.F) {
	f.Add("https://app.example.com:443/, http://[::1]:8080", "https://APP.example.com")
	f.Add("*", "null")
	f.Fuzz(func(t *testing.T, list, origin string) {
		origins, err := ParseOrigins(list)
		if err != nil {
			return
		}
		if again, err := ParseOrigins(strings.Join(origins, ",")); err != nil || !slices.Equal(again, origins) {
			t.Fatalf("%q became %q, %v", origins, again, err)
		}
		if origin == "" || slices.Contains(origins, anyOrigin) || !origins.Admit(origin) {
			return
		}
		u, err := url.Parse(origin)
		if err == nil && !slices.ContainsFunc(origins, func(named string) bool {
			n, err := url.Parse(named)
			return err == nil && n.Scheme == u.Scheme && strings.EqualFold(n.Hostname(), u.Hostname()) &&
				(n.Port() == "" || n.Port() == strings.TrimLeft(u.Port(), "0"))
		}) {
			t.Fatalf("%q admits %q", origins, origin)
		}
	})
}

// FuzzConnection checks that no input is both MQTT and a handshake, and that the data does not depend on how the input arrives.
func FuzzConnection(f *testing.F) {
	f.Add("\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01c")
	f.Add("GET / HTTP/1.0\r\n\r\n")
	f.Add(request + frame(firstPart, "a") + frame(ping, "b") + frame(lastPart, strings.Repeat("c", 200)) + frame(closing, ""))
	f.Add(request + frame(wholeMessage, "a") + frame(0x81, "text"))
	f.Add(request + frame(wholeMessage, "a") + "\x82\xff\xff\xff\xff\xff\xff\xff\xff\xffmask")
	f.Fuzz(func(t *testing.T, input string) {
		if input == "" || !Begins(input[0]) {
			return
		}
		if first, err := (&packet.Reader{Source: strings.NewReader(input), Max: maxRequest}).Next(); err == nil {
			if _, err := packet.DecodeConnect(first); err == nil {
				t.Fatal("a CONNECT was taken for a handshake")
			}
		}
		atOnce, bytewise := readAll(t, strings.NewReader(input)), readAll(t, iotest.OneByteReader(strings.NewReader(input)))
		if atOnce != bytewise {
			t.Fatalf("got %q at once, but %q byte by byte", atOnce, bytewise)
		}
	})
}

func readAll(t *testing.T, input io.Reader) string {
	var data []byte
	s, _, err := accept(input)
	if err == nil {
		defer s.End()
		data, err = io.ReadAll(s)
	}
	if err != nil && !isReport(err) && !errors.Is(err, io.EOF) {
		t.Fatalf("the error %v is neither a report nor the socket's", err)
	}
	return string(data)
}
