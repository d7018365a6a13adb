package mqsc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The SOURCE attribute of DEFINE ESQL holds a whole file as one MQSC string.

const (
	// MaxSource is the size limit of an ESQL file.
	MaxSource = 1 << 20
	// maxSourceCommand replaces MaxCommand for DEFINE ESQL. An escape takes up to four bytes.
	maxSourceCommand = 4*MaxSource + MaxCommand
)

var defineESQL = regexp.MustCompile(`(?i)^DEF(INE)?\s+ESQL\b`)

// SourceLines escapes a file for use between quotes. It splits the result into pieces that are safe as continuation
// lines, normally one for each line of the file.
func SourceLines(text []byte) []string {
	var lines []string
	var line []byte
	for blank := true; len(text) > 0; {
		r, width := utf8.DecodeRune(text)
		switch {
		case r == '\n':
			line = append(line, `\n`...)
		case r == '\\', r == '\'':
			line = append(line, text[0], text[0])
		case r == utf8.RuneError, r == '*' && blank, r != '\t' && !unicode.IsPrint(r):
			line, width = fmt.Appendf(line, `\x%02X`, text[0]), 1
		default:
			line = append(line, text[:width]...)
		}
		text, blank = text[width:], blank && (r == ' ' || r == '\t')
		if r == '\n' || len(line) >= maxWritten/2 || len(text) == 0 {
			lines, line, blank = append(lines, string(line)), line[:0], true
		}
	}
	return lines
}

// UnescapeSource returns the file that a SOURCE value stands for.
func UnescapeSource(value string) ([]byte, error) {
	text := make([]byte, 0, len(value))
	for {
		plain, rest, found := strings.Cut(value, `\`)
		text = append(text, plain...)
		if !found {
			return text, nil
		}
		if rest == "" || !strings.Contains(`nx\`, rest[:1]) {
			return nil, fmt.Errorf(`SOURCE has the escape \%.1s; use \n, \\ or \xNN`, rest)
		}
		r, _, rest, err := strconv.UnquoteChar(value[len(plain):], 0)
		if err != nil {
			return nil, fmt.Errorf(`SOURCE has an incomplete escape: %.4s`, value[len(plain):])
		}
		text, value = append(text, byte(r)), rest
	}
}
