package httpmsg

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql/domain"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
)

const maxHeaderBytes = 32 << 10

var (
	headerName = lazy.Regexp(`^[A-Za-z0-9_.-]+$`)
	// reserved begins the names of the headers that belong to the connection or to the origin.
	reserved = strings.Fields(`connection content-length keep-alive proxy- trailer transfer-encoding upgrade set-cookie set-login
		content-security- x-content- x-frame- x-xss- access-control- cross-origin- origin- clear-site-data strict-transport- public-key-
		alt-svc refresh link service-worker- report-to reporting- nel permissions-policy speculation-rules www-authenticate
		use-as-dictionary x-accel- x-sendfile x-original-http-`)
	// activeType matches the media types that a browser would run, or apply to a page.
	activeType   = lazy.Regexp(`(?:java|ecma|j|live|vb)script|html|svg|css|xsl|wasm|^multipart/x-`)
	defaultTypes = map[string]string{"JSON": "application/json", "XMLNSC": "text/xml", "XMLNS": "text/xml", "XML": "text/xml"}
)

// Reply is a response that is ready to send.
type Reply struct {
	Status  int
	Header  http.Header
	Body    []byte
	Omitted []string // reserved headers that the flow had set
}

// Fault is a reply that reports an error.
func Fault(status int, format string, args ...any) *Reply {
	body, _ := json.Marshal(map[string]any{"error": map[string]any{"code": status, "status": http.StatusText(status), "detail": fmt.Sprintf(format, args...)}})
	return &Reply{Status: status, Header: http.Header{"Content-Type": {"application/json"}}, Body: append(body, '\n')}
}

// NewReply builds the reply that a message and its LocalEnvironment describe.
func NewReply(root, local *esql.Node, o esql.ParseOptions) (*Reply, error) {
	header := cmp.Or(root.Child("HTTPReplyHeader"), root.Child("HTTPResponseHeader"), esql.NewRoot())
	code := cmp.Or(message.Text(local, "Destination", "HTTP", "ReplyStatusCode"), message.Text(header, "X-Original-HTTP-Status-Code"), "200")
	status, err := strconv.Atoi(code)
	if err != nil || status < 200 || status > 599 {
		return nil, fmt.Errorf("the HTTP status is %.20q; it must be 200 to 599", code)
	}
	r := &Reply{Status: status, Header: http.Header{}}
	if err := r.readHeader(header); err != nil {
		return nil, err
	}
	return r, r.readBody(root, o)
}

func (r *Reply) readHeader(header *esql.Node) error {
	size := 0
	for n := header.First(); n != nil; n = n.Next() {
		value := n.Value().Plain()
		switch size += len(n.Name) + len(value); {
		case size > maxHeaderBytes:
			return fmt.Errorf("the HTTP headers exceed the limit of %d bytes", maxHeaderBytes)
		case !headerName().MatchString(n.Name) ||
			strings.ContainsFunc(value, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }):
			return fmt.Errorf("the HTTP header %.60q has an invalid name, or a control character in its value", n.Name)
		case !hasAnyPrefix(n.Name, reserved...):
			r.Header.Add(n.Name, value)
		case !hasAnyPrefix(n.Name, "x-original-http-", "content-length"):
			r.Omitted = append(r.Omitted, n.Name)
		}
	}
	return nil
}

// readBody is WriteContent without the media types that a browser would run.
func (r *Reply) readBody(root *esql.Node, o esql.ParseOptions) (err error) {
	if stated := r.Header.Get("Content-Type"); stated != "" {
		// A browser obeys the last of several types, whether they are in several headers or separated by commas.
		if _, _, err := mime.ParseMediaType(stated); err != nil && strings.Contains(stated, ",") {
			return fmt.Errorf("the Content-Type %.60q is not valid", stated)
		}
		r.Header.Set("Content-Type", stated)
	}
	r.Body, err = WriteContent(root, r.Header, o)
	contentType := r.Header.Get("Content-Type")
	media, _, _ := strings.Cut(contentType, ";")
	body, _, _ := message.Body(root, o) // WriteContent has reported an error
	switch {
	case body == nil:
		r.Header.Del("Content-Type")
	case contentType != "" && (activeType().MatchString(strings.ToLower(strings.TrimSpace(media))) || !strings.Contains(media, "/")):
		r.Header.Set("Content-Type", "text/plain"+contentType[len(media):])
	}
	return err
}

// WriteContent returns the body of a tree. If header has a Content-Type, that stays as it is, and XML and JSON are written in its charset,
// or else in UTF-8. Otherwise header gets one that names the charset of the body.
func WriteContent(root *esql.Node, header http.Header, o esql.ParseOptions) ([]byte, error) {
	body, o, err := message.Body(root, o)
	if err != nil || body == nil {
		return nil, err
	}
	textType, stated := defaultTypes[cmp.Or(body.Domain(), body.Name)], Get(header, "Content-Type")
	inherited := message.Text(root, "Properties", "ContentType") // it may describe the request
	if _, subtype, _ := strings.Cut(textType, "/"); !strings.Contains(inherited, subtype) {
		inherited = ""
	}
	contentType := cmp.Or(stated, inherited, textType, "application/octet-stream")
	if textType != "" {
		ccsid, err := charsetOf(contentType)
		if err != nil {
			return nil, err
		}
		if ccsid != 0 || stated != "" || textType == "application/json" {
			o.CCSID, o.Encoding = cmp.Or(ccsid, 1208), bigEndian
		}
	}
	if stated == "" {
		media, params, err := mime.ParseMediaType(contentType)
		if err != nil {
			return nil, fmt.Errorf("the Content-Type %.60q is not valid", contentType)
		}
		if textType != "" {
			params["charset"] = cmp.Or(params["charset"], strings.ToLower(domain.EncodingName(o.CodePage())))
		}
		if !strings.Contains(media, "/") {
			media = "text/plain"
		}
		Set(header, "Content-Type", mime.FormatMediaType(media, params))
	}
	return message.WriteBody(body, o)
}

// Send writes the reply. The sandbox gives a document an origin of its own, in which no script runs.
func (r *Reply) Send(w http.ResponseWriter) {
	h := w.Header()
	maps.Copy(h, r.Header)
	h.Add("Content-Security-Policy", "sandbox")
	h.Set("Content-Length", strconv.Itoa(len(r.Body)))
	w.WriteHeader(r.Status)
	for part := range slices.Chunk(r.Body, 256<<10) { // the server's deadline applies to each write
		if _, err := w.Write(part); err != nil {
			return
		}
	}
}
