package channel

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
)

// When one end has been restored or has taken over from an older copy, the ends no longer know each other's last batch. Their sequence
// numbers then tell how far apart they are. Only a LUWID proves that a batch has arrived, because two sites can use the same numbers.

// atOldSite is the advice that is added to a count of messages that a receiver lacks.
const atOldSite = "If the receiver had a forced switch, rejoin exports what its old site still has, and sets the last batch apart"

// lead returns by how many messages sequence number a is ahead of b. It is negative if a is behind.
func (t *terms) lead(a, b int32) int64 {
	wrap := int64(t.wrap)
	n := ((int64(a)-int64(b))%wrap + wrap) % wrap
	if n > wrap/2 {
		return n - wrap
	}
	return n
}

// adviceOnDoubt names the action for a batch in doubt, given the last sequence number of a receiver that has its saved status.
func (t *terms) adviceOnDoubt(r syncRecord, received int32) string {
	numbers := fmt.Sprintf("the sender's CURSEQNO is %d, and the receiver's LSTSEQNO is %d", r.Doubt.Seq, received)
	switch beyond, taken := t.lead(received, r.Doubt.Seq), t.lead(received, r.Last.Seq); {
	case beyond >= 0:
		return fmt.Sprintf("%s, so another copy of the sender has used these numbers. Unless this is the old site of a forced switch, "+
			"use ACTION(COMMIT). The receiver also has %d later messages, which are repeated if they are still on the transmission queue", numbers, beyond)
	case taken > 0:
		return fmt.Sprintf("%s, so the receiver has at most a part of the batch: use ACTION(BACKOUT), which repeats %d messages, or fewer", numbers, taken)
	default:
		return fmt.Sprintf("%s, so the receiver does not have the batch: use ACTION(BACKOUT). It also lacks %d earlier messages. %s", numbers, -taken,
			atOldSite)
	}
}

// adviceWithoutStatus is adviceOnDoubt for a receiver that has no saved status.
func adviceWithoutStatus(r syncRecord) string {
	return fmt.Sprintf("the sender's CURSEQNO is %d, and the receiver's LSTSEQNO is 0. If the receiver's data is older than the channel's first "+
		"start, use ACTION(BACKOUT). It then also lacks %d earlier messages. %s", r.Doubt.Seq, r.Last.Seq, atOldSite)
}

// outOfSequence is the error for a sender that continues with another number than the receiver expects. last ends the receiver's last batch.
func (t *terms) outOfSequence(sent, expected, last int32) error {
	numbers := fmt.Sprintf("sequence number %d was sent where %d was expected, and the receiver's LSTSEQNO is %d", sent, expected, last)
	if n := t.lead(sent, expected); n < 0 {
		return sequenceError.because("%s: the receiver has %d messages that the sender has no record of, and may get them again", numbers, -n)
	}
	return sequenceError.because("%s: the receiver has no record of %d messages that the sender has delivered. %s", numbers, t.lead(sent, expected), atOldSite)
}

// withLastBatch adds the receiver's last batch to a sequence error, for comparison with the report of a rejoin. The sender does this
// because the receiver's error has only the number that it expects.
func withLastBatch(err error, committed frame.LUWID) error {
	f, ok := errors.AsType[*failure](err)
	if !ok || f.kind != sequenceError || committed == 0 {
		return err
	}
	extended := *f
	extended.cause += fmt.Sprintf(", and the receiver's LSTLUWID is %v", committed)
	return &extended
}
