package web

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

func TestRESTGetNeedsProgressOnlyAndKeepsWhatWasNotSent(t *testing.T) {
	testtier.Long(t)
	const path, timeout = "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/A/message", 2 * time.Second
	s, text := newServer(t), strings.Repeat("x", 3<<20)
	addr := serveTCP(t, s, timeout)
	define(t, addr, "DEFINE QLOCAL(A)")
	request(s, true, "POST", path, "text/plain", text)
	get := func() (net.Conn, io.Reader) {
		c, in := dial(t, addr, "DELETE "+path+"?wait=60000 HTTP/1.1\r\n"+headers+"\r\n")
		_ = c.(*net.TCPConn).SetReadBuffer(256 << 10)
		_ = c.SetReadDeadline(time.Time{})
		reply, err := http.ReadResponse(in, nil)
		if err != nil || reply.StatusCode != http.StatusOK {
			t.Fatalf("the message is gone: %v, %v", reply, err)
		}
		return c, reply.Body
	}
	leaves, _ := get()
	leaves.Close()
	get() // stalls
	_, slow := get()
	var got strings.Builder
	for err := error(nil); err == nil; time.Sleep(timeout / 16) {
		_, err = io.CopyN(&got, slow, 128<<10)
	}
	if left := request(s, true, "GET", path, "", ""); got.String() != text || left.Code != http.StatusNoContent {
		t.Errorf("%d of %d bytes arrived, and a browse then gave %d", got.Len(), len(text), left.Code)
	}
}

// accepted is a listener that yields a given connection.
type accepted struct {
	net.Listener
	conn net.Conn
}

func (a accepted) Accept() (net.Conn, error) { return a.conn, nil }

// Otherwise the kernel takes megabytes of a reply, and the get is committed although nobody reads them.
func TestUnsentDataIsLimitedOverHTTPS(t *testing.T) {
	s := newServer(t)
	tcp, _ := dial(t, serveTCP(t, s, time.Minute), "")
	secure, err := tlsconfig.NewListener(accepted{conn: tcp}, &tls.Config{}).Accept()
	if err != nil {
		t.Fatal(err)
	}
	s.connContext(t.Context(), secure)
	raw, _ := tcp.(*net.TCPConn).SyscallConn()
	limit := 0
	_ = raw.Control(func(fd uintptr) { limit, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT) })
	if limit != exchange.PaceBytes {
		t.Errorf("the limit is %d: %v", limit, err)
	}
}

func TestMetricsNegotiateProtobuf(t *testing.T) {
	s := newServer(t)
	defineA(t, s)
	r, w := httptest.NewRequest("GET", "/metrics", nil), httptest.NewRecorder()
	r.Header.Set("Accept", string(expfmt.NewFormat(expfmt.TypeProtoDelim)))
	if err := s.getMetrics(w, r); err != nil || expfmt.ResponseFormat(w.Header()).FormatType() != expfmt.TypeProtoDelim {
		t.Fatal(err, w.Header())
	}
	samples, err := decodeSamples(w)
	for _, name := range []string{"ibmmq_queue_depth{", "qmgrd_discarded_messages_total{"} {
		if err != io.EOF || !strings.Contains(samples, name) {
			t.Errorf("%s is missing: %v", name, err)
		}
	}
}

func decodeSamples(w *httptest.ResponseRecorder) (text string, err error) {
	in := expfmt.SampleDecoder{Dec: expfmt.NewDecoder(w.Body, expfmt.ResponseFormat(w.Header())), Opts: &expfmt.DecodeOptions{}}
	for err == nil {
		var samples model.Vector
		err = in.Decode(&samples)
		text += samples.String()
	}
	return text, err
}
