package console

import (
	"net/http"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestAWaitingHTTPRequestIsShownAsAHeaderAndItsBody(t *testing.T) {
	record := httpcall.Record{Method: "POST", URL: "https://a.example/x", Header: http.Header{"Accept": {"text/plain"}}, Body: []byte("hello")}
	md, data := mqi.DefaultMD(), record.Encode()
	md.Format, md.CodedCharSetID = httpcall.RecordFormat, 1208
	m := Decode(md, mqi.Token{}, data, len(data))
	want := []Field{{"Request", "POST https://a.example/x"}, {"Header", "Accept: text/plain"}}
	if m.Body != "hello" || len(m.Headers) != 2 || !slices.Equal(m.Headers[1].Fields, want) {
		t.Errorf("the body is %q after the headers %q", m.Body, m.Headers[1:])
	}
}
