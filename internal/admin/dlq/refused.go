package dlq

import (
	"errors"
	"slices"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A letter that was refused for lack of authority must not reach a queue of its sender's choice with the operator's authority,
// unless the operator has selected it by that reason or by its identifier.

var errRefused = errors.New("the sender was not authorized for the destination (2035 MQRC_NOT_AUTHORIZED); " +
	"to deliver such a message, select it by that reason or by its message identifier")

func (d *deadMessage) wasRefused() bool { return d.dlh.Reason == mqi.MQRC_NOT_AUTHORIZED }

// selectsRefused reports whether the rule names the reason 2035.
func (r *deadRule) selectsRefused() bool {
	return r.patterns["REASON"] == strconv.Itoa(mqi.MQRC_NOT_AUTHORIZED)
}

// followsMessage reports whether the message chooses where the rule puts it.
func (r *deadRule) followsMessage() bool {
	return r.action == deadRetry || r.action == deadForward &&
		slices.ContainsFunc([]string{"&DESTQ", "&DESTQM", "&REPLYQ", "&REPLYQM"}, func(word string) bool {
			return word == r.fwdQ ||
				word == r.fwdQM
		})
}
