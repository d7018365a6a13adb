package dlq

import (
	"errors"
	"slices"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Some letters are delivered only if the operator has selected them by their reason or by their identifier. One that was refused for
// lack of authority must not reach a queue of its sender's choice with the operator's authority. An HTTP request that may have taken
// effect must not be repeated by accident.

var (
	errRefused = errors.New("the sender was not authorized for the destination (2035 MQRC_NOT_AUTHORIZED); " +
		"to deliver such a message, select it by that reason or by its message identifier")
	errMayRepeat = errors.New("the HTTP request may have taken effect (2124 MQRC_OUTCOME_PENDING); " +
		"to send it again, select it by that reason or by its message identifier")
)

func (d *deadMessage) wasRefused() bool { return d.dlh.Reason == mqi.MQRC_NOT_AUTHORIZED }

// mayHaveTakenEffect reports whether the letter is an HTTP request that has been sent.
func (d *deadMessage) mayHaveTakenEffect() bool {
	return d.dlh.Reason == mqi.MQRC_OUTCOME_PENDING && d.dlh.Format == objdef.HTTPRequestFormat
}

// selects reports whether the rule names the letter's reason.
func (r *deadRule) selects(d *deadMessage) bool {
	return r.patterns["REASON"] == strconv.Itoa(int(d.dlh.Reason))
}

// withholds reports whether the rule would deliver a letter that it has not selected. afterAnother says that an earlier rule would have.
func (r *deadRule) withholds(d *deadMessage, afterAnother bool) bool {
	discards := afterAnother && r.action == deadDiscard
	switch {
	case r.selects(d):
		return false
	case d.mayHaveTakenEffect(): // without its header, it could be moved to the queue of requests
		return r.action == deadRetry || r.action == deadForward && r.noHeader || discards
	}
	return d.wasRefused() && (r.followsMessage() || discards)
}

// followsMessage reports whether the message chooses where the rule puts it.
func (r *deadRule) followsMessage() bool {
	return r.action == deadRetry || r.action == deadForward &&
		slices.ContainsFunc([]string{"&DESTQ", "&DESTQM", "&REPLYQ", "&REPLYQM"}, func(word string) bool {
			return word == r.fwdQ ||
				word == r.fwdQM
		})
}
