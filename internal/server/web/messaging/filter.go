package messaging

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const maxSearchText = 1024 // bytes

// filter is a checked api.Filter. The queue manager applies its identifiers and its selector, and accepts does the rest.
type filter struct {
	api.Filter
	msgID, correlID mqi.ID
}

func newFilter(given api.Filter) (f filter, err error) {
	if len(given.Text) > maxSearchText {
		return f, exchange.Refuse("MQWB9104E", "the limit is %d bytes of text", maxSearchText)
	}
	f.Filter = given
	f.Text = strings.ToLower(f.Text)
	if f.msgID, err = parseID("messageId", f.MsgID); err != nil {
		return f, err
	}
	f.correlID, err = parseID("correlationId", f.CorrelID)
	if err == nil && (f.MsgID != "" && f.msgID.IsZero() || f.CorrelID != "" && f.correlID.IsZero()) {
		err = exchange.Refuse("MQWB9104E", "an identifier of zeros would match any message; use a selector")
	}
	return f, err
}

// decodeSelection refuses unknown members, because a misspelled filter would select every message.
func decodeSelection(data []byte, selection any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(selection); err != nil {
		return exchange.Refuse("MQWB9103E", "the selection cannot be read: %v", err)
	}
	return nil
}

// parseFilter reads a filter in JSON. A blank one selects every message.
func parseFilter(text string) (filter, error) {
	var given api.Filter
	if text != "" {
		if err := decodeSelection([]byte(text), &given); err != nil {
			return filter{}, err
		}
	}
	return newFilter(given)
}

// narrow adds the identifiers to the arguments of a get.
func (f *filter) narrow(md *mqi.MD, gmo *mqi.GMO) {
	if f.MsgID != "" {
		md.MsgID, gmo.MatchOptions = f.msgID, gmo.MatchOptions|mqi.MQMO_MATCH_MSG_ID
	}
	if f.CorrelID != "" {
		md.CorrelID, gmo.MatchOptions = f.correlID, gmo.MatchOptions|mqi.MQMO_MATCH_CORREL_ID
	}
}

// hides reports whether a get can miss an available message because of the filter.
func (f *filter) hides() bool { return f.MsgID != "" || f.CorrelID != "" || f.Selector != "" }

// size is how many bytes of a message accepts needs.
func (f *filter) size() int {
	switch {
	case f.Text != "":
		return decodedBytes
	case f.Destination != "":
		return mqi.MQXQH_CURRENT_LENGTH + mqi.MQMDE_CURRENT_LENGTH
	case f.ReadsData():
		return mqi.MQDLH_LENGTH_1
	}
	return 0
}

func (f *filter) accepts(m console.Message) bool {
	if f.Reason != 0 && (m.DLH == nil || m.DLH.Reason != f.Reason) {
		return false
	}
	if f.Destination != "" && !f.matchesDestination(m) {
		return false
	}
	return f.Text == "" || m.Contains(f.Text)
}

// matchesDestination compares the filter's destination with the dead-letter or transmission header that begins a message.
func (f *filter) matchesDestination(m console.Message) bool {
	switch {
	case m.DLH != nil:
		return isDestination(f.Destination, m.DLH.DestQName, m.DLH.DestQMgrName)
	case m.XQH != nil:
		return isDestination(f.Destination, m.XQH.RemoteQName, m.XQH.RemoteQMgrName)
	}
	return false
}

func isDestination(pattern, queue, manager string) bool {
	wantedQueue, wantedManager := parseReplyTo(pattern)
	if wantedManager != "" && wantedManager != manager {
		return false
	}
	if prefix, generic := strings.CutSuffix(wantedQueue, "*"); generic {
		return strings.HasPrefix(queue, prefix)
	}
	return wantedQueue == queue || wantedQueue == "" && wantedManager != ""
}

// search is tryMatching for a filter that reads the data. It browses, so the other messages keep their place and their backout count.
// It leaves a segment on the queue, and returns only its descriptor.
func (g *getter) search(wait time.Duration) ([]byte, *mqi.MD, error) {
	ctx, until := g.r.Context(), g.s.opt.Clock.Now().Add(wait)
	for {
		m, found, err := g.browseUnseen(ctx, mqi.MQGMO_BROWSE_NEXT, 0)
		if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) { // a message may have arrived before the cursor
			m, found, err = g.browseUnseen(ctx, mqi.MQGMO_BROWSE_FIRST, until.Sub(g.s.opt.Clock.Now()))
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return nil, nil, err
		}
		if !g.filter.accepts(m) {
			continue
		}
		if g.isPartOfWhole(found) {
			return nil, found, nil
		}
		body, md, err := g.takeUnderCursor(ctx)
		if exchange.IsReason(err, mqi.MQRC_SYNCPOINT_LIMIT_REACHED) { // the message is marked, so a new search would pass it
			if err = g.commit(); err == nil {
				body, md, err = g.takeUnderCursor(ctx)
			}
		}
		if !exchange.IsReason(err, mqi.MQRC_NO_MSG_UNDER_CURSOR) { // or another application was faster
			return body, md, err
		}
	}
}

// browseUnseen reads the beginning of a message that this request has not examined yet.
func (g *getter) browseUnseen(ctx context.Context, from int32, wait time.Duration) (console.Message, *mqi.MD, error) {
	defer g.x.room.Release()
	md, gmo := g.md, g.gmo
	gmo.Options = from | mqi.MQGMO_UNMARKED_BROWSE_MSG | mqi.MQGMO_MARK_BROWSE_HANDLE | mqi.MQGMO_ACCEPT_TRUNCATED_MSG |
		mqi.MQGMO_PROPERTIES_FORCE_MQRFH2 | mqi.MQGMO_FAIL_IF_QUIESCING
	if gmo.WaitInterval = int32(max(0, wait.Milliseconds())); gmo.WaitInterval > 0 {
		gmo.Options |= mqi.MQGMO_WAIT
	}
	data, length, err := g.x.c.Get(ctx, g.x.h, &md, &gmo, g.filter.size())
	if getFailed(err) {
		return console.Message{}, nil, err
	}
	return console.Decode(md, gmo.MsgToken, data, length), &md, nil
}

func (g *getter) takeUnderCursor(ctx context.Context) ([]byte, *mqi.MD, error) {
	md, gmo := g.md, g.gmo
	gmo.Options &^= mqi.MQGMO_WAIT | mqi.MQGMO_BROWSE_NEXT
	if gmo.MatchOptions = mqi.MQMO_NONE; g.browse {
		gmo.Options |= mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR
	} else {
		gmo.Options |= mqi.MQGMO_MSG_UNDER_CURSOR
	}
	body, err := g.x.get(ctx, &md, &gmo)
	return body, &md, err
}
