package messaging

import (
	"context"
	"encoding/hex"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// formatString is MQFMT_STRING.
const formatString = "MQSTR"

// session is one connection with one open queue, for one request.
type session struct {
	c    *qmgr.Conn
	h    qmgr.Handle
	room membudget.Reservation // for the last message, until it is spooled or put

	queue, target string // as the caller named them; blank for a topic
	opened        string // queue, or the dynamic queue that was created from it
	resolved      string // the queue that those lead to
}

// newSession connects so that gets of large messages wait for the memory budget.
func (s *Service) newSession(r *http.Request, appl string) (x *session, err error) {
	x = &session{}
	x.c, err = exchange.Connect(s.opt.Manager, r, qmgr.ConnectOptions{ApplName: appl, Reserve: func(n int) error {
		return x.room.Reserve(r.Context(), n)
	}})
	return x, err
}

// openQueue connects as the request's user and opens a queue; authority records decide what it may do.
func (s *Service) openQueue(r *http.Request, queue, appl string, options int32) (*session, error) {
	return s.openQueueAt(r, queue, "", appl, options)
}

// openQueueAt is openQueue for a queue of the queue manager target, which is this one if blank.
func (s *Service) openQueueAt(r *http.Request, queue, target, appl string, options int32) (*session, error) {
	x, err := s.newSession(r, appl)
	if err != nil {
		return nil, err
	}
	if err := s.openIn(x, r, queue, target, options); err != nil {
		x.close()
		return nil, err
	}
	return x, nil
}

// openIn opens the queue of a new session.
func (s *Service) openIn(x *session, r *http.Request, queue, target string, options int32) error {
	x.queue, x.target = queue, target
	selector := ""
	if options&mqi.MQOO_BROWSE != 0 {
		selector = correlationSelector(r)
	}
	if options&mqi.MQOO_OUTPUT != 0 && s.opt.Manager.IsModel(queue) {
		// Opening it would make a dynamic queue that ends with this request, and the messages with it.
		return mqi.Wrap("MQOPEN", queue, mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE, exchange.ErrModel)
	}
	return x.open(r.Context(), selector, options)
}

// open makes the session use a new handle of its queue.
func (x *session) open(ctx context.Context, selector string, options int32) (err error) {
	od := mqi.DefaultOD()
	od.Version, od.ObjectName, od.ObjectQMgrName = 3, x.queue, x.target
	if selector != "" {
		od.Version, od.SelectionString = 4, selector
	}
	x.h, err = x.c.Open(ctx, &od, options|mqi.MQOO_FAIL_IF_QUIESCING)
	x.opened, x.resolved = od.ObjectName, od.ResolvedQName
	return err
}

// end ends the connection in order (MQDISC), when everything in its unit of work is committed.
func (x *session) end(ctx context.Context) { _ = x.c.Disconnect(ctx) }

// cause explains err, a failure to read the request's body: a broken connection ends those reads, and has a reason code.
func (x *session) cause(call, object string, err error) error {
	select {
	case <-x.c.Done():
		return mqi.E(call, object, x.c.EndReason())
	default:
		return err
	}
}

// close ends the connection; an open unit of work is backed out. After end it does nothing.
func (x *session) close() {
	x.room.Release()
	x.c.Break()
}

// get gets or browses one message.
func (x *session) get(ctx context.Context, md *mqi.MD, gmo *mqi.GMO) ([]byte, error) {
	x.room.Release()
	body, _, err := x.c.Get(ctx, x.h, md, gmo, maxMessage)
	if getFailed(err) {
		return nil, err
	}
	return body, nil
}

// getFailed includes a message that is too long for the buffer. The MQI only warns, but leaves that message on the queue.
func getFailed(err error) bool {
	return err != nil && (!isWarning(err) || exchange.IsReason(err, mqi.MQRC_TRUNCATED_MSG_FAILED))
}

func isWarning(err error) bool {
	cc, _ := mqi.Reason(err)
	return cc == mqi.CCWarning
}

// parseID reads an identifier of at most 48 hexadecimal digits, with or without "ID:".
func parseID(what, v string) (mqi.ID, error) {
	var id mqi.ID
	b, err := hex.DecodeString(strings.TrimPrefix(v, idPrefix))
	if err != nil || len(b) > len(id) {
		return id, exchange.Refuse("MQWB9104E", "%s=%s: use up to 48 hexadecimal digits, two per byte", what, exchange.Clip(v))
	}
	copy(id[:], b)
	return id, nil
}

// parseReplyTo reads QUEUE or QUEUE@QMGR.
func parseReplyTo(v string) (q, qm string) {
	q, qm, _ = strings.Cut(v, "@")
	return strings.TrimSpace(q), strings.TrimSpace(qm)
}

// isText reports whether a body can be shown as text as it is.
func isText(b []byte) bool { return utf8.Valid(b) }
