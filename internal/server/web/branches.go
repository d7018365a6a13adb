package web

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// shownRetained is how much of a retained publication the console gets.
const shownRetained = 16 << 10

func (s *Server) getBranches(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	limit, limitErr := exchange.PageLimit(r)
	unfolded, unfoldErr := exchange.YesNoOf("unfold", q)
	commands, commandsErr := exchange.YesNoOf("commands", q)
	asText, textErr := exchange.YesNoOf("text", q)
	columns, columnsErr := exchange.ParseInt("columns", cmp.Or(q.Get("columns"), "0"), 0, maxColumns)
	skip, skipErr := exchange.ParseInt("skip", cmp.Or(q.Get("skip"), "0"), 0, math.MaxInt32)
	if err := cmp.Or(limitErr, unfoldErr, commandsErr, textErr, columnsErr, skipErr); err != nil {
		return err
	}
	request := branches.Request{BranchID: pubsub.BranchID{Topic: q.Get("topic"), Root: !q.Has("topic")}, Sort: q.Get("sort"),
		Limit: limit, Unfolded: unfolded, Commands: commands, Match: q.Get("match"), WSchema: q.Get("wschema"),
		Application: q.Get("application"), KeptBy: pubsub.Keeper(q.Get("keptBy")), Skip: int(skip)}
	conn, err := s.connectForTopic(r)
	if err != nil {
		return err
	}
	defer exchange.Leave(r, conn)
	if err := conn.MayDisplayTopics(request.Prefix() + "#"); err != nil {
		return err
	}
	view, err := branches.Of(r.Context(), s.opt.Manager, request)
	switch {
	case errors.Is(err, branches.ErrNoBranch):
		return exchange.Refuse("MQWB9130E", "%v", err)
	case err != nil:
		return exchange.Refuse("MQWB9104E", "%v", err)
	case asText:
		exchange.WriteJSON(w, http.StatusOK, map[string]any{"text": view.Text(int(columns)), "topics": view.Total.Topics})
	default:
		exchange.WriteJSON(w, http.StatusOK, view)
	}
	return nil
}

func (s *Server) connectForTopic(r *http.Request) (*qmgr.Conn, error) {
	if err := pubsub.CheckLen(r.URL.Query().Get("topic")); err != nil {
		return nil, exchange.Refuse("MQWB9104E", "%v", err)
	}
	return exchange.Connect(s.opt.Manager, r, qmgr.ConnectOptions{ApplName: "qmgrd topics"})
}

// retainedReply is a retained publication, decoded for the console.
type retainedReply struct {
	console.Message
	AgeSeconds  int64  `json:"ageSeconds"`
	Application string `json:"application"`
	User        string `json:"user"` // only for an administrator
	Persistent  bool   `json:"persistent"`
}

func (s *Server) getRetained(w http.ResponseWriter, r *http.Request) error {
	reply, err := s.readRetained(r)
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, reply)
	}
	return err
}

func (s *Server) readRetained(r *http.Request) (*retainedReply, error) {
	conn, err := s.connectForTopic(r)
	if err != nil {
		return nil, err
	}
	defer exchange.Leave(r, conn)
	var room membudget.Reservation
	defer room.Release()
	topic := r.URL.Query().Get("topic")
	msg, err := conn.PeekRetained(topic, func(size int) error { return room.Reserve(r.Context(), size) })
	if err != nil {
		return nil, err
	}
	if !msg.Found {
		return nil, exchange.Refuse("MQWB9130E", "topic %s has no retained publication", exchange.Clip(topic))
	}
	md := &msg.Head.MD
	decoded := console.Decode(*md, mqi.Token{}, slices.Clone(msg.Body[:min(len(msg.Body), shownRetained)]), len(msg.Body))
	decoded.ID, decoded.Headers = "", nil // a subscriber's copy has its own identifiers, and may lack the reply-to queue
	if !exchange.IdentityOf(r).Admin {
		md.UserIdentifier = ""
	}
	age := max(s.opt.Clock.Now().Sub(time.Unix(0, msg.Head.PutNanos)), 0)
	return &retainedReply{decoded, int64(age.Seconds()), md.PutApplName, md.UserIdentifier, md.Persistence == mqi.MQPER_PERSISTENT}, nil
}
