package esql

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// CheckForm names the first line of a file that the compiler refuses for its encoding or line ends.
func CheckForm(file []byte) error {
	l := &lexer{src: textfile.Normalize(file), line: 1, col: 1}
	for t := l.next(); t.kind != tEOF; t = l.next() {
		for _, err := range [...]error{textfile.ErrEncoding, textfile.ErrNUL, textfile.ErrLoneCR, textfile.ErrCtrlZ} {
			if t.kind == tBad && t.text == err.Error() {
				return fmt.Errorf("line %d: %w", t.pos.Line, err)
			}
		}
	}
	return nil
}
