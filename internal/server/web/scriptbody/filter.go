package scriptbody

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

// textKey is that of diff.Script.Text. The JSON decoder itself handles a text whose key has escape sequences.
const textKey = `"text"`

// blockSize is the step by which the texts grow in a request of unknown length.
const blockSize = 256 << 10

var errNotBase64 = errors.New("a text is not valid base64")

// textFilter passes JSON on, but decodes each script's text as it arrives, and replaces it with a placeholder. A json.Decoder would
// buffer the whole body first, which takes several times the memory.
type textFilter struct {
	body  *bufio.Reader
	share *share

	pending      []byte // passed on next
	inString     bool
	afterTextKey bool // only white space and colons have followed textKey

	blocks  [][]byte        // all texts, one after the other. There is at least one block.
	decoded int             // their total length
	texts   map[string]span // by placeholder
}

type span struct{ from, to int }

// restore gives the scripts their texts in place of the placeholders.
func (f *textFilter) restore(scripts []diff.Script) {
	all := f.blocks[0]
	if len(f.blocks) > 1 {
		all = bytes.Join(f.blocks, nil)
	}
	for i := range scripts {
		if s, ok := f.texts[string(scripts[i].Text)]; ok {
			scripts[i].Text = all[s.from:s.to:s.to]
		}
	}
}

func (f *textFilter) Read(p []byte) (n int, err error) {
	if len(f.pending) == 0 {
		f.pending, err = f.next()
		if err != nil {
			return 0, err
		}
	}
	n = copy(p, f.pending)
	f.pending = f.pending[n:]
	err = f.share.use(n*costPerJSONByte + bytes.Count(p[:n], []byte(","))*costPerComma)
	if err != nil {
		return 0, err
	}
	return n, nil
}

// next returns the next piece of JSON. It is valid until the next call.
func (f *textFilter) next() ([]byte, error) {
	piece, err := peekPiece(f.body)
	if err != nil {
		return nil, err
	}
	switch {
	case piece[0] == '\\':
		piece, err = f.body.Peek(2) // an escaped quote does not end a string
	case piece[0] != '"':
		f.afterTextKey = f.afterTextKey && len(bytes.Trim(piece, ": \t\r\n")) == 0
	case f.inString:
		f.inString = false
	case f.afterTextKey:
		f.afterTextKey = false
		return f.takeText()
	default:
		piece, _ = f.body.Peek(len(textKey)) // the next call meets an error again
		f.afterTextKey = bytes.EqualFold(piece, []byte(textKey))
		if !f.afterTextKey {
			piece, f.inString = piece[:1], true
		}
	}
	_, _ = f.body.Discard(len(piece))
	return piece, err
}

// takeText decodes the string that begins at the next byte, and returns the JSON of its placeholder.
func (f *textFilter) takeText() ([]byte, error) {
	_, _ = f.body.Discard(1)
	from := f.decoded
	var encoded []byte
	for ended := false; !ended; {
		var characters []byte
		var err error
		characters, ended, err = readBase64(f.body)
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, characters...)
		ready := len(encoded)
		if !ended {
			ready = max(ready-1, 0) / 4 * 4 // whole groups, except for what may be the last one
			if bytes.HasSuffix(encoded[:ready], []byte("=")) {
				return nil, errNotBase64
			}
		}
		err = f.appendText(encoded[:ready])
		if err != nil {
			return nil, err
		}
		encoded = slices.Delete(encoded, 0, ready)
	}
	placeholder := rand.Text()
	f.texts[placeholder] = span{from, f.decoded}
	return json.Marshal([]byte(placeholder))
}

func (f *textFilter) appendText(encoded []byte) error {
	size := base64.StdEncoding.DecodedLen(len(encoded))
	err := f.share.use(size)
	if err != nil {
		return err
	}
	last := f.blocks[len(f.blocks)-1]
	if cap(last)-len(last) < size {
		last = make([]byte, 0, blockSize)
		f.blocks = append(f.blocks, last)
	}
	grown, err := base64.StdEncoding.AppendDecode(last, encoded)
	if err != nil {
		return errNotBase64
	}
	f.blocks[len(f.blocks)-1] = grown
	f.decoded += len(grown) - len(last)
	return nil
}

// peekPiece returns a quote, a backslash, or the buffered bytes before the next of those. It is empty only with an error.
func peekPiece(body *bufio.Reader) ([]byte, error) {
	_, err := body.Peek(1)
	if err != nil {
		return nil, err
	}
	piece, _ := body.Peek(body.Buffered())
	if i := bytes.IndexAny(piece, `"\`); i >= 0 {
		piece = piece[:max(i, 1)]
	}
	return piece, nil
}

// readBase64 reads some characters of a JSON string, or its closing quote. They are valid until the next read.
func readBase64(body *bufio.Reader) (characters []byte, ended bool, err error) {
	piece, err := peekPiece(body)
	switch {
	case errors.Is(err, io.EOF):
		return nil, false, io.ErrUnexpectedEOF
	case err != nil:
		return nil, false, err
	case piece[0] == '\\':
		characters, err = readEscape(body)
		return bytes.Trim(characters, "\r\n"), false, err
	case bytes.ContainsAny(piece, "\r\n"):
		return nil, false, errors.New("a text has a line break that is not escaped")
	}
	_, _ = body.Discard(len(piece))
	if piece[0] == '"' {
		return nil, true, nil
	}
	return piece, false, nil
}

// readEscape reads one escape sequence. Some encoders escape the characters "/", "+" and "=", or break base64 into lines.
func readEscape(body *bufio.Reader) ([]byte, error) {
	escape, _ := body.Peek(len(`\u0000`)) // a short one fails below
	if len(escape) > 2 && escape[1] != 'u' {
		escape = escape[:2]
	}
	var character string
	err := json.Unmarshal(fmt.Appendf(nil, `"%s"`, escape), &character)
	_, _ = body.Discard(len(escape))
	return []byte(character), err
}
