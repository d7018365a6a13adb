package spans

import (
	"cmp"
	"time"

	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Wants implements trace.Follower.
func (x *Exporter) Wants(setting string) bool {
	manager := x.manager.QmgrDef().Get("OTELTRAC")
	if setting == "" || setting == "QMGR" || manager == "NONE" {
		setting = manager
	}
	return setting == "ON"
}

// Record implements trace.Follower. An operation under syncpoint gets its span when the unit of work ends.
func (x *Exporter) Record(now time.Time, e trace.Event) {
	op := e.Op
	if op == trace.Commit || op == trace.Backout {
		op = trace.Op(e.Of)
	} else if e.Unit != 0 {
		return
	}
	held := e.Op == trace.Backout && op == trace.Get && e.Queue == qmgr.PublicationQueue // a publication waits in this way
	if held || !x.Wants(e.Sampled.Setting) {
		return
	}
	if s := spanOf(op, &e, now); s != nil {
		x.submit(s)
	}
}

// spanOf returns nil for an operation that has no span.
func spanOf(op trace.Op, e *trace.Event, now time.Time) *span {
	s := &span{context: e.Sampled.Context, start: e.Sampled.Began, end: now}
	switch op {
	case trace.Put, trace.Publish:
		s.sends()
		if e.Topic == "" && s.start.Sub(e.Sampled.Arrived) < time.Second { // an older put time is that of a message that is moved
			s.start = e.Sampled.Arrived
		}
	case trace.DeadLetter, trace.Refuse:
		s.sends()
		s.failure = e.Reason
	case trace.Get:
		s.kind = oteltrace.SpanKindConsumer // not CLIENT, as the conventions have it: see docs/tracing.md
		s.add(semconv.MessagingOperationTypeReceive)
		s.includeWait(e.Sampled)
	case trace.Expire:
		s.failure = "expired"
		s.includeWait(e.Sampled)
	default:
		return nil
	}
	if e.Op == trace.Backout {
		s.failure = "backout"
	}
	s.setName(op, e)
	s.describe(e)
	return s
}

func (s *span) sends() {
	s.kind = oteltrace.SpanKindProducer
	s.add(semconv.MessagingOperationTypeSend)
}

// includeWait makes the span begin when the message was put.
func (s *span) includeWait(m *trace.Sampled) {
	s.start = m.Arrived.Add(time.Microsecond) // viewers sort by the start, and should show the put first
	s.add(attribute.Float64("qmgrd.wait_ms", float64(max(0, m.Began.Sub(m.Arrived)).Microseconds())/1000),
		attribute.Int("qmgrd.backout_count", m.Backouts))
}

// setName leaves topic strings and dynamic queues out of the name, because collectors index names.
func (s *span) setName(op trace.Op, e *trace.Event) {
	operation, object := string(op), cmp.Or(e.Queue, e.Opened)
	switch {
	case op == trace.Get && e.Sampled.Partner != "":
		operation, object = "hop", e.Channel
	case e.Queue == "" && e.Topic != "" && e.Subscription == "":
		operation, object = "publish", ""
	case op == trace.Refuse:
		operation = "put"
	}
	s.name = operation
	if e.Sampled.Dynamic {
		s.add(semconv.MessagingDestinationAnonymous(true))
	} else if object != "" {
		s.name += " " + object
	}
	s.add(semconv.MessagingOperationName(operation))
}

func (s *span) describe(e *trace.Event) {
	s.add(semconv.MessagingSystemKey.String("ibmmq"), semconv.MessagingMessageEnvelopeSize(e.Bytes))
	s.addText(semconv.MessagingDestinationNameKey, cmp.Or(e.Queue, e.Topic, e.Opened))
	s.addText(semconv.MessagingDestinationSubscriptionNameKey, e.Subscription)
	s.addText(semconv.MessagingMessageIDKey, e.MsgID)
	s.addText(semconv.MessagingMessageConversationIDKey, e.CorrelID)
	s.addText(semconv.MessagingClientIDKey, e.Connection)
	s.addText("qmgrd.application", e.Application)
	s.addText("qmgrd.channel", e.Channel)
	s.addText("qmgrd.partner", e.Sampled.Partner)
	s.addText("qmgrd.opened", e.Opened)
	s.addText("qmgrd.topic", e.Topic)
	s.addText("qmgrd.target.queue", e.Destination)
	s.addText("qmgrd.target.qmgr", e.DestinationQMgr)
	if e.Matched != nil {
		s.add(attribute.Int("qmgrd.matched", *e.Matched))
	}
}
