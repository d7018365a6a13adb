package messaging

import (
	"cmp"
	"context"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// maxExplainedSize is more than any MAXMSGL allows.
const maxExplainedSize = 128 << 20

// getExplanation serves qmgrd explain. The message is the one that qmgrd put would send.
func (s *Service) getExplanation(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	req := explain.Request{Queue: q.Get("queue"), QMgr: q.Get("qmgr"), Topic: q.Get("topic"), User: exchange.IdentityOf(r)}
	if (req.Queue == "") == (req.Topic == "") {
		return exchange.Refuse("MQWB9104E", "name either a queue or a topic string")
	}
	md, mdErr := putDescriptor(q)
	size, sizeErr := exchange.ParseInt("size", cmp.Or(q.Get("size"), "0"), 0, maxExplainedSize)
	if err := cmp.Or(mdErr, sizeErr); err != nil {
		return err
	}
	props, err := proptext.ParseAssignments(q["property"])
	var header []byte
	if err == nil {
		header, err = proptext.Join(md, nil, props)
	}
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	req.MD, req.Properties = *md, props
	if user := q.Get("user"); user != "" {
		req.User = *s.opt.Manager.Access().ContextIdentity(user)
	}
	result, err := s.explainPut(r.Context(), req, header, len(header)+int(size))
	if err != nil {
		return err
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
		return explain.Put(ctx, s.opt.Examiner, req), nil
	}
	var room membudget.Reservation
	if err := room.Reserve(ctx, length); err != nil {
		return nil, err
	}
	defer room.Release()
	req.Body = make([]byte, length)
	copy(req.Body, header)
	return explain.Put(ctx, s.opt.Examiner, req), nil
}
