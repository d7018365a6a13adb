package routes

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
)

// Both members read one shared queue, and put their responses on another. The requests between them are private.
func TestEachMemberOfAGroupMakesItsOwnCalls(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var calls atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	t.Cleanup(service.Close)
	a, b := testnet.New(t, "A", testnet.Options{}), testnet.New(t, "B", testnet.Options{})
	qsgtest.Start(t, a, b)
	for _, queue := range []string{"IN", "OUT"} {
		a.MQSC("DEFINE QLOCAL(%s) QSGDISP(SHARED) CFSTRUCT(APP) SHARE DEFSOPT(SHARED)", queue)
		b.WaitFor("DISPLAY QLOCAL("+queue+") QSGDISP(SHARED) CFSTRUCT", "CFSTRUCT(APP)")
	}
	for _, member := range []*testnet.Node{a, b} {
		member.MQSC(`DEFINE FLOW(F); DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
			DEFINE FNODE(CALL) FLOW(F) NTYPE(HTTPREQ) URL('%s') REPLYQ(OUT); DEFINE FWIRE(F) FROM(IN) TO(CALL); START FLOW(F)`, service.URL)
	}
	var sent, got []string
	for i := range 40 {
		sent = append(sent, fmt.Sprintf("#%02d", i))
	}
	a.Put("IN", sent...)
	for range sent {
		body := string(b.Get("OUT").Body)
		got = append(got, body[strings.LastIndex(body, "#"):])
	}
	for _, member := range []*testnet.Node{a, b} {
		member.WaitFor("DISPLAY FLSTATUS(F) ALL", "WAITING(0)", "CALLING(0)")
	}
	if slices.Sort(got); !slices.Equal(got, sent) || calls.Load() != int64(len(sent)) {
		t.Errorf("%d calls gave the responses %v", calls.Load(), got)
	}
}
