package messaging

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// What a failed dmpmqmsg leaves in its file, and how it tells the user to continue.

// keepOutput protects what the file has so far from dropUncommittedOutput.
func (d *messageDump) keepOutput() {
	if d.output == nil {
		return
	}
	d.outputKept = -1
	if info := regularFile(d.output); info != nil {
		d.outputKept = info.Size()
	}
}

// dropUncommittedOutput removes the messages that are still on their queue. Otherwise the next run would double them.
func (d *messageDump) dropUncommittedOutput() error {
	if d.output == nil || d.outputKept < 0 {
		return nil
	}
	return d.output.Truncate(d.outputKept)
}

func (d *messageDump) withAdvice(err error) error {
	t := &d.transfer
	rest := t.Filter.RangeAfter(t.Done())
	switch {
	case errors.Is(err, mq.Reason(mqi.MQRC_SYNCPOINT_LIMIT_REACHED)):
		return fmt.Errorf("%w; commit more often with -t", err)
	case errors.As(err, new(qload.CommitError)) && interrupted(err) && t.Read.Messages > t.Done():
		return d.inDoubt(err)
	case t.Done() == 0 || t.Remove || rest == "":
		return err
	case t.ToFile != nil && (d.output == nil || d.outputKept < 0):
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
	case with == "":
		return fmt.Errorf("%w; if the output lacks them, continue with -r %s", err, without)
	}
	return fmt.Errorf("%w; if the output has them, continue with -r %s, and use -r %s otherwise", err, with, without)
}
