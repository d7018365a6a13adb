package textfile

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestSavedFormsReadAlike(t *testing.T) {
	for name, data := range map[string]string{
		"UTF-8":      "a\né\n",
		"CRLF":       "a\r\né\r\n",
		"UTF-8 mark": "\ufeffa\né\n",
		"UTF-16LE":   "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE":   "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
	} {
		if got, err := Decode([]byte(data)); string(got) != "a\né\n" || err != nil || DecodeLegacy([]byte(data)) != "a\né\n" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestOtherFormsAreRefusedButStillLoadWhenStored(t *testing.T) {
	for data, want := range map[string]error{
		"a\ré\r":                          ErrLoneCR,
		"a\né\n\x1a":                      ErrCtrlZ,
		"a\n\xe9\n":                       ErrEncoding,
		"a\x00\r\x00\n\x00\xe9\x00\n\x00": ErrNUL,
		"\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\xe9\x00\x00\x00\n\x00\x00\x00": ErrNUL,
	} {
		if err := CheckLines(Normalize([]byte(data)), INIComment); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", data, err, want)
		}
		if got := DecodeLegacy([]byte(data)); got != "a\né\n" {
			t.Errorf("%q is loaded as %q", data, got)
		}
	}
}

func TestCommentMayHaveAnyBytesButNoLineEnd(t *testing.T) {
	for text, want := range map[string]string{
		"# \xcf\xf0\x1a\nok\n":     "<nil>",
		"# gr\xfcn\nk=gr\xfcn\n":   "line 2: the text is not UTF-8; convert it from its encoding, for example with iconv",
		"k\x00=\x00\xfc\x00\n\x00": "line 1: the text has NUL bytes, so it is probably UTF-16 without a byte-order mark",
		"ok\n# note\rk=v\r":        "line 2: a line ends with a carriage return alone",
	} {
		if got := fmt.Sprint(CheckLines(text, INIComment)); !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestLongLineKeepsItsCharacters(t *testing.T) {
	text := strings.Repeat("€", 64<<10) + "\n"
	if err := iotest.TestReader(NewReader(strings.NewReader("\ufeff"+text)), []byte(text)); err != nil {
		t.Fatal("the line was changed")
	}
}

func TestShortLineIsDeliveredWithoutReadingFurther(t *testing.T) {
	rest := strings.NewReader("more")
	buf := make([]byte, 64)
	n, err := NewReader(io.MultiReader(strings.NewReader("?\n"), rest)).Read(buf)
	if string(buf[:n]) != "?\n" || err != nil || rest.Len() != 4 {
		t.Fatalf("%q, %v, %d bytes left", buf[:n], err, rest.Len())
	}
}

// What a command accepts is the same when it is loaded again as stored text.
func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00\r\x00\n\x00"))
	f.Add([]byte("caf\xe9\r\x1a"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, stored := Normalize(data), DecodeLegacy(data)
		if CheckLines(text, nil) == nil && !strings.ContainsAny(text, "\r\ufeff") && text != stored {
			t.Fatalf("%q is loaded as %q", text, stored)
		}
	})
}
