package textfile

import (
	"bytes"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// DecodeLegacy is Normalize for stored text and for the files that a start needs, which must load as they did up to 0.9.0.
// It also reads UTF-16 without a mark, UTF-32, Windows-1252, CR line ends and Ctrl-Z. Do not use it for new input: it guesses.
func DecodeLegacy(data []byte) string {
	if wide := wideEncoding(data); wide != nil {
		data, _ = wide.NewDecoder().Bytes(data) // it replaces what is invalid
	}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data)), "\n")
	for i, line := range lines {
		lines[i] = fromWindows1252(strings.TrimRight(strings.TrimLeft(line, "\ufeff"+ctrlZ), ctrlZ))
	}
	return strings.Join(lines, "\n")
}

// ReadLegacyFile reads a file with DecodeLegacy.
func ReadLegacyFile(path string) (string, error) {
	data, err := os.ReadFile(path)
	return DecodeLegacy(data), err
}

func wideEncoding(data []byte) encoding.Encoding {
	zerosFrom := func(i int) bool { return len(data) >= 4 && data[i] == 0 && data[i+2] == 0 && data[1-i] != 0 }
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")), bytes.HasPrefix(data, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	case bytes.HasPrefix(data, []byte("\xff\xfe")), zerosFrom(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(data, []byte("\xfe\xff")), zerosFrom(0):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}

// fromWindows1252 converts the bytes that are not UTF-8. It leaves a line with long runs of them, which Western text does not have.
func fromWindows1252(line string) string {
	const maxRun = 3
	if utf8.ValidString(line) {
		return line
	}
	var out strings.Builder
	run := 0
	for rest := line; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		if r == utf8.RuneError && size == 1 {
			r = charmap.Windows1252.DecodeByte(rest[0])
		}
		run++
		if r < utf8.RuneSelf || IsSpace(r) {
			run = 0
		}
		if r == utf8.RuneError || run > maxRun {
			return line
		}
		out.WriteRune(r)
		rest = rest[size:]
	}
	return out.String()
}
