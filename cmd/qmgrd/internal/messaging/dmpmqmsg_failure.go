package messaging

import (
	"errors"
	"fmt"
	"os"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// What a failed dmpmqmsg leaves in its file, and how it tells the user to continue.

// fileTail writes to a regular file, and can take back what it has written since keep.
type fileTail struct {
	file          *os.File // nil if the output is anything else
	start, length int64
}

func (t *fileTail) Write(p []byte) (int, error) {
	if t.length == 0 {
		info, err := t.file.Stat()
		if err != nil {
			return 0, err
		}
		t.start = info.Size()
	}
	n, err := t.file.Write(p)
	t.length += int64(n)
	return n, err
}

func (t *fileTail) keep() { t.length = 0 }

// drop reports whether the file now lacks the tail. It leaves a file alone that another program has changed meanwhile.
func (t *fileTail) drop() bool {
	if t.file == nil || t.length == 0 {
		return t.file != nil
	}
	info, err := t.file.Stat()
	if err != nil || info.Size() != t.start+t.length {
		return false
	}
	return t.file.Truncate(t.start) == nil
}

// withAdvice takes whether the output file ends at the last commit.
func (d *messageDump) withAdvice(err error, fileIsExact bool) error {
	t := &d.transfer
	rest := t.Filter.RangeAfter(t.Done())
	switch {
	case errors.Is(err, mq.Reason(mqi.MQRC_SYNCPOINT_LIMIT_REACHED)):
		return fmt.Errorf("%w; commit more often with -t", err)
	case errors.As(err, new(qload.CommitError)) && interrupted(err) && t.Read.Messages > t.Done():
		return d.inDoubt(err)
	case t.Done() == 0 || t.Remove || rest == "":
		return err
	case t.ToFile != nil && !fileIsExact:
		return fmt.Errorf("%w; continue with -r %s once that is fixed, and discard any later messages in this output", err, rest)
	}
	return fmt.Errorf("%w; continue with -r %s once that is fixed", err, rest)
}

// inDoubt adds to the error of a commit that got no reply which messages it may have committed.
func (d *messageDump) inDoubt(err error) error {
	t := &d.transfer
	err = fmt.Errorf("%w; later messages may have been written too: %s of the input", err, numbered(int(t.Done()+1), int(t.Read.Messages)))
	with, without := t.Filter.RangeAfter(t.Read.Messages), t.Filter.RangeAfter(t.Done())
	switch {
	case t.Remove:
		return err
	case t.ToFile != nil && len(t.ToQueues) > 0:
		return fmt.Errorf("%w; the file has them, so check the output queue", err)
	case with == "":
		return fmt.Errorf("%w; if the output lacks them, continue with -r %s", err, without)
	}
	return fmt.Errorf("%w; if the output has them, continue with -r %s, and use -r %s otherwise", err, with, without)
}
