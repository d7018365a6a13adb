// Package textfile reads text files as editors and shells save them, and returns UTF-8 with LF line ends.
//
// It reads UTF-8, UTF-16, UTF-32 with a byte-order mark, and Windows-1252; CRLF and CR line ends; byte-order marks at the
// start of any line, as in concatenated files; and the Ctrl-Z that ends a DOS file. Line numbers are preserved.
//
// No-break spaces and typographic quotes are data inside a quoted string, so only a parser can judge them. It uses
// IsSpace, CheckQuotes or Spaces.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ErrEncoding reports text in an encoding that cannot be identified.
var ErrEncoding = errors.New("the text is not UTF-8, UTF-16 or Windows-1252; save it as UTF-8")

// Normalize converts a whole file. Like NewReader, it leaves lines in an unknown encoding as they are.
func Normalize(data []byte) string {
	text, _ := io.ReadAll(&reader{in: bufio.NewReader(bytes.NewReader(data))}) // reading from memory cannot fail
	return string(text)
}

// Decode converts a whole file. The error names the first line in an unknown encoding.
func Decode(data []byte) (string, error) {
	text := Normalize(data)
	n := 0
	for line := range strings.Lines(text) {
		n++
		if err := CheckEncoding(line); err != nil {
			return "", fmt.Errorf("line %d: %w", n, err)
		}
	}
	return text, nil
}

// ReadFile reads and decodes a file.
func ReadFile(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	text, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// FirstLine decodes the first line of a file, such as a password. Spaces are kept.
func FirstLine(data []byte) (string, error) {
	line, _, _ := strings.Cut(Normalize(data), "\n")
	return line, CheckEncoding(line)
}

// JSON decodes a JSON document for encoding/json. It does not check the syntax, except to name typographic quotes.
func JSON(data []byte) ([]byte, error) {
	text, err := Decode(data)
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, len(text))
	n := 0
	for line := range strings.Lines(text) { // a JSON string cannot span lines
		n++
		if line, err = Spaces(line, '"'); err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		out = append(out, line...)
	}
	return out, nil
}

// CheckEncoding returns ErrEncoding for text that NewReader could not convert.
func CheckEncoding(text string) error {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return ErrEncoding
	}
	return nil
}

// IsSpace reports whether r separates words: Unicode white space, including no-break and zero-width spaces.
func IsSpace(r rune) bool {
	return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
}

const typographicQuotes = "‘’‚‛“”„‟‹›«»′″´＇＂"

// CheckQuotes returns an error that names the first typographic quote in text, if there is one.
func CheckQuotes(text string) error {
	for _, r := range text {
		if r >= utf8.RuneSelf && strings.ContainsRune(typographicQuotes, r) {
			return fmt.Errorf("typographic quote %c (%U) where a straight quote is needed", r, r)
		}
	}
	return nil
}

// Spaces replaces non-ASCII spaces outside quoted strings with blanks, and rejects typographic quotes there.
// Inside double quotes a backslash escapes the next character.
func Spaces(text string, quote rune) (string, error) {
	var err error
	var quoted, escaped bool
	text = strings.Map(func(r rune) rune {
		switch {
		case escaped:
			escaped = false
		case r == quote:
			quoted = !quoted
		case quoted:
			escaped = r == '\\' && quote == '"'
		case r < utf8.RuneSelf:
		case IsSpace(r):
			return ' '
		case err == nil:
			err = CheckQuotes(string(r))
		}
		return r
	}, text)
	return text, err
}

// HasSequenceNumber reports whether line is an 80-column record numbered in columns 73 to 80, as z/OS editors write it.
func HasSequenceNumber(line string) bool {
	return len(line) >= 80 && strings.Trim(line[len(line)-8:], "0123456789") == "" && utf8.RuneCountInString(line) == 80
}
