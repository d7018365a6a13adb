package messaging

import (
	"bytes"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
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

// postUndeliverable puts the message in the body on the dead-letter queue: reason, queue and format say what MQDLH says.
func (s *Service) postUndeliverable(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	reason, err := exchange.ParseInt("reason", q.Get("reason"), 1, 999999999)
	if err != nil {
		return err
	}
	body, err := s.readMessageBody(r, nil, nil)
	if err != nil {
		return err
	}
	c, err := s.opt.Manager.Connect(r.Context(), exchange.IdentityOf(r),
		qmgr.ConnectOptions{ApplName: applName(q), Caller: qmgr.CallerRequest})
	if err != nil {
		return err
	}
	defer exchange.Leave(r, c)
	md := mqi.DefaultMD()
	md.Format, md.Priority, md.Persistence = q.Get("format"), 0, mqi.MQPER_NOT_PERSISTENT
	for _, v := range []struct {
		key string
		to  *int32
	}{{"encoding", &md.Encoding}, {"ccsid", &md.CodedCharSetID}} {
		if text := q.Get(v.key); text != "" {
			n, err := exchange.ParseInt(v.key, text, 0, 1<<31-1)
			if err != nil {
				return err
			}
			*v.to = int32(n)
		}
	}
	if err := c.Undeliverable(r.Context(), &md, body, q.Get("queue"), "", mqi.RC(reason), false); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
