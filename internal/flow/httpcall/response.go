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

// causeHeader says why there was no answer, or why its body may be unreadable. A server cannot set it.
const causeHeader = "X-Qmgrd-Error"

// keyField has the Idempotency-Key of the request to which the response of a leg belongs.
const keyField = "X-Original-HTTP-Request-Key"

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
	if errors.Is(cause, ErrTimeout) || errors.Is(cause, ErrOverdue) {
		status = http.StatusGatewayTimeout
	}
	return &Response{Status: status, Line: fmt.Sprintf("HTTP/1.1 %d %s", status, http.StatusText(status)),
		Header: http.Header{causeHeader: {cause.Error()}}}
}

// Succeeded reports whether the status is 2xx.
func (r *Response) Succeeded() bool { return r.Status/100 == 2 }

// IsFailure reports whether the status points to a fault of the server, the network or the definition, and not of one request.
func (r *Response) IsFailure() bool {
	return r.Status >= 500 || r.Status/100 == 3 || r.Status == http.StatusTooManyRequests || r.Status == http.StatusRequestTimeout ||
		r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden
}

// maxRetryAfter limits the pause that a server can ask for.
const maxRetryAfter = time.Minute

// RetryAfter returns the pause that a 429 or 503 asks for. given is false if the response has no valid Retry-After.
func (r *Response) RetryAfter(now time.Time) (pause time.Duration, given bool) {
	if r.Status != http.StatusTooManyRequests && r.Status != http.StatusServiceUnavailable {
		return 0, false
	}
	text := r.Header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 {
		return time.Duration(min(seconds, maxRetryAfter.Seconds()) * float64(time.Second)), true
	}
	if serverNow, err := http.ParseTime(r.Header.Get("Date")); err == nil { // the server's clock may differ
		now = serverNow
	}
	if at, err := http.ParseTime(text); err == nil {
		return min(max(0, at.Sub(now)), maxRetryAfter), true
	}
	return 0, false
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

// Message builds the reply of a leg to the request with a descriptor and an Idempotency-Key.
func (r *Response) Message(request *mqi.MD, key, domain string) (message.Message, error) {
	domain, o := r.content(domain)
	m, err := message.NewResponse(append(r.fields(), message.HTTPField{Name: keyField, Value: printable(key)}), domain, r.Body, o)
	m.MD.MsgType, m.MD.CorrelID = mqi.MQMT_REPLY, request.MsgID
	m.MD.Persistence, m.MD.Priority = request.Persistence, request.Priority
	return m, err
}
