package messaging

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// maxStrays limits the messages that a trigger monitor's selector excludes by their identifiers.
const maxStrays = 20

// errStrayStays tells a trigger monitor to back out its get, and to open the queue again with the new selector.
var errStrayStays = errors.New("a message that is not a trigger message stays on the queue")

// strays are the messages on a monitor's queue that are not trigger messages, and that it could not put on the dead-letter queue.
// The monitor avoids them with a selector, because browsing would need more authority than GET.
type strays struct {
	e     *cli.Env
	queue string
	ids   []string // in hexadecimal
}

// selector is blank until a message has had to stay. It then excludes every other format, and the damaged trigger messages seen so far.
func (s *strays) selector() string {
	if len(s.ids) == 0 {
		return ""
	}
	terms := []string{fmt.Sprintf("Root.MQMD.Format = '%s'", mqi.MQFMT_TRIGGER)}
	for _, id := range s.ids {
		terms = append(terms, fmt.Sprintf(`NOT (Root.MQMD.MsgId = "0x%s")`, id))
	}
	return strings.Join(terms, " AND ")
}

// dispose dead-letters and reports a message that is not a trigger message, for the given cause.
// Unless it returns nil, the caller must leave the message on the queue.
func (s *strays) dispose(id, format string, cause error, deadLetter func(why int32) error) error {
	what := fmt.Sprintf("message %s on %s is not a trigger message: %v", id, s.queue, cause)
	err := errors.New("it is a dead letter already") // a monitor on the dead-letter queue would add headers forever
	if format != mqi.MQFMT_DEAD_LETTER_HEADER {
		err = deadLetter(mqi.MQFB_TM_ERROR)
	}
	if err == nil {
		fmt.Fprintf(s.e.Stderr, "qmgrd: %s; it goes to the dead-letter queue\n", what)
		return nil
	}
	if len(s.ids) == maxStrays {
		return fmt.Errorf("%s; remove it and the %d messages reported before it, and start the monitor again", what, maxStrays)
	}
	s.ids = append(s.ids, id)
	fmt.Fprintf(s.e.Stderr, "qmgrd: %s; it cannot be put on the dead-letter queue: %v\n", what, err)
	fmt.Fprintf(s.e.Stderr, "qmgrd: that message stays on %s, as do all others whose format is not %s; is %[1]s an initiation queue?\n",
		s.queue, mqi.MQFMT_TRIGGER)
	return errStrayStays
}
