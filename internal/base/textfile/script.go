package textfile

import (
	"bufio"
	"io"
	"strings"
)

// NewScriptReader is NewReader for MQSC, where a carriage return inside a quoted string is data. That does not apply
// before a line feed, or in a script whose lines end with carriage returns.
func NewScriptReader(in io.Reader) io.Reader {
	size := maxChunk
	if text, inMemory := in.(*strings.Reader); inMemory { // usually one short command
		size = min(size, text.Len()+1)
	}
	return &reader{in: bufio.NewReaderSize(in, size), script: &scriptState{}}
}

// scriptState follows the strings, comments and continuations of MQSC.
type scriptState struct {
	quoted, comment bool
	last            byte // the line's last printable ASCII character, or 0
	lineEnd         byte // of the previous line, or 0
}

func (s *scriptState) continued() bool { return s.last == '+' || s.last == '-' }

// keepsCR takes the next byte, and reports whether it is a carriage return that is data.
func (s *scriptState) keepsCR(c byte, rest *bufio.Reader) bool {
	if c == '\r' && s.quoted && !s.comment && (s.lineEnd == '\n' || s.lineEnd == 0 && !s.continued()) {
		if next, err := rest.Peek(1); err == nil && next[0] != '\n' {
			return true
		}
	}
	switch {
	case c == '\r' || c == '\n':
		s.quoted = s.quoted && (s.continued() || s.comment || s.last == 0)
		s.comment, s.last, s.lineEnd = false, 0, c
	case s.comment || c <= ' ' || c > '~':
	case c == '*' && s.last == 0 && !s.quoted:
		s.comment = true
	default:
		s.quoted, s.last = s.quoted != (c == '\''), c
	}
	return false
}
