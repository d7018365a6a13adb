package cli

import (
	"errors"
	"os"
	"time"
)

// readerWait limits AwaitReader, because some callers read only after the command has ended.
const readerWait = 3 * time.Second

var errReaderEnded = errors.New("the reader of standard output has ended without reading; no message was removed")

// AwaitReader waits until the reader of a pipe on standard output has read something, and fails if that ends first. A command calls it
// after printing and before it removes messages. written is the number of bytes printed, or 0 if it is unknown. Only the first call waits.
func (e *Env) AwaitReader(written int) error {
	if e.reader == nil {
		e.reader = new(error)
		if f, ok := e.Stdout.(*os.File); ok && isPipe(f) && endsUnread(f, written) {
			*e.reader = errReaderEnded
		}
	}
	return *e.reader
}

func isPipe(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}
