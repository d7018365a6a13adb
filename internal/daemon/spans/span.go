package spans

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// maxText limits names and attributes, in bytes.
const maxText = 1024

// span is a finished span that waits for the SDK.
type span struct {
	context    trace.Context
	name       string
	kind       oteltrace.SpanKind
	start, end time.Time
	attributes []attribute.KeyValue
	failure    string // error.type
	children   []*span
}

func (s *span) add(attributes ...attribute.KeyValue) {
	s.attributes = append(s.attributes, attributes...)
}

// addText leaves out an empty value.
func (s *span) addText(key attribute.Key, value string) {
	if value != "" {
		s.add(key.String(clean(value)))
	}
}

// clean makes text fit for protobuf, which refuses a whole batch for one invalid byte.
func clean(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxText)], "?") }

func (s *span) writeTo(parent context.Context, tracer oteltrace.Tracer) {
	if s.end.Before(s.start) { // the clock was set back, or another member of the group put the message
		s.start = s.end
	}
	s.addText(semconv.ErrorTypeKey, s.failure)
	ctx, written := tracer.Start(parent, clean(s.name), oteltrace.WithSpanKind(s.kind), oteltrace.WithTimestamp(s.start),
		oteltrace.WithAttributes(s.attributes...))
	if s.failure != "" {
		written.SetStatus(codes.Error, s.failure)
	}
	written.End(oteltrace.WithTimestamp(s.end))
	for _, child := range s.children {
		child.writeTo(ctx, tracer)
	}
}
