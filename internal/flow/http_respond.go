package flow

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// What the end of a leg's call leaves on queues.

// writesOfCall returns the response to a request, and before it the request's dead letter if the service has failed and no aggregation
// owns the request. A retry would book for an aggregation that has ended. sent reports whether a try may have been sent.
func writesOfCall(request *getRequest, record *httpcall.Record, result httpcall.Result, sent bool, domain string) []write {
	md := &request.MD
	respond := func(unit *session) error { return unit.respond(md, record.Key(), result.Reply(), domain) }
	if !result.Failed() || record.Deadline != 0 || md.Persistence != mqi.MQPER_PERSISTENT {
		return []write{respond}
	}
	return []write{func(unit *session) error { return unit.deadLetterRequest(&request.Message, sent) }, respond}
}

// deadLetterRequest gives a request to the operator. It leaves the reserved share of the last resort alone, because an outage can fail
// many requests. After an error nothing has been put.
func (s *session) deadLetterRequest(request *mover.Message, sent bool) error {
	md, reason := request.MD, either[mqi.RC](sent, mqi.MQRC_OUTCOME_PENDING, mqi.MQRC_HOST_NOT_AVAILABLE)
	md.Feedback = int32(reason) // a retry removes the dead-letter header, and its sender needs the reason
	placed, err := s.conn.DeadLetterHTTPRequest(mover.Undelivered{MD: md, Data: request.Data,
		To: mover.Destination{Queue: objdef.HTTPRequestQueue}, Reason: reason, Stake: mover.CannotWait})
	if err = cmp.Or(err, placed.Dropped); err != nil {
		return fmt.Errorf("its failed request cannot be dead-lettered: %w", err)
	}
	return nil
}

// respond puts a response on the reply queue of its request. One that is too long for that queue becomes a 502, and one that the queue
// will never take is dead-lettered. After an error nothing has been put.
func (s *session) respond(request *mqi.MD, key string, response *httpcall.Response, domain string) error {
	defer s.causedBy(request.MsgID).End()
	m, err := response.Message(request, key, domain)
	if err != nil {
		return err
	}
	put := func() error {
		return s.put(request.ReplyToQ, "", &m.MD, mqi.MQPMO_SYNCPOINT|mqi.MQPMO_NEW_MSG_ID, m.Data)
	}
	err = put()
	switch reason := mover.Reason(err); reason {
	case mqi.MQRC_MSG_TOO_BIG_FOR_Q, mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR, mqi.MQRC_PROPERTIES_TOO_BIG:
		tooLong := fmt.Errorf("the response with status %d has %d bytes, too many for queue %s (reason %d)",
			response.Status, len(m.Data), request.ReplyToQ, reason)
		m, err = httpcall.Unanswered(tooLong).Message(request, key, domain)
		if err != nil {
			return err
		}
		err = put()
	}
	if err == nil || mover.ClassOf(err) != mover.Refused {
		return err
	}
	placed, deadErr := mover.DeadLetter(s.conn, mover.Undelivered{MD: m.MD, Data: m.Data,
		To: mover.Destination{Queue: request.ReplyToQ}, Reason: mover.Reason(err), Policy: orLastResort})
	if deadErr = cmp.Or(deadErr, placed.Dropped); deadErr != nil {
		return errors.Join(err, deadErr)
	}
	return nil
}
