package messaging

import (
	"bytes"
	"cmp"
	"net/http"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/store/spool"
)

// replyTail is how much of a message is written after its get is committed. A reader that has the whole reply can thus
// rely on the removal, and one that leaves earlier leaves the message on its queue.
const replyTail = 4 << 10

// textReply is a message that is ready to be sent.
type textReply struct {
	md    mqi.MD
	props []mqi.Property
	front *spool.Spool
	tail  []byte
}

// getText gets or browses a text message.
func (s *Service) getText(r *http.Request, x *session, md mqi.MD, gmo mqi.GMO) (*textReply, error) {
	body, err := x.get(r.Context(), &md, &gmo)
	if err != nil {
		return nil, err
	}
	text, props, err := decodeText(md, body)
	if err != nil {
		return nil, err
	}
	cut := max(len(text)-replyTail, 0)
	reply := &textReply{md: md, props: props, front: s.newSpool(), tail: bytes.Clone(text[cut:])}
	reply.front.Append(text[:cut])
	reply.front.TakeOver(&x.room)
	return reply, nil
}

// sendText writes a message and ends the session. With commit it commits the get.
func (s *Service) sendText(w http.ResponseWriter, r *http.Request, x *session, reply *textReply, commit bool) error {
	defer reply.front.Free()
	long := reply.front.Len() > 0
	err := r.Context().Err()
	if long {
		reply.writeHeader(w, r)
		err = cmp.Or(reply.front.Drain(w), http.NewResponseController(w).Flush(), r.Context().Err())
	}
	x.room.Release()
	if err == nil && commit {
		err = x.c.Commit(r.Context())
	}
	switch {
	case err != nil && long:
		s.opt.Log.Warn().Err(err).Str("queue", r.PathValue("q")).Str("user", exchange.IdentityOf(r).User).
			Msg("a REST reply could not be completed; its get was not committed")
		panic(http.ErrAbortHandler)
	case err != nil:
		return err
	}
	if x.end(r.Context()); !long {
		reply.writeHeader(w, r)
	}
	_, err = w.Write(reply.tail)
	if err = cmp.Or(err, http.NewResponseController(w).Flush()); err != nil && commit {
		lost := qmgr.DiscardOf(discard.ReplyFailed, r.PathValue("q"), &reply.md)
		lost.Detail = err.Error()
		s.opt.Manager.Discarded(lost)
	}
	return nil
}

// noMessage writes 204 for reason 2033, and returns any other error.
func noMessage(w http.ResponseWriter, r *http.Request, x *session, err error) error {
	if !exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return err
	}
	x.end(r.Context())
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (t *textReply) writeHeader(w http.ResponseWriter, r *http.Request) {
	md, props := &t.md, t.props
	h := w.Header()
	if isV3(r) {
		h[hdrProperties] = formatProperties(props)
	}
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h[hdrMsgID] = []string{formatID(r, md.MsgID)}
	if !md.CorrelID.IsZero() {
		h[hdrCorrelID] = []string{formatCorrelationID(r, md, props)}
	}
	h[hdrExpiry] = []string{"unlimited"}
	if md.Expiry >= 0 {
		h[hdrExpiry] = []string{strconv.FormatInt(int64(md.Expiry)*100, 10)}
	}
	h[hdrPersistence] = []string{"nonPersistent"}
	if md.Persistence == mqi.MQPER_PERSISTENT {
		h[hdrPersistence] = []string{"persistent"}
	}
	h[hdrPriority] = []string{strconv.Itoa(int(md.Priority))}
	if md.ReplyToQ != "" {
		to := md.ReplyToQ
		if md.ReplyToQMgr != "" {
			to += "@" + md.ReplyToQMgr
		}
		h[hdrReplyTo] = []string{to}
	}
	h.Set("Content-Length", strconv.Itoa(t.front.Len()+len(t.tail)))
	w.WriteHeader(http.StatusOK)
}
