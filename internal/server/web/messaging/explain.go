package messaging

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/routeview"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// The seconds to wait for the reports of a trace.
const (
	defaultRouteWait = "10"
	maxRouteWait     = 3600
)

// serveExplanation serves qmgrd explain. The message is the one that qmgrd put would send. A POST also follows its route,
// for which it sends a trace message.
func (s *Service) serveExplanation(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	req := explain.Request{Queue: q.Get("queue"), QMgr: q.Get("qmgr"), Topic: q.Get("topic"), User: exchange.IdentityOf(r)}
	if (req.Queue == "") == (req.Topic == "") {
		return exchange.Refuse("MQWB9104E", "name either a queue or a topic string")
	}
	md, mdErr := putDescriptor(q)
	size, sizeErr := exchange.ParseInt("size", cmp.Or(q.Get("size"), "0"), 0, route.MaxMessage)
	wait, waitErr := exchange.ParseInt("wait", cmp.Or(q.Get("wait"), defaultRouteWait), 1, maxRouteWait)
	if err := cmp.Or(mdErr, sizeErr, waitErr); err != nil {
		return err
	}
	if req.FollowsRoute = r.Method == http.MethodPost; q.Has("wait") && !req.FollowsRoute {
		return exchange.Refuse("MQWB9104E", "wait applies only to --route")
	}
	props, err := proptext.ParseAssignments(q["property"])
	var header []byte
	if err == nil {
		header, err = proptext.Join(md, nil, props)
	}
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	req.MD, req.Properties, req.ReadOnly = *md, props, !req.User.Admin
	if user := q.Get("user"); user != "" {
		req.User = *s.opt.Manager.Access().ContextIdentity(user)
	}
	length := len(header) + int(size)
	result, err := s.explainPut(r.Context(), req, header, length)
	if err != nil {
		return err
	}
	if req.FollowsRoute && result.Reason == 0 {
		trace, err := s.opt.Trace(r, route.Target{Queue: req.Queue, QMgr: req.QMgr, Topic: req.Topic, Size: length}, time.Duration(wait)*time.Second)
		if err != nil {
			return err
		}
		routeview.Add(result, routeview.Question{OtherUser: q.Get("user")}, trace)
	}
	exchange.WriteJSON(w, http.StatusOK, result)
	return nil
}

// explainPut explains a message of the given length that begins with header. It takes memory only as a real put would.
func (s *Service) explainPut(ctx context.Context, req explain.Request, header []byte, length int) (*explain.Result, error) {
	if s.tooLongToLoad(req.Queue, req.QMgr, length) {
		body, err := blankBody(length)
		if err != nil {
			return nil, err
		}
		req.Body = body
		req.MD.Format = "" // the zeros have no MQRFH2
		return explain.Put(ctx, s.opt.Examiner, req), ctx.Err()
	}
	var room membudget.Reservation
	if err := room.Reserve(ctx, length); err != nil {
		return nil, err
	}
	defer room.Release()
	req.Body = make([]byte, length)
	copy(req.Body, header)
	return explain.Put(ctx, s.opt.Examiner, req), ctx.Err()
}
