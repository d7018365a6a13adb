package messaging

import (
	"context"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// A retry delivers a letter with reason 2035 only if the user has selected that very letter. Being a segment of a selected message is not
// enough, because the sender chooses what makes it one.

var errRefusedSegment = errors.New("the sender of a segment was not authorized for the destination (2035 MQRC_NOT_AUTHORIZED); " +
	"to deliver its message, select each such segment by that reason or by its message identifier")

// segmentSelection is what a request has found out about the segments that it selects.
type segmentSelection struct {
	added    map[mqi.Token]bool // selected only because another segment is
	withheld map[mqi.Token]bool // a retry leaves them, because it must leave one segment of their message
	counted  mark               // those of added that a count has visited
}

// isAdded reports whether this request, or the count that made its mark, has selected a message only as a segment of another.
func (b *bulk) isAdded(token mqi.Token) bool {
	return b.segments.added[token] || b.markAdded != nil && b.markAdded.has(token)
}

// waivesRefusal reports whether a retry may deliver a letter although it has reason 2035.
func (b *bulk) waivesRefusal(token mqi.Token) bool { return b.refused && !b.isAdded(token) }

// withholdIfRefused makes a retry leave all segments of a logical message if it must leave one.
func (b *bulk) withholdIfRefused(ctx context.Context, action bulkAction, segments []mqi.Token) error {
	if !action.delivers {
		return nil
	}
	for _, token := range segments {
		if b.waivesRefusal(token) {
			continue
		}
		refused, err := b.matchesFilter(ctx, token, &filter{Filter: api.Filter{Reason: mqi.MQRC_NOT_AUTHORIZED}})
		if err != nil {
			return err
		}
		if refused {
			for _, segment := range segments {
				b.segments.withheld[segment] = true
			}
			break
		}
	}
	return nil
}

// prepareRetry sets the retrier up for the letter under the cursor, or says why that stays.
func (b *bulk) prepareRetry() error {
	if b.segments.withheld[b.token] {
		return errRefusedSegment
	}
	b.retrier.Refused = b.waivesRefusal(b.token)
	return nil
}

// addedSeparator precedes the mark of the added segments. A retry needs that, because it gets the mark of a count without the filter.
const addedSeparator = "|"

// formatMarks returns the result of a count.
func (b *bulk) formatMarks() string {
	text := b.s.formatMark(b.matches.complete())
	if added := b.segments.counted.complete(); added.count > 0 {
		text += addedSeparator + b.s.formatMark(added)
	}
	return text
}

// parseMarks reads the result of formatMarks.
func (s *Service) parseMarks(text string) (all, added *mark, err error) {
	allText, addedText, hasAdded := strings.Cut(text, addedSeparator)
	all, err = s.parseMark(allText)
	if err == nil && hasAdded {
		added, err = s.parseMark(addedText)
	}
	return all, added, err
}
