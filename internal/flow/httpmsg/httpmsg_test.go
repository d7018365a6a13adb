package httpmsg

import (
	"mime"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// FuzzEcho models the most careless flow, which replies with the caller's own headers and body.
func FuzzEcho(f *testing.F) {
	f.Add("Content-Type", "text/html; charset=utf-16", "a=1", []byte("<a/>"))
	f.Add("Content-Type", "text/xml; charset=ISO-8859-1", "", []byte(`<?xml version="1.0" encoding="cp1252"?><a/>`))
	f.Add("set-cookie", "a=b", "%ff=%00", []byte("[1]"))
	f.Add("Location", "a\r\nSet-Cookie: b", "", []byte{})
	f.Fuzz(func(t *testing.T, name, value, query string, body []byte) {
		r := httptest.NewRequest("POST", "/", nil)
		r.URL.RawQuery, r.Header = query, http.Header{name: {value}}
		request, err := NewRequest(r, "/", "ann")
		if err != nil {
			return
		}
		request.Body = body
		for _, bodyDomain := range []string{"BLOB", "XMLNSC", "JSON"} {
			root, local, err := request.Trees(bodyDomain, time.Unix(1e9, 0))
			if err != nil {
				t.Fatal(err)
			}
			root.Child("HTTPInputHeader").Name = "HTTPReplyHeader"
			if reply, err := NewReply(root, local, esql.ParseOptions{}); err == nil {
				checkHarmless(t, reply)
			}
		}
	})
}

func checkHarmless(t *testing.T, reply *Reply) {
	w := httptest.NewRecorder()
	reply.Send(w)
	for name, values := range w.Header() {
		if strings.ContainsAny(name+strings.Join(values, ""), "\r\n\x00") || strings.EqualFold(name, "Set-Cookie") {
			t.Fatalf("the reply has the header %q: %q", name, values)
		}
	}
	if media, _, _ := mime.ParseMediaType(w.Header().Get("Content-Type")); slices.Contains([]string{"text/html", "text/javascript", "image/svg+xml"}, media) {
		t.Fatalf("the reply is %s", media)
	}
	if policy := w.Header().Values("Content-Security-Policy"); !slices.Equal(policy, []string{"sandbox"}) {
		t.Fatalf("the policy is %q", policy)
	}
}
