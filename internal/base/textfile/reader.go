package textfile

import (
	"bufio"
	"bytes"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	ctrlZ = "\x1a"
	// maxChunk bounds memory: a longer line is converted in parts.
	maxChunk = 64 << 10
	// maxAccentRun is the most consecutive non-ASCII letters expected in Western text. Cyrillic, Greek, East Asian and
	// EBCDIC text has longer runs.
	maxAccentRun = 3
)

// NewReader converts a stream. Each line is available as soon as its end arrives, so it can serve a dialogue over a pipe.
// A line in an unknown encoding passes through unchanged: the caller can skip it if it is a comment, and otherwise
// rejects it with CheckEncoding.
func NewReader(in io.Reader) io.Reader { return &reader{in: bufio.NewReaderSize(in, maxChunk)} }

type reader struct {
	in       *bufio.Reader
	script   *scriptState // nil unless the text is MQSC
	detected bool
	afterCR  bool
	midLine  bool
	chunk    []byte
	out      []byte // converted and not yet read
	err      error
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.detected {
		r.detected = true
		r.err = r.detect()
	}
	n := 0
	for n < len(p) {
		if len(r.out) == 0 {
			if r.err != nil || n > 0 && !r.lineBuffered() {
				break
			}
			r.convertLine()
		}
		copied := copy(p[n:], r.out)
		r.out, n = r.out[copied:], n+copied
	}
	if n == 0 && len(r.out) == 0 {
		return 0, r.err
	}
	return n, nil
}

// lineBuffered reports whether another line can be read without blocking.
func (r *reader) lineBuffered() bool {
	buffered, _ := r.in.Peek(r.in.Buffered())
	if r.afterCR {
		buffered = bytes.TrimPrefix(buffered, []byte("\n"))
	}
	return bytes.ContainsAny(buffered, "\r\n")
}

// detect inserts a decoder if the stream is UTF-16 or UTF-32.
func (r *reader) detect() error {
	head, err := r.in.Peek(1)
	if err != nil {
		return err
	}
	n := min(r.in.Buffered(), 4)
	if head[0] == 0 || head[0] >= 0xfe {
		n = 4
	}
	if head, err = r.in.Peek(n); err != nil && err != io.EOF {
		return err
	}
	if enc := wideEncoding(head); enc != nil {
		r.in = bufio.NewReader(enc.NewDecoder().Reader(r.in))
	}
	return nil
}

func wideEncoding(head []byte) encoding.Encoding {
	// Without a mark, UTF-16 shows as a zero in every other byte.
	zerosFrom := func(i int) bool { return len(head) == 4 && head[i] == 0 && head[i+2] == 0 && head[1-i] != 0 }
	switch {
	case string(head) == "\xff\xfe\x00\x00":
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	case string(head) == "\x00\x00\xfe\xff":
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(head, []byte("\xff\xfe")), zerosFrom(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(head, []byte("\xfe\xff")), zerosFrom(0):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}

func (r *reader) convertLine() {
	ended := r.readChunk()
	line := r.chunk
	if !r.midLine {
		line = bytes.TrimLeft(line, "\ufeff"+ctrlZ)
	}
	if ended || r.err != nil {
		line = bytes.TrimRight(line, ctrlZ)
	}
	if !utf8.Valid(line) {
		line = fromWindows1252(line)
	}
	if ended {
		line = append(line, '\n')
	}
	r.out, r.midLine = line, !ended
}

// readChunk reads up to a line end, or about maxChunk bytes without splitting a character.
func (r *reader) readChunk() (ended bool) {
	r.chunk = r.chunk[:0]
	for {
		var c byte
		if c, r.err = r.in.ReadByte(); r.err != nil {
			return false
		}
		ends := c == '\n' || c == '\r'
		if !ends && len(r.chunk) >= maxChunk && (utf8.RuneStart(c) || len(r.chunk) >= maxChunk+utf8.UTFMax) {
			r.err = r.in.UnreadByte()
			return false
		}
		if r.script != nil && r.script.keepsCR(c, r.in) {
			ends = false
		}
		afterCR := r.afterCR
		r.afterCR = ends && c == '\r'
		switch {
		case c == '\n' && afterCR:
		case ends:
			return true
		case c == '\r' && len(r.chunk) >= maxChunk:
			r.chunk = append(r.chunk, c)
			return false
		default:
			r.chunk = append(r.chunk, c)
		}
	}
}

// fromWindows1252 converts the bytes of line that are not UTF-8. It returns line itself if it does not look like Western text.
func fromWindows1252(line []byte) []byte {
	out := make([]byte, 0, len(line)+len(line)/4)
	run := 0
	for rest := line; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			r = charmap.Windows1252.DecodeByte(rest[0])
		}
		if run++; r < utf8.RuneSelf || IsSpace(r) {
			run = 0
		}
		if r == utf8.RuneError || run > maxAccentRun {
			return line
		}
		out, rest = utf8.AppendRune(out, r), rest[size:]
	}
	return out
}
