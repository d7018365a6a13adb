// Package httpcall makes the calls of HTTPREQ nodes: it builds a request from a message, stores it as a record, sends it, and turns the
// response into a message. It knows nothing of threads, queues or units of work. Package place decides where a request may go.
//
// No error of this package has a query, a header's value or a part of a body, so all may be logged.
package httpcall

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/net/http/httpguts"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// maxHeaderBytes limits the headers of a request, and those of a response.
const maxHeaderBytes = 64 << 10

// KeyHeader lets a back end recognize a request that it has seen before.
const KeyHeader = "Idempotency-Key"

var (
	methods = strings.Fields("POST GET PUT PATCH DELETE HEAD")
	// ofConnection are the headers that only the client and the server set.
	ofConnection = strings.Fields(`Host Content-Length Connection Keep-Alive Proxy-Connection Proxy-Authenticate Proxy-Authorization
		Te Trailer Transfer-Encoding Upgrade Expect Accept-Encoding`)
	traceParent = lazy.Regexp(`^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$`)
	// invalidTraceParent matches the version and the identifiers that W3C Trace Context forbids.
	invalidTraceParent = lazy.Regexp(`^ff|-0{32}-|-0{16}-`)
)

// Request is a call that is ready to be sent. It never has credentials.
type Request struct {
	Method, URL string
	Header      http.Header
	Body        []byte
	Timeout     time.Duration // if it is not 0, it shortens the node's TIMEOUT
}

// NewRequest builds the request that a message and its LocalEnvironment describe.
func (c *Client) NewRequest(root, local *esql.Node, o esql.ParseOptions) (*Request, error) {
	header := cmp.Or(root.Child("HTTPRequestHeader"), esql.NewRoot())
	overrides := message.Find(local, "Destination", "HTTP")
	u, err := c.chooseURL(header, overrides)
	if err != nil {
		return nil, err
	}
	r := &Request{URL: u.String(), Header: http.Header{}}
	r.Method = cmp.Or(strings.ToUpper(message.Text(overrides, "RequestLine", "Method")), c.node.Method)
	if !slices.Contains(methods, r.Method) {
		return nil, fmt.Errorf("RequestLine.Method must be one of %s", strings.Join(methods, ", "))
	}
	if text := message.Text(overrides, "Timeout"); text != "" {
		seconds, err := strconv.ParseInt(text, 10, 32)
		if err != nil || seconds < 1 {
			return nil, errors.New("LocalEnvironment.Destination.HTTP.Timeout must be a positive number of seconds")
		}
		r.Timeout = time.Duration(seconds) * time.Second
	}
	for n := header.First(); n != nil; n = n.Next() {
		values, err := valuesOf(n, "HTTPRequestHeader")
		if err != nil {
			return nil, err
		}
		for _, v := range values {
			if v.IsNull() {
				continue
			}
			if err := addHeader(r.Header, n.Name, textOf(v)); err != nil {
				return nil, err
			}
		}
	}
	if !r.OnlyReads() {
		r.Body, err = httpmsg.WriteContent(root, r.Header, o)
		if err != nil {
			return nil, err
		}
	}
	if len(r.Body) > c.node.MaxLength {
		return nil, fmt.Errorf("the request's body has %d bytes, and the limit is %d; see MAXMSGL", len(r.Body), c.node.MaxLength)
	}
	return r, checkHeaderSize(r.Header)
}

// OnlyReads reports whether the method has neither a body nor an effect.
func (r *Request) OnlyReads() bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// chooseURL applies a message's overrides to the node's URL, and checks the result.
func (c *Client) chooseURL(header, overrides *esql.Node) (u *url.URL, err error) {
	chosen := cmp.Or(message.Text(httpmsg.Field(header, "X-Original-HTTP-URL")), message.Text(overrides, "RequestURL"))
	target := message.Text(overrides, "RequestLine", "RequestURI")
	switch {
	case target != "" && !strings.HasPrefix(target, "/"):
		u, err = place.Parse(target)
	case chosen != "":
		u, err = place.Parse(chosen)
	case target != "":
		u = c.node.Places.Home()
	default:
		u, err = c.node.Places.Expand(func(name string) string {
			if v := message.Value(overrides, "Parameters", name); v.Kind() == esql.Float {
				return textOf(v)
			}
			return message.Text(overrides, "Parameters", name)
		})
	}
	if err != nil {
		return nil, err
	}
	text := u.String()
	if strings.HasPrefix(target, "/") {
		text = u.Scheme + "://" + u.Host + target
	}
	text, err = withQuery(text, message.Find(overrides, "QueryString"))
	if err != nil {
		return nil, err
	}
	return c.node.Places.Check(text)
}

