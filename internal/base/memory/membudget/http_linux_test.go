//go:build !race

package membudget_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// twelveRequests posts at once, and expects replies of at least the given length.
func twelveRequests(t *testing.T, node *testnet.Node, method, path string, body []byte, least int) {
	var clients errgroup.Group
	for range 12 {
		clients.Go(func() error {
			r, _ := http.NewRequest(method, "http://localhost"+path, bytes.NewReader(body))
			r.Header.Set("ibm-mq-rest-csrf-token", "x")
			reply, err := node.HTTP().Do(r)
			if err != nil {
				return err
			}
			defer reply.Body.Close()
			if n, err := io.Copy(io.Discard, reply.Body); err != nil || n < int64(least) || reply.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: %s, %d bytes, %v", path, reply.Status, n, err)
			}
			return nil
		})
	}
	check(t, clients.Wait())
	t.Logf("%d MiB after %s %s", node.PeakMemory(), method, path)
}

func TestConcurrentLargeHTTPGets(t *testing.T) {
	testtier.Long(t)
	const message = "/ibmmq/rest/v2/messaging/qmgr/QM1/queue/Q/message"
	node, body := largeLoad(t)
	size := testnet.Rounds(t, 1, 4) * 50 << 20 / 4
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(size)), body[:size]...)
	twelveRequests(t, node, "POST", "/qmgrd/put?queue=Q&persistent=yes", frame, 0)
	twelveRequests(t, node, "GET", message, nil, size)
	twelveRequests(t, node, "GET", message+"list?limit=2", nil, 0)
	twelveRequests(t, node, "GET", "/qmgrd/messages?queue=Q&limit=1", nil, 0)
	twelveRequests(t, node, "POST", "/qmgrd/get?queue=Q&browse=yes&count=1", nil, size)
	twelveRequests(t, node, "DELETE", message, nil, size)
	if depth := node.Depth("Q"); depth != 0 {
		t.Errorf("%d messages are left", depth)
	}
}
