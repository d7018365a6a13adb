package web

import (
	"cmp"
	"context"
	"encoding/hex"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/console"
	"github.com/qmgrd/qmgrd/internal/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	applConsole = "qmgrd console"
	// decodedBytes is how much of one message the console shows.
	decodedBytes = 256 << 10
)

// messageCursor is an open queue and the selection of a request.
type messageCursor struct {
	*session
	md  mqi.MD
	gmo mqi.GMO
}

// openCursor opens the queue of a request. The parameter tokenKey may hold a message token, which tells apart
// messages with equal identifiers.
func (s *Server) openCursor(r *http.Request, tokenKey string, options int32) (*messageCursor, error) {
	md, gmo, err := selection(r, 0)
	if err != nil {
		return nil, err
	}
	md.Version, gmo.Version = 2, 3
	gmo.Options = mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_ACCEPT_TRUNCATED_MSG | mqi.MQGMO_PROPERTIES_FORCE_MQRFH2 | mqi.MQGMO_FAIL_IF_QUIESCING
	token, err := hex.DecodeString(r.URL.Query().Get(tokenKey))
	if err != nil || len(token) != 0 && len(token) != len(gmo.MsgToken) {
		return nil, refuse("MQWB0104E", "%s: use %d hexadecimal digits", tokenKey, 2*len(gmo.MsgToken))
	}
	if copy(gmo.MsgToken[:], token); gmo.MsgToken != (mqi.Token{}) {
		gmo.MatchOptions |= mqi.MQMO_MATCH_MSG_TOKEN
	}
	queue := r.URL.Query().Get("queue")
	if s.opt.Manager.IsModel(queue) { // opening it would create a queue
		return nil, mqi.E("MQOPEN", queue, mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE)
	}
	x, err := s.openQueue(r, queue, applConsole, options)
	if err != nil {
		return nil, err
	}
	return &messageCursor{x, *md, *gmo}, nil
}

// next browses up to size bytes of a message. The token applies to the first call only.
func (x *messageCursor) next(ctx context.Context, size int) (console.Message, error) {
	md, gmo := x.md, x.gmo
	x.gmo.MatchOptions &^= mqi.MQMO_MATCH_MSG_TOKEN
	data, length, err := x.c.Get(ctx, x.h, &md, &gmo, size)
	if err != nil && !isWarning(err) {
		return console.Message{}, err
	}
	return console.Decode(md, gmo.MsgToken, data, length), nil
}

// explainMissing replaces reason 2033 for a message that the caller named.
func explainMissing(err error) error {
	if isReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return refuse("MQWB0130E", "the message is no longer on the queue, or the queue manager has restarted; list the messages again")
	}
	return err
}

// messagePage is the reply of /qmgrd/messages.
type messagePage struct {
	Messages []console.Message `json:"messages"`
	Next     string            `json:"next"`
}

func (s *Server) getBrowsedMessages(w http.ResponseWriter, r *http.Request) error {
	limit, err := pageLimit(r)
	if err != nil {
		return err
	}
	x, err := s.openCursor(r, "from", mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer leave(r, x.c)
	page := messagePage{Messages: []console.Message{}}
	for page.Next == "" {
		named := x.gmo.MatchOptions&mqi.MQMO_MATCH_MSG_TOKEN != 0
		m, err := x.next(r.Context(), listedHeaderBytes)
		if !named && isReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
			break
		}
		switch {
		case err != nil:
			return explainMissing(err)
		case len(page.Messages) == limit:
			page.Next = m.Token
		default:
			page.Messages = append(page.Messages, m.Preview())
		}
	}
	writeJSON(w, http.StatusOK, page)
	return nil
}

func (s *Server) getDecodedMessage(w http.ResponseWriter, r *http.Request) error {
	x, err := s.openCursor(r, "token", mqi.MQOO_BROWSE)
	if err != nil {
		return err
	}
	defer leave(r, x.c)
	m, err := x.next(r.Context(), decodedBytes)
	if err != nil {
		return explainMissing(err)
	}
	writeJSON(w, http.StatusOK, m)
	return nil
}

func (s *Server) postRetry(w http.ResponseWriter, r *http.Request) error {
	if q := r.URL.Query(); cmp.Or(q.Get("messageId"), q.Get("token")) == "" {
		return refuse("MQWB0104E", "name the message with messageId or token")
	}
	x, err := s.openCursor(r, "token", mqi.MQOO_INPUT_SHARED|mqi.MQOO_SAVE_ALL_CONTEXT)
	if err != nil {
		return err
	}
	defer x.close() // backs out a failed retry
	if err := dlq.Retry(r.Context(), x.c, x.h, x.md, x.gmo); err != nil {
		return explainMissing(err)
	}
	x.end(r.Context())
	w.WriteHeader(http.StatusNoContent)
	return nil
}
