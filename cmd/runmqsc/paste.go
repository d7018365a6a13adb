package main

// Pasted text is input, not keys: a tab in it must not complete.

import (
	"bufio"
	"bytes"
	"io"
	"sync/atomic"
	"unicode/utf8"
)

// A terminal in bracketed paste mode puts pasteStart and pasteEnd around pasted text.
const (
	enablePasteMarks  = "\x1b[?2004h"
	disablePasteMarks = "\x1b[?2004l"
	pasteStart        = "\x1b[200~"
	pasteEnd          = "\x1b[201~"
)

// Pasted control characters pass through readline as Unicode noncharacters, which no key produces.
const (
	firstStandIn  = '\uFDD0' // stands for NUL, and the next 31 for the other control characters
	deleteStandIn = '\uFFFE'
	deleteChar    = 0x7f
)

// pastedControl returns the control character that r stands for.
func pastedControl(r rune) (rune, bool) {
	if r == deleteStandIn {
		return deleteChar, true
	}
	return r - firstStandIn, r >= firstStandIn && r < firstStandIn+' '
}

// pasteReader removes the marks around pasted text, and replaces the control characters in it other than line ends.
type pasteReader struct {
	in      *bufio.Reader
	pasting bool
	last    byte
	out     []byte

	several atomic.Bool // the last read was part of several lines that arrived together
}

func newPasteReader(in io.Reader) *pasteReader { return &pasteReader{in: bufio.NewReader(in)} }

func (p *pasteReader) Read(b []byte) (int, error) {
	for len(p.out) == 0 || len(p.out) < len(b) && p.in.Buffered() > 0 {
		if err := p.next(); err != nil {
			return 0, err
		}
	}
	n := copy(b, p.out)
	lineEnds := bytes.Count(b[:n], []byte("\r")) + bytes.Count(b[:n], []byte("\n"))
	p.out = p.out[n:]
	p.several.Store(p.pasting || lineEnds > 1 || len(p.out)+p.in.Buffered() > 0)
	return n, nil
}

func (p *pasteReader) next() error {
	c, err := p.in.ReadByte()
	if err != nil {
		return err
	}
	last := p.last
	switch p.last = c; {
	case c == '\x1b' && p.skip(pasteStart[1:]):
		p.pasting = true
	case c == '\x1b' && p.skip(pasteEnd[1:]):
		p.pasting = false
	case c == '\x1b' && !p.pasting:
		p.out = append(p.out, p.translateKey()...)
	case c == 0 && !p.pasting: // Ctrl-Space, which readline would take for the end of the input
	case c == '\n' && last == '\r' && p.pasting:
	case c == deleteChar && p.pasting:
		p.out = utf8.AppendRune(p.out, deleteStandIn)
	case c < ' ' && c != '\r' && c != '\n' && p.pasting,
		c == '\t' && p.in.Buffered() > 0: // without marks, a pasted tab arrives together with other input
		p.out = utf8.AppendRune(p.out, firstStandIn+rune(c))
	default:
		p.out = append(p.out, c)
	}
	return nil
}

// skip consumes text if it comes next. It waits for input only while all so far matches.
func (p *pasteReader) skip(text string) bool {
	for n := 1; n <= len(text); n++ {
		if ahead, err := p.in.Peek(n); err != nil || string(ahead) != text[:n] {
			return false
		}
	}
	_, _ = p.in.Discard(len(text)) // it is buffered
	return true
}
