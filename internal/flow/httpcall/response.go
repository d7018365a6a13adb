package httpcall

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// causeHeader says why there was no answer. A server cannot set it.
const causeHeader = "X-Qmgrd-Error"

// Response is what a server has answered.
type Response struct {
	Status int
	Line   string // such as "HTTP/1.1 200 OK"
	Header http.Header
	Body   []byte
}

// Unanswered returns the response that stands for a call without an answer.
func Unanswered(cause error) *Response {
	status := http.StatusBadGateway
	if errors.Is(cause, ErrTimeout) {
		status = http.StatusGatewayTimeout
	}
	return &Response{Status: status, Line: fmt.Sprintf("HTTP/1.1 %d %s", status, http.StatusText(status)),
		Header: http.Header{causeHeader: {cause.Error()}}}
}

// Succeeded reports whether the status is 2xx.
func (r *Response) Succeeded() bool { return r.Status/100 == 2 }

// AsksForRetry reports whether the server has said that it did not process the request, and may do so later.
func (r *Response) AsksForRetry() bool {
	return r.Status == http.StatusTooManyRequests || r.Status == http.StatusServiceUnavailable
}

// NeedsAttention reports whether the status points to a fault of the server or the definition, and not of one request.
func (r *Response) NeedsAttention() bool {
	return r.Status >= 500 || r.Status/100 == 3 || r.AsksForRetry() ||
		r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden
}

// RetryAfter is the pause that the server asks for, or 0.
func (r *Response) RetryAfter(now time.Time) time.Duration {
	text := r.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}

// fields returns the content of HTTPResponseHeader.
func (r *Response) fields() []message.HTTPField {
	list := []message.HTTPField{{Name: "X-Original-HTTP-Status-Line", Value: printable(r.Line)},
		{Name: message.StatusCodeField, Value: strconv.Itoa(r.Status)}}
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			list = append(list, message.HTTPField{Name: name, Value: printable(value)})
		}
	}
	return list
}

func printable(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "\uFFFD"), isControl), " ")
}

// content returns the domain and the coding of the body. Only a successful response with a body has the node's domain.
func (r *Response) content(domain string) (string, esql.ParseOptions) {
	if !r.Succeeded() || len(r.Body) == 0 {
		domain = "BLOB"
	}
	return domain, httpmsg.CodingOf(r.Header.Get("Content-Type"), r.Body)
}

// Tree builds the message of a step: the input's Properties, HTTPResponseHeader and the body.
func (r *Response) Tree(input *esql.Node, domain string) (*esql.Node, error) {
	domain, o := r.content(domain)
	root := esql.NewRoot()
	properties := root.Append(cmp.Or(input.Child("Properties"), esql.NewPart("Properties")).Clone())
	message.Set(properties, "Encoding", esql.Int(o.Encoding))
	message.Set(properties, "CodedCharSetId", esql.Int(o.CCSID))
	message.Set(properties, "ContentType", esql.Char(printable(r.Header.Get("Content-Type"))))
	message.AddResponseHeader(root, r.fields())
	return root, message.AddBody(root, domain, r.Body, o)
}

// Message builds the reply of a leg to the request with a descriptor.
func (r *Response) Message(request *mqi.MD, domain string) (message.Message, error) {
	domain, o := r.content(domain)
	m, err := message.NewResponse(r.fields(), domain, r.Body, o)
	m.MD.MsgType, m.MD.CorrelID = mqi.MQMT_REPLY, request.MsgID
	m.MD.Persistence, m.MD.Priority = request.Persistence, request.Priority
	return m, err
}
