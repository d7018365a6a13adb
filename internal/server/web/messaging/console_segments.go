package messaging

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// A selection that has one segment of a logical message has them all, because no queue could assemble a message that has been split.

// logicalMessages returns the segments of each logical message on the queue, in delivery order.
func (b *bulk) logicalMessages() map[qmgr.LogicalMessage][]mqi.Token {
	messages := map[qmgr.LogicalMessage][]mqi.Token{}
	for token, message := range b.queue.Segments() {
		if b.mark == nil || b.mark.has(token) {
			messages[message] = append(messages[message], token)
		}
	}
	return messages
}

// matchingSegments returns every segment of each logical message of which the filter accepts a segment.
func (b *bulk) matchingSegments(ctx context.Context, action bulkAction) (map[mqi.Token]bool, error) {
	if b.Filter == (api.Filter{}) && !action.delivers {
		return nil, nil
	}
	selected := map[mqi.Token]bool{}
	for _, segments := range b.logicalMessages() {
		others, err := b.unmatched(ctx, segments)
		if err != nil {
			return nil, err
		}
		if len(others) == len(segments) {
			continue
		}
		for _, token := range segments {
			selected[token] = true
		}
		for _, token := range others {
			b.segments.added[token] = true
		}
		if err := b.withholdIfRefused(ctx, action, segments); err != nil {
			return nil, err
		}
	}
	return selected, nil
}

// unmatched returns the messages that the filter does not accept.
func (b *bulk) unmatched(ctx context.Context, tokens []mqi.Token) (others []mqi.Token, err error) {
	for _, token := range tokens {
		matches, err := b.matchesFilter(ctx, token, &b.filter)
		if err != nil {
			return nil, err
		}
		if !matches {
			others = append(others, token)
		}
	}
	return others, nil
}

// matchesFilter reports whether a message is available, and a filter accepts it.
func (b *bulk) matchesFilter(ctx context.Context, token mqi.Token, f *filter) (bool, error) {
	b.selectToken(token, f)
	m, err := b.nextAs(ctx, f.size(), console.Decode)
	if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return false, nil
	}
	return err == nil && f.accepts(m), err
}

// withOtherSegments replaces the first chosen segment of each logical message with all of its segments, and leaves out the later ones.
func (b *bulk) withOtherSegments(ctx context.Context, action bulkAction, chosen []chosenMessage) ([]chosenMessage, error) {
	if err := b.queue.Sync(); err != nil {
		return nil, err
	}
	segmentsOf := map[mqi.Token][]mqi.Token{}
	for _, segments := range b.logicalMessages() {
		for _, token := range segments {
			segmentsOf[token] = segments
		}
	}
	if len(segmentsOf) == 0 {
		return chosen, nil
	}
	var whole []chosenMessage
	selected := map[mqi.Token][]mqi.Token{} // by the first segment
	for _, one := range chosen {
		if err := b.choose(one); err != nil {
			return nil, err
		}
		_, err := b.nextAs(ctx, 0, console.Outline) // the token of a request counts only together with its MsgId
		if err != nil && !exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
			return nil, err
		}
		switch segments := segmentsOf[b.token]; {
		case err != nil, segments == nil:
			whole = append(whole, one)
		case selected[segments[0]] == nil:
			selected[segments[0]] = segments
			for _, token := range segments {
				whole = append(whole, chosenMessage{segment: &token})
				b.segments.added[token] = true
			}
		}
		if err == nil {
			delete(b.segments.added, b.token)
		}
	}
	for _, segments := range selected {
		if err := b.withholdIfRefused(ctx, action, segments); err != nil {
			return nil, err
		}
	}
	return whole, nil
}

// selectToken makes the next browse read one message, if the identifiers and the selector of a filter match it.
func (b *bulk) selectToken(token mqi.Token, f *filter) {
	b.h = b.anyMessage
	if f.Selector != "" {
		b.h = b.bySelector
	}
	b.route.Source, b.retrier.Source = b.h, b.h
	b.gmo.MatchOptions, b.gmo.MsgToken = mqi.MQMO_MATCH_MSG_TOKEN, token
	f.narrow(&b.md, &b.gmo)
}
