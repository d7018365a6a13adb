package messaging

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// matchingSegments returns every segment of each logical message of which the filter accepts a segment.
// A filter selects them all, because no queue could assemble a message that has been split.
func (b *bulk) matchingSegments(ctx context.Context) (map[mqi.Token]bool, error) {
	if b.Filter == (api.Filter{}) {
		return nil, nil
	}
	segments, matches := map[mqi.Token]qmgr.LogicalMessage{}, map[qmgr.LogicalMessage]bool{}
	for token, message := range b.queue.Segments() {
		if !b.mark.has(token) {
			continue
		}
		segments[token] = message
		if matches[message] {
			continue
		}
		b.selectToken(token, &b.filter)
		m, err := b.nextAs(ctx, b.filter.size(), console.Decode)
		if err != nil && !exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
			return nil, err
		}
		matches[message] = err == nil && b.filter.accepts(m)
	}
	selected := map[mqi.Token]bool{}
	for token, message := range segments {
		if matches[message] {
			selected[token] = true
		}
	}
	return selected, nil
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
