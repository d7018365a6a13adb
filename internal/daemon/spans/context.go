package spans

import (
	"bytes"
	"context"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/propagation"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const (
	maxContext  = 512 // bytes of traceparent, and of tracestate
	maxWrappers = 4   // headers around a forwarded publication or a delayed message
	flagsAt     = 53  // the position of two hexadecimal digits in traceparent
)

// ContextOf implements trace.Follower.
func (x *Exporter) ContextOf(queue string, md mqi.MD, props, body []byte) (trace.Context, bool) {
	if !x.Wants("ON") { // the queue manager has OTELTRAC(NONE)
		return trace.Context{}, false
	}
	return contextOf(queue, md, props, body)
}

func contextOf(queue string, md mqi.MD, props, body []byte) (trace.Context, bool) {
	props, body = unwrap(queue, &md, props, body)
	var list []mqi.Property
	if bytes.Contains(props, []byte("trace")) {
		list, _ = mqi.DecodeProps(props) // unreadable properties have no context
	}
	md.CodedCharSetID = mqi.OrDefaultCCSID(md.CodedCharSetID)
	list = mqi.AppendProps(list, &md, body, func(folder string) bool { return folder == "usr" })
	return sampled(trace.Context{Parent: property(list, "traceparent"), State: property(list, "tracestate")})
}

// unwrap finds the application's message inside the queue manager's headers, and changes md to describe it.
func unwrap(queue string, md *mqi.MD, props, body []byte) (innerProps, data []byte) {
	for range maxWrappers {
		coding := mqi.Coding{Encoding: md.Encoding, CCSID: mqi.OrDefaultCCSID(md.CodedCharSetID)}
		switch {
		case md.Format == mqi.MQFMT_XMIT_Q_HEADER:
			h, rest, err := mqi.ParseXQH(body, coding)
			if err != nil {
				return props, nil
			}
			queue, *md, body = h.RemoteQName, h.MD, rest
		case md.Format == mqi.MQFMT_DEAD_LETTER_HEADER:
			h, rest, err := mqi.ParseDLH(body, coding)
			if err != nil || mqi.MayHoldProps(h.Format) { // AppendProps follows these
				return props, body
			}
			queue, md.Format, body = h.DestQName, h.Format, rest
		case md.Format == delaymsg.Format:
			h, rest, _ := delaymsg.Parse(body) // rest is nil after an error
			md.Format, body = h.Format, rest
		case queue == qmgr.PublicationQueue:
			_, encoded, _ := bytes.Cut(body, []byte("\n")) // docs/format/distributed-pubsub.md
			publication, err := qmgr.DecodePublication(encoded)
			if err != nil {
				return props, body
			}
			head, rest := publication.Message()
			*md = head.MD
			return head.Props, rest
		default:
			return props, body
		}
	}
	return props, body
}

func property(list []mqi.Property, name string) string {
	for i := range list {
		if strings.TrimPrefix(list[i].Name, "usr.") == name {
			return list[i].Value.Text
		}
	}
	return ""
}

// sampled reports whether c is valid and sampled. The result shares no memory with the message.
func sampled(c trace.Context) (trace.Context, bool) {
	if len(c.State) > maxContext {
		c.State = ""
	}
	if len(c.Parent) < flagsAt+2 || len(c.Parent) > maxContext {
		return trace.Context{}, false
	}
	flags, err := strconv.ParseUint(c.Parent[flagsAt:flagsAt+2], 16, 8)
	if err != nil || !oteltrace.TraceFlags(flags).IsSampled() {
		return trace.Context{}, false
	}
	known := oteltrace.TraceFlags(flags) & (oteltrace.FlagsSampled | oteltrace.FlagsRandom) // the SDK refuses a context with others
	c = trace.Context{Parent: c.Parent[:flagsAt] + known.String() + c.Parent[flagsAt+2:], State: strings.Clone(c.State)}
	return c, oteltrace.SpanContextFromContext(parentOf(c)).IsValid()
}

func parentOf(c trace.Context) context.Context {
	return propagation.TraceContext{}.Extract(context.Background(), propagation.MapCarrier{"traceparent": c.Parent, "tracestate": c.State})
}