// withQuery appends the fields of QueryString, which may be nil, in their order.
func withQuery(address string, fields *esql.Node) (string, error) {
	if fields == nil {
		return address, nil
	}
	text, separator := []byte(address), "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	for n := fields.First(); n != nil; n = n.Next() {
		values, err := valuesOf(n, "QueryString")
		if err != nil {
			return "", err
		}
		for _, v := range values {
			if len(text) > place.MaxURL { // Check refuses it
				return string(text), nil
			}
			text, separator = append(text, separator+place.Escape(n.Name)...), "&"
			if !v.IsNull() {
				text = append(text, "="+place.Escape(textOf(v))...)
			}
		}
	}
	return string(text), nil
}

// valuesOf returns the value of a field of a query or a header, or the items if it is an array. folder names its parent in an error.
func valuesOf(field *esql.Node, folder string) (values []esql.Value, err error) {
	if field.First() == nil || !field.Value().IsNull() {
		return []esql.Value{field.Value()}, nil
	}
	for item := field.First(); item != nil; item = item.Next() {
		isItem := field.Type == esql.JSONArray || item.Name == "Item" // a copy from a JSON body keeps only the names of its items
		if !isItem || item.First() != nil {
			return nil, fmt.Errorf("the field %.60q of %s must be a value, or an array of values", field.Name, folder)
		}
		values = append(values, item.Value())
	}
	return values, nil
}

// textOf returns a value as web services expect it, which for a FLOAT is without an exponent.
func textOf(v esql.Value) string {
	if v.Kind() == esql.Float {
		if number, err := strconv.ParseFloat(v.Plain(), 64); err == nil {
			return strconv.FormatFloat(number, 'f', -1, 64)
		}
	}
	return v.Plain()
}

// addHeader adds a field with its spelling, unless it belongs to the connection or only describes a message tree.
func addHeader(h http.Header, name, value string) error {
	if !httpguts.ValidHeaderFieldName(name) {
		return fmt.Errorf("%.60q is not the name of an HTTP header", name)
	}
	if strings.ContainsFunc(value, isControl) {
		return fmt.Errorf("the value of the HTTP header %.60s has a control character", name)
	}
	if !isReserved(name) {
		h[name] = append(h[name], value)
	}
	return nil
}

func isControl(r rune) bool { return r != '\t' && unicode.IsControl(r) }

func isReserved(name string) bool {
	name = http.CanonicalHeaderKey(name)
	return slices.Contains(ofConnection, name) || strings.HasPrefix(name, "X-Original-Http-") || name == causeHeader
}

func checkHeaderSize(h http.Header) error {
	size := 0
	for name, values := range h {
		for _, value := range values {
			size += len(name) + len(": \r\n") + len(value)
		}
	}
	if size > maxHeaderBytes {
		return fmt.Errorf("the HTTP headers exceed the limit of %d bytes", maxHeaderBytes)
	}
	return nil
}

// Key returns the request's Idempotency-Key, or "".
func (r *Request) Key() string { return httpmsg.Get(r.Header, KeyHeader) }

// SetKey gives the request an Idempotency-Key, unless the flow has set one.
func (r *Request) SetKey(key []byte) {
	if r.Key() == "" {
		httpmsg.Set(r.Header, KeyHeader, hex.EncodeToString(key))
	}
}

// Path returns the path of the request's URL, as it is sent.
func (r *Request) Path() string {
	_, rest, _ := strings.Cut(r.URL, "://")
	rest, _, _ = strings.Cut(rest, "?")
	_, path, _ := strings.Cut(rest, "/")
	return "/" + path
}

// maxTraceState is the longest tracestate that is passed on.
const maxTraceState = 512

// SetTraceContext passes on a context if it is valid, and the flow has set none.
func (r *Request) SetTraceContext(c trace.Context) {
	if c.Parent == "" || httpmsg.Get(r.Header, "Traceparent") != "" || !traceParent().MatchString(c.Parent) ||
		invalidTraceParent().MatchString(c.Parent) {
		return
	}
	httpmsg.Set(r.Header, "Traceparent", c.Parent)
	if c.State != "" && len(c.State) <= maxTraceState && !strings.ContainsFunc(c.State, isControl) {
		httpmsg.Set(r.Header, "Tracestate", c.State)
	}
}
