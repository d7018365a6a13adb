// Package httpmsg converts between HTTP messages and message trees. Flows share their port with the web console, so a
// flow sees no credentials, and its reply cannot act on the console's origin.
package httpmsg

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql/domain"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

const bigEndian = 273 // as an Encoding

// Request is a request that has been read.
type Request struct {
	ID     mqi.ID
	Body   []byte
	header http.Header
	query  url.Values
	line   [3]string // method, path and protocol
}

// TraceContext returns the W3C headers, unchecked.
func (r *Request) TraceContext() trace.Context {
	return trace.Context{Parent: r.header.Get("Traceparent"), State: r.header.Get("Tracestate")}
}

// Key returns the caller's Idempotency-Key, or "", and the user who has sent it.
func (r *Request) Key() (key, user string) {
	return r.header.Get("Idempotency-Key"), r.header.Get("X-Remote-User")
}

// NewRequest copies what a flow may see of r. path is the part after /flows.
func NewRequest(r *http.Request, path, user string) (*Request, error) {
	h := r.Header.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return hasAnyPrefix(name, "authorization", "proxy-authorization", "cookie", "ibm-mq-", "x-remote-", "x-original-http-")
	})
	h.Set("Host", r.Host)
	h.Set("X-Remote-User", user)
	h.Set("X-Query-String", r.URL.RawQuery)
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		h.Set("X-Remote-Addr", host)
	}
	h["X-Original-HTTP-Command"] = []string{r.Method + " " + (&url.URL{Path: path, RawQuery: r.URL.RawQuery}).RequestURI() + " " + r.Proto}
	if encoding := h.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return nil, fmt.Errorf("the Content-Encoding %.40q is not supported", encoding)
	}
	_, err := charsetOf(h.Get("Content-Type"))
	query, queryErr := url.ParseQuery(r.URL.RawQuery)
	return &Request{header: h, query: query, line: [3]string{r.Method, path, r.Proto}}, cmp.Or(err, queryErr)
}

func hasAnyPrefix(name string, prefixes ...string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// charsetParameter finds the charset even among parameters that are not well formed, such as the unquoted action of SOAP 1.2.
var charsetParameter = lazy.Regexp(`(?i);\s*charset\s*=\s*["']?([^"';\s]+)`)

// charsetOf returns the CCSID of a content type, or 0 if it names none.
func charsetOf(contentType string) (int64, error) {
	match := charsetParameter().FindStringSubmatch(contentType)
	if match == nil {
		return 0, nil
	}
	ccsid := domain.CodePageOf(match[1])
	if ccsid == 0 {
		return 0, fmt.Errorf("the charset %.40q is not supported", match[1])
	}
	return ccsid, nil
}

// CheckCharset returns an error if a content type names a charset that is not supported.
func CheckCharset(contentType string) error {
	_, err := charsetOf(contentType)
	return err
}

// CodingOf returns the coding of a body: UTF-16 if it has that byte-order mark, else the charset of its content type if that is known,
// else the one that it declares, else UTF-8.
func CodingOf(contentType string, body []byte) esql.ParseOptions {
	ccsid, _ := charsetOf(contentType)
	if ccsid != 1202 && domain.MarkedCodePage(body) != 0 {
		ccsid = 1200 // the parsers take the byte order from the mark
	}
	o := esql.ParseOptions{CCSID: cmp.Or(ccsid, domain.DeclaredCodePage(body), 1208), Encoding: mqi.MQENC_NATIVE}
	if o.CCSID == 1200 {
		o.Encoding = bigEndian
	}
	return o
}

// Trees builds the message and its LocalEnvironment.
func (r *Request) Trees(bodyDomain string, now time.Time) (root, local *esql.Node, err error) {
	o := CodingOf(r.header.Get("Content-Type"), r.Body)
	root, local = message.NewInputRoot("SOAP-HTTP"), esql.NewRoot()
	for name, v := range map[string]esql.Value{
		"Encoding": esql.Int(o.Encoding), "CodedCharSetId": esql.Int(o.CCSID), "Transactional": esql.Bool(false), "Persistence": esql.Bool(false),
		"CreationTime": esql.TimeValue(esql.GMTTimestamp, now), "ExpirationTime": esql.Int(mqi.MQEI_UNLIMITED), "Priority": esql.Int(0),
		"ReplyIdentifier": esql.Bytes(r.ID[:]), "ContentType": esql.Char(r.header.Get("Content-Type")),
	} {
		message.Set(root.First(), name, v)
	}
	appendAll(message.AddPart(root, "HTTPInputHeader"), r.header)
	SetIdentifier(local, r.ID)
	for i, name := range []string{"Method", "RequestURI", "HTTPVersion"} {
		message.Ensure(local, "HTTP", "Input", "RequestLine").AppendValue(name, esql.Char(r.line[i]))
	}
	appendAll(message.Ensure(local, "HTTP", "Input", "QueryString"), r.query)
	if len(r.Body) == 0 {
		bodyDomain = "BLOB" // no other parser accepts it
	}
	return root, local, message.AddBody(root, bodyDomain, r.Body, o)
}

func appendAll(n *esql.Node, values map[string][]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		for _, value := range values[name] {
			n.AppendValue(strings.ToValidUTF8(name, "\uFFFD"), esql.Char(value))
		}
	}
}

// Identifier returns the request that a LocalEnvironment names, or zero.
func Identifier(local *esql.Node) (mqi.ID, error) {
	return message.ID(local, "Destination", "HTTP", "RequestIdentifier")
}

// SetIdentifier is the reverse of Identifier.
func SetIdentifier(local *esql.Node, id mqi.ID) {
	message.Set(message.Ensure(local, "Destination", "HTTP"), "RequestIdentifier", esql.Bytes(id[:]))
}

// Field finds a field of a header without regard to case.
func Field(header *esql.Node, name string) *esql.Node {
	n := header.First()
	for n != nil && !strings.EqualFold(n.Name, name) {
		n = n.Next()
	}
	return n
}
