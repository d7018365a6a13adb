package messaging

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postRequest puts one frame as postPut does, and then sends its reply as postGet does. A dynamic reply queue ends with the HTTP request,
// unless it is permanent and still has a message.
func (s *Service) postRequest(w http.ResponseWriter, r *http.Request) error {
	duplex(w, r)
	q := r.URL.Query()
	md, err := putDescriptor(q)
	if err != nil {
		return err
	}
	g, err := s.newGetter(r)
	if err != nil {
		return err
	}
	ack, err := wantsAcks(q, g.browse, true)
	if err != nil {
		return err
	}
	requests, err := s.openQueue(r, q.Get("queue"), applName(q), mqi.MQOO_OUTPUT)
	if err != nil {
		return err
	}
	defer requests.close()
	if md.ReplyToQ == "" || md.ReplyToQMgr != "" || g.browse {
		return exchange.Refuse("MQWB9104E", "reply-to must name a queue of this queue manager, and the reply cannot be browsed")
	}
	g.x, err = s.openQueue(r, md.ReplyToQ, applName(q), mqi.MQOO_INPUT_SHARED)
	if err != nil {
		return err
	}
	defer g.x.close()
	defer s.deleteCreated(r.Context(), g.x)
	md.ReplyToQ = g.x.opened
	if g.x.created() && md.Persistence == mqi.MQPER_PERSISTENCE_AS_Q_DEF { // the reply inherits it, and a temporary queue could refuse that
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
	}
	if g.x.created() && s.isPermanent(g.x.opened) {
		w.Header().Set(api.ReplyQueueHeader, g.x.opened)
	}
	if err := s.putRequest(r, requests, md); err != nil {
		return err
	}
	if !g.x.created() { // other callers may share the queue
		g.md.CorrelID = md.MsgID
		g.gmo.MatchOptions |= mqi.MQMO_MATCH_CORREL_ID
	}
	g.out, err = exchange.NewLines(w)
	if err != nil {
		return err
	}
	defer g.listen(w, ack)()
	if _, err := g.one(); err != nil {
		return g.out.End(g.n, g.failed(err))
	}
	if err := g.commit(); err != nil {
		return g.out.End(g.n, g.failed(err))
	}
	if !s.deleteCreated(r.Context(), g.x) { // before the last line, so that the queue has gone when the command ends
		g.out.Kept = g.x.opened
	}
	return g.close()
}

// putRequest puts the first frame of the body, and sets md.MsgID. The acknowledgement follows only after the reply.
func (s *Service) putRequest(r *http.Request, x *session, md *mqi.MD) error {
	header, err := propertyHeader(r, md)
	if err != nil {
		return err
	}
	p := &putter{s: s, x: x, r: r, md: md, header: header, in: bufio.NewReaderSize(r.Body, 64<<10)}
	body, err := p.next()
	if errors.Is(err, io.EOF) {
		return exchange.Refuse("MQWB9103E", "the body has no message")
	}
	if err != nil {
		return err
	}
	if err := p.one(body); err != nil {
		return err
	}
	if err := x.c.Commit(r.Context()); err != nil {
		return err
	}
	x.room.Release()
	x.end(r.Context())
	md.MsgID, err = parseID("messageId", p.ids[0])
	return err
}

// created reports whether the session has opened a model queue.
func (x *session) created() bool { return x.opened != x.queue }

func (s *Service) isPermanent(queue string) bool {
	o := s.opt.Manager.Lookup(objdef.ClassQueue, queue)
	return o != nil && o.Def().Get("DEFTYPE") != "TEMPDYN"
}

// deleteCreated deletes a dynamic queue. It reports false if that is permanent and stays, because it has a message.
// After the first call it does nothing.
func (s *Service) deleteCreated(ctx context.Context, x *session) bool {
	if !x.created() {
		return true
	}
	x.queue = x.opened
	ctx = context.WithoutCancel(ctx)
	_ = x.c.Backout(ctx)                        // it fails only if the connection has ended, which also backs out
	err := x.c.Close(ctx, x.h, mqi.MQCO_DELETE) // a temporary queue ends with the connection anyway
	if !exchange.IsReason(err, mqi.MQRC_Q_NOT_EMPTY) || !s.isPermanent(x.opened) {
		return true
	}
	s.opt.Log.Warn().Str("queue", x.opened).Msgf("qmgrd request left the reply queue %s, because it has an unread message", x.opened)
	return false
}
