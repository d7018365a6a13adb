package messaging

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	applConsole = "qmgrd console"
	// decodedBytes is how much of one message the console shows.
	decodedBytes = 256 << 10
	// skipCursor begins a cursor that has a number of messages to skip. It pages past a message that has no token.
	skipCursor = "skip"
)

// messageCursor is an open queue and the selection of a request.
type messageCursor struct {
	*session
	queue *qmgr.Queue
	md    mqi.MD
	gmo   mqi.GMO
	token mqi.Token      // of the message under the cursor
	whole *mover.Message // that message, if the browse has read all of it

	transmission bool // the queue has USAGE(XMITQ)
	tokenReused  bool // the request's token belongs to another message since a restart
}

// openCursor opens the queue of a request. The optional token tells apart messages with equal identifiers.
func (s *Service) openCursor(r *http.Request, hexToken string, options int32) (*messageCursor, error) {
	md, gmo, err := selection(r, 0)
	if err != nil {
		return nil, err
	}
	gmo.Version = 3
	gmo.Options = mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_ACCEPT_TRUNCATED_MSG | mqi.MQGMO_PROPERTIES_FORCE_MQRFH2 | mqi.MQGMO_FAIL_IF_QUIESCING
	if err := matchToken(gmo, hexToken); err != nil {
		return nil, err
	}
	queue := r.URL.Query().Get("queue")
	x, err := s.newSession(r, cmp.Or(exchange.Clip(r.URL.Query().Get("appl")), applConsole))
	if err != nil {
		return nil, err
	}
	if x.queue = queue; s.opt.Manager.IsModel(queue) { // opening it would create a queue
		err = mqi.E("MQOPEN", queue, mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE)
	} else {
		err = x.open(r.Context(), "", options)
	}
	if err != nil {
		x.close()
		return nil, err
	}
	o := s.opt.Manager.Lookup(qmgr.ClassQueue, x.resolved)
	if o == nil || o.Queue == nil {
		x.close()
		return nil, mqi.E("MQOPEN", queue, mqi.MQRC_Q_DELETED)
	}
	d := o.Def()
	return &messageCursor{session: x, queue: o.Queue, md: *md, gmo: *gmo, transmission: d != nil && d.Get("USAGE") == "XMITQ"}, nil
}

// matchToken narrows a selection to the message with a token, unless that is blank.
func matchToken(gmo *mqi.GMO, hexToken string) error {
	token, err := hex.DecodeString(hexToken)
	if err != nil || len(token) != 0 && len(token) != len(gmo.MsgToken) {
		return exchange.Refuse("MQWB9104E", "%s is not a message token", exchange.Clip(hexToken))
	}
	if copy(gmo.MsgToken[:], token) > 0 {
		gmo.MatchOptions |= mqi.MQMO_MATCH_MSG_TOKEN
	}
	return nil
}

// describer is console.Decode or console.Outline.
type describer func(md mqi.MD, token mqi.Token, data []byte, length int) console.Message

func (x *messageCursor) next(ctx context.Context, size int) (console.Message, error) {
	return x.nextAs(ctx, size, console.Decode)
}

// nextAs browses up to size bytes of a message. The token applies to the first call only.
// An identifier of zeros selects the messages that have it, although in the MQI it selects any.
func (x *messageCursor) nextAs(ctx context.Context, size int, describe describer) (console.Message, error) {
	defer x.room.Release()
	match := x.gmo.MatchOptions
	for {
		md, gmo := x.md, x.gmo
		x.gmo.MatchOptions &^= mqi.MQMO_MATCH_MSG_TOKEN
		data, length, err := x.c.Get(ctx, x.h, &md, &gmo, size)
		if getFailed(err) {
			return console.Message{}, err
		}
		differs := match&mqi.MQMO_MATCH_MSG_ID != 0 && md.MsgID != x.md.MsgID ||
			match&mqi.MQMO_MATCH_CORREL_ID != 0 && md.CorrelID != x.md.CorrelID
		switch {
		case !differs:
			x.token, x.whole, data = gmo.MsgToken, nil, bytes.Clone(data)
			if len(data) == length {
				x.whole = &mover.Message{MD: md, Data: data}
			}
			return describe(md, gmo.MsgToken, data, length), nil
		case match&mqi.MQMO_MATCH_MSG_TOKEN != 0:
			x.tokenReused = true
			return console.Message{}, mqi.E("MQGET", x.resolved, mqi.MQRC_NO_MSG_AVAILABLE)
		case ctx.Err() != nil:
			return console.Message{}, ctx.Err()
		}
		x.room.Release()
	}
}

// explainMissing replaces reasons 2033 and 2034 for a message that the caller named.
func (x *messageCursor) explainMissing(err error) error {
	if !exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) && !exchange.IsReason(err, mqi.MQRC_NO_MSG_UNDER_CURSOR) {
		return err
	}
	switch token := cmp.Or(x.token, x.gmo.MsgToken); {
	case token == mqi.Token{}:
		return exchange.Refuse("MQWB9130E", "the message is not on the queue, or an application has got it and has not committed")
	case !x.tokenReused && x.queue.HasMessage(token):
		return exchange.Refuse("MQWB9130E", "the message is still on the queue, but is not available; an application may have got it "+
			"and not committed yet")
	}
	return exchange.Refuse("MQWB9130E", "the message is no longer on the queue, or the queue manager has restarted; list the messages again")
}

// messagePage is the reply of /qmgrd/messages.
type messagePage struct {
	Messages []console.Message `json:"messages"`
	Next     string            `json:"next"`
	Depth    int               `json:"depth"` // without messages in a unit of work, and others that a browse skips
	Mark     string            `json:"mark"`  // selects the messages that Depth counts

	listed mark
}

