package adminsock

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/piecewise"
)

// QMgrHeader names the queue manager for which a request is meant, because a gateway can route each request to another one.
// Any other queue manager refuses the request with 421 Misdirected Request, and gives its own name in the same header.
const QMgrHeader = "Qmgrd-Queue-Manager"

// addressing is a transport that names the queue manager in every request, including each piece of a long one.
type addressing struct {
	*http.Transport
	qmgr string // blank accepts any
}

func (t addressing) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.qmgr == "" {
		return t.Transport.RoundTrip(req)
	}
	req = req.Clone(req.Context())
	req.Header.Set(QMgrHeader, t.qmgr)
	resp, err := t.Transport.RoundTrip(req)
	if err != nil || resp.StatusCode != http.StatusMisdirectedRequest || resp.Header.Get(QMgrHeader) == "" {
		return resp, err
	}
	discard(resp)
	laterPiece := strings.HasPrefix(req.URL.Path, piecewise.Path) || piecewise.Repeated(req)
	return nil, &wrongQMgr{found: resp.Header.Get(QMgrHeader), wanted: t.qmgr, laterPiece: laterPiece}
}

// wrongQMgr is the error for a request that has reached another queue manager.
type wrongQMgr struct {
	found, wanted string
	laterPiece    bool // the beginning of the request may have reached the right one
}

func (e *wrongQMgr) Error() string {
	return fmt.Sprintf("it is queue manager %.48q, not %s", e.found, e.wanted)
}

func (e *wrongQMgr) Unwrap() error { return piecewise.ErrMisrouted }
