package textfile

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestSavedFormsReadAlike(t *testing.T) {
	for name, data := range map[string]string{
		"UTF-8":             "a\né\n",
		"CRLF":              "a\r\né\r\n",
		"CR":                "a\ré\r",
		"concatenated":      "\ufeffa\n\x1a\ufeffé\n",
		"Ctrl-Z":            "a\né\n\x1a",
		"Windows-1252":      "a\n\xe9\n",
		"UTF-16LE":          "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16BE":          "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
		"UTF-16LE, no mark": "a\x00\n\x00\xe9\x00\n\x00",
		"UTF-32LE":          "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\xe9\x00\x00\x00\n\x00\x00\x00",
	} {
		if got, err := Decode([]byte(data)); got != "a\né\n" || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestUnknownEncodingNamesTheLine(t *testing.T) {
	for _, data := range []string{"ok\n\xcf\xf0\xe8\xe2\xe5\xf2", "ok\nx\x81", "ok\na\x00b\x00"} {
		if _, err := Decode([]byte(data)); !errors.Is(err, ErrEncoding) || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%q: %v", data, err)
		}
	}
}

func TestLongLineKeepsItsCharacters(t *testing.T) {
	text := strings.Repeat("€", maxChunk) + "\n"
	if err := iotest.TestReader(NewReader(strings.NewReader(text)), []byte(text)); err != nil {
		t.Fatal("the line was changed")
	}
}

func TestLineIsDeliveredWithoutReadingFurther(t *testing.T) {
	rest := strings.NewReader("more")
	buf := make([]byte, 64)
	n, err := NewReader(io.MultiReader(strings.NewReader("a\r\n"), rest)).Read(buf)
	if string(buf[:n]) != "a\n" || err != nil || rest.Len() != 4 {
		t.Fatalf("%q, %v, %d bytes left", buf[:n], err, rest.Len())
	}
}

func TestJSONKeepsStringsAndNamesQuotes(t *testing.T) {
	got, err := JSON([]byte("\ufeff{\u00a0\"a\":\"\\\"\u00a0“\"}"))
	if string(got) != "{ \"a\":\"\\\"\u00a0“\"}" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := JSON([]byte("{\n“a”:1}")); err == nil || !strings.Contains(err.Error(), "line 2: typographic quote") {
		t.Error(err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\xff\xfea\x00\r\x00"))
	f.Add([]byte("caf\xe9\r\x1a"))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err != nil {
			return
		}
		if again := []byte(text); bytes.ContainsRune(again, '\r') || Normalize(again) != text {
			t.Fatalf("%q is not in normal form", text)
		}
	})
}
