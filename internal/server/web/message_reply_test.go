package web

import (
	"io"
	"net/http/httptest"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// goneClient fails every write of a reply.
type goneClient struct{ *httptest.ResponseRecorder }

func (goneClient) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestReplyThatFailsAfterItsCommitIsCounted(t *testing.T) {
	const path = "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/SYSTEM.DEFAULT.LOCAL.QUEUE/message"
	s := newServer(t)
	request(s, true, "POST", path, "text/plain", "x")
	r := httptest.NewRequestWithContext(exchange.WithIdentity(t.Context(), auth.System("root")), "DELETE", path, nil)
	r.Host = "localhost"
	r.Header.Set("ibm-mq-rest-csrf-token", "")
	s.http.Handler.ServeHTTP(goneClient{httptest.NewRecorder()}, r)
	if n := s.opt.Manager.Discards().Count(discard.ReplyFailed); n != 1 {
		t.Errorf("%d are counted", n)
	}
}