func (s *Service) getBrowsedMessages(w http.ResponseWriter, r *http.Request) error {
	limit, err := exchange.PageLimit(r)
	if err != nil {
		return err
	}
	token, skip := r.URL.Query().Get("from"), int64(0)
	if count, ok := strings.CutPrefix(token, skipCursor); ok {
		token = ""
		if skip, err = exchange.ParseInt("from", count, 0, maxListed); err != nil {
			return err
		}
	}
	x, err := s.openCursor(r, token, mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer exchange.Leave(r, x.c)
	whole := token == "" && skip == 0 && x.gmo.MatchOptions == mqi.MQMO_NONE
	page, err := x.page(r.Context(), int(skip), limit)
	if err != nil {
		return x.explainMissing(err)
	}
	counted := page.listed.complete() // if it is the whole queue, "all" is what the user sees
	if !whole || page.Next != "" {
		if counted, err = markQueue(x.queue); err != nil {
			return err
		}
	}
	page.Depth, page.Mark = counted.count, s.formatMark(counted)
	exchange.WriteJSON(w, http.StatusOK, page)
	return nil
}

// searchHeaders makes the cursor of a transmission queue read every message, because a put's identifiers are in the MQXQH.
// It returns the test that replaces the match options, or nil if they stay.
func (x *messageCursor) searchHeaders() func(console.Identifiers) bool {
	const byIdentifier = mqi.MQMO_MATCH_MSG_ID | mqi.MQMO_MATCH_CORREL_ID
	match := x.gmo.MatchOptions & byIdentifier
	if !x.transmission || match == 0 {
		return nil
	}
	x.gmo.MatchOptions &^= byIdentifier
	return func(ids console.Identifiers) bool {
		return (match&mqi.MQMO_MATCH_MSG_ID == 0 || ids.MsgID == x.md.MsgID) &&
			(match&mqi.MQMO_MATCH_CORREL_ID == 0 || ids.CorrelID == x.md.CorrelID)
	}
}

func (x *messageCursor) page(ctx context.Context, skip, limit int) (messagePage, error) {
	page, wanted := messagePage{Messages: []console.Message{}}, x.searchHeaders()
	for n := 0; ; n++ {
		named := x.gmo.MatchOptions&mqi.MQMO_MATCH_MSG_TOKEN != 0
		m, err := x.next(ctx, listedHeaderBytes)
		for err == nil && wanted != nil && !m.HasIdentifiers(wanted) {
			named = false
			if err = ctx.Err(); err == nil {
				m, err = x.next(ctx, listedHeaderBytes)
			}
		}
		switch {
		case !named && exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE):
			return page, nil
		case err != nil:
			return page, err
		case n == skip+limit:
			page.Next = cmp.Or(m.Token, skipCursor+strconv.Itoa(n))
			return page, nil
		case n >= skip:
			page.Messages = append(page.Messages, m.Preview())
			if err := page.listed.add(x.token); err != nil {
				return page, err
			}
		}
	}
}

func (s *Service) getDecodedMessage(w http.ResponseWriter, r *http.Request) error {
	x, err := s.openCursor(r, r.URL.Query().Get("token"), mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer exchange.Leave(r, x.c)
	m, err := x.next(r.Context(), decodedBytes)
	if err != nil {
		return x.explainMissing(err)
	}
	exchange.WriteJSON(w, http.StatusOK, m)
	return nil
}

// getMessageData sends a message's data, without its headers and properties, as a file.
func (s *Service) getMessageData(w http.ResponseWriter, r *http.Request) error {
	x, err := s.openCursor(r, r.URL.Query().Get("token"), mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer x.close()
	if _, err := x.next(r.Context(), 0); err != nil {
		return x.explainMissing(err)
	}
	x.gmo.Options = mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR | mqi.MQGMO_NO_PROPERTIES | mqi.MQGMO_FAIL_IF_QUIESCING
	x.gmo.MatchOptions = mqi.MQMO_NONE
	body, err := x.get(r.Context(), &x.md, &x.gmo)
	if err != nil {
		return x.explainMissing(err)
	}
	file := s.newSpool() // so that a slow reader holds no memory
	defer file.Free()
	file.Append(console.WithoutHeaders(&x.md, body))
	file.TakeOver(&x.room)
	x.end(r.Context())
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename="+hex.EncodeToString(x.md.MsgID[:])+".bin")
	w.Header().Set("Content-Length", strconv.Itoa(file.Len()))
	_ = file.Drain(w) // the browser notices a short reply
	return nil
}

func (s *Service) postRetry(w http.ResponseWriter, r *http.Request) error {
	exchange.LogAdminRequest(s.opt.Log, r)
	if r.URL.Query().Get("messageId") == "" { // a token alone can name another message after a restart
		return exchange.Refuse("MQWB9104E", "name the message with messageId")
	}
	x, err := s.openCursor(r, r.URL.Query().Get("token"), mqi.MQOO_BROWSE|mqi.MQOO_INPUT_SHARED|mqi.MQOO_SAVE_ALL_CONTEXT)
	if err != nil {
		return err
	}
	defer x.close()
	x.c.ActAsOperator(history.Move)
	if _, err = x.next(r.Context(), 0); err == nil {
		err = dlq.Retry(r.Context(), x.c, x.h)
	}
	if err != nil {
		_ = x.c.Withdraw(r.Context()) // fails only on a connection that has ended
		return x.explainMissing(err)
	}
	x.end(r.Context())
	w.WriteHeader(http.StatusNoContent)
	return nil
}
