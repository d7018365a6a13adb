package messaging

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// maxRuleTable bounds the rule table of the dead-letter handler.
const maxRuleTable = 1 << 20

// postDeadLetters runs the dead-letter handler with the rule table in the body. Each line of the reply says what was done
// with a message; the reply ends with the handler, or the handler with its reader.
func (s *Service) postDeadLetters(w http.ResponseWriter, r *http.Request) error {
	rules, err := exchange.ReadBody(r, maxRuleTable)
	if err != nil {
		return err
	}
	table, err := dlq.ParseTable(bytes.NewReader(rules))
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	out, err := exchange.NewLines(w)
	if err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return nil // nobody reads
	}
	n := 0
	err = dlq.Run(r.Context(), s.opt.Manager, exchange.IdentityOf(r), r.URL.Query().Get("queue"), table,
		dlq.Reporter{
			Line: func(outcome dlq.Outcome, text string) {
				n++
				_ = out.Encode(api.DeadLetterAction{Text: text, Outcome: string(outcome)}) // a lost reader ends the context
			},
			Flush: func() { _ = out.Flush() },
		})
	return out.End(n, err)
}

// postUndeliverable puts the message in the body on the dead-letter queue, with an MQDLH that the query describes.
// It is an ordinary MQPUT by the caller, so the caller's authority and limits apply.
func (s *Service) postUndeliverable(w http.ResponseWriter, r *http.Request) error {
	x, err := s.newSession(r, applName(r.URL.Query()))
	if err != nil {
		return err
	}
	defer x.close()
	deadQ, err := s.opt.Manager.DeadLetterQueue()
	if err != nil {
		return err
	}
	if err := s.openIn(x, r, deadQ, "", mqi.MQOO_OUTPUT); err != nil {
		return err
	}
	md, header, err := s.deadLetterHeader(r.URL.Query())
	if err != nil {
		return err
	}
	body, err := s.readMessageBody(r, header, nil)
	if err != nil {
		return err
	}
	pmo := mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_NO_SYNCPOINT | mqi.MQPMO_SYNC_RESPONSE
	if err := x.c.Put(r.Context(), x.h, &md, &pmo, body); err != nil && !isWarning(err) {
		return err
	}
	x.end(r.Context())
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// deadLetterHeader returns the descriptor and the MQDLH of a dead letter, from the query of postUndeliverable.
func (s *Service) deadLetterHeader(q url.Values) (mqi.MD, []byte, error) {
	md := mqi.DefaultMD()
	reason, err := exchange.ParseInt("reason", cmp.Or(q.Get("reason"), q.Get("persistentReason")), 1, 999999999)
	if err != nil {
		return md, nil, err
	}
	m := s.opt.Manager
	md.Format, md.Priority, md.Persistence, md.CodedCharSetID = q.Get("format"), 0, mqi.MQPER_NOT_PERSISTENT, m.CCSID()
	if descriptor := q.Get("descriptor"); descriptor != "" {
		if err := copyDescriptor(&md, descriptor); err != nil {
			return md, nil, err
		}
	}
	for _, v := range []struct {
		key string
		to  *int32
	}{{"encoding", &md.Encoding}, {"ccsid", &md.CodedCharSetID}} {
		if text := q.Get(v.key); text != "" {
			n, err := exchange.ParseInt(v.key, text, 0, 1<<31-1)
			if err != nil {
				return md, nil, err
			}
			*v.to = int32(n)
		}
	}
	letter := xmitq.DeadLetter{Reason: int32(reason), DestQName: q.Get("queue"), DestQMgrName: m.Name(), PutApplType: mqi.MQAT_UNIX,
		PutApplName: mqi.Cut(applName(q), mqi.MQ_PUT_APPL_NAME_LENGTH)}
	letter.PutDate, letter.PutTime = msghead.PutDateTime(m.Clock().Now())
	md, header := xmitq.Bury(&md, letter, m.CCSID())
	return md, header, nil
}

// copyDescriptor sets the fields of md that describe neither the data nor the context, from an api.Message in JSON. MQPUT checks them.
func copyDescriptor(md *mqi.MD, descriptor string) error {
	var m api.Message
	if err := json.Unmarshal([]byte(descriptor), &m); err != nil {
		return exchange.Refuse("MQWB9104E", "descriptor cannot be read: %v", err)
	}
	md.Version, md.Persistence, md.Priority, md.Expiry = 2, m.Persistence, m.Priority, m.Expiry
	md.MsgType, md.Report, md.Feedback, md.ReplyToQ, md.ReplyToQMgr = m.MessageType, m.Report, m.Feedback, m.ReplyToQueue, m.ReplyToQmgr
	md.MsgSeqNumber, md.Offset, md.MsgFlags, md.OriginalLength = m.MsgSeqNumber, m.Offset, m.MsgFlags, m.OriginalLength
	var errs [3]error
	md.MsgID, errs[0] = parseID("messageId", m.MessageID)
	md.CorrelID, errs[1] = parseID("correlationId", m.CorrelationID)
	md.GroupID, errs[2] = parseID("groupId", m.GroupID)
	return cmp.Or(errs[:]...)
}
