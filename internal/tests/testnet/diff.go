package testnet

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

// Diff returns what qmgrd diff reports for a file named "script".
func (n *Node) Diff(script string) *diff.Report { return n.compare("diff", script) }

// Drift is Diff with --drift.
func (n *Node) Drift(script string) *diff.Report { return n.compare("drift", script) }

func (n *Node) compare(route, script string) *diff.Report {
	n.t.Helper()
	return postJSON[diff.Report](n, route, []diff.Script{{Name: "script", Text: []byte(script)}})
}

func postJSON[Report any](n *Node, route string, request any) *Report {
	n.t.Helper()
	body, _ := json.Marshal(request)
	req, _ := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/"+route, bytes.NewReader(body))
	req.Header.Set("ibm-mq-rest-csrf-token", "testnet")
	resp, err := n.client.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	var report Report
	if err := json.NewDecoder(resp.Body).Decode(&report); err != nil || resp.StatusCode != http.StatusOK {
		n.t.Fatalf("%s: %s: %v", route, resp.Status, err)
	}
	return &report
}
