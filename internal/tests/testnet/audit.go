package testnet

import (
	"context"
	"encoding/json"
	"net/http"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Changes returns the change log's entries for an object, or all of them for "".
func (n *Node) Changes(object string) []changelog.Entry {
	n.t.Helper()
	page, err := changelog.Read(filepath.Join(n.Dir(), qmdir.ErrorsDir), changelog.Query{Object: object, Limit: changelog.MaxEntries})
	n.check(err)
	return page.Entries
}

// History searches the history of messages with the filters of a URL query.
func (n *Node) History(query string) (answer history.Answer) {
	n.t.Helper()
	n.check(json.Unmarshal(n.Request(http.MethodGet, "/qmgrd/history?"+query), &answer))
	return answer
}

// Trace starts a trace with the filters of a URL query, and returns a function that waits for its next event.
func (n *Node) Trace(query string) (next func() trace.Event) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 2*Timeout)
	n.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://qmgrd/qmgrd/trace?"+query, nil)
	n.check(err)
	req.Header.Set("ibm-mq-rest-csrf-token", "testnet")
	resp, err := n.client.Do(req)
	n.check(err)
	n.t.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		n.t.Fatalf("trace %s: %s", query, resp.Status)
	}
	lines := json.NewDecoder(resp.Body)
	return func() (e trace.Event) {
		n.t.Helper()
		n.check(lines.Decode(&e))
		return e
	}
}
