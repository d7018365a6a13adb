package testnet

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
)

// Request returns the body of a successful reply of the local HTTP interface.
func (n *Node) Request(method, path string) []byte {
	n.t.Helper()
	request, err := http.NewRequest(method, "http://qmgrd"+path, nil)
	n.check(err)
	request.Header.Set("ibm-mq-rest-csrf-token", "1")
	response, err := n.HTTP().Do(request)
	n.check(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if n.check(err); response.StatusCode != http.StatusOK {
		n.check(fmt.Errorf("%s: %s", path, body))
	}
	return body
}

// Explain returns the result of qmgrd explain for a query.
func (n *Node) Explain(query string) (result explain.Result) {
	n.t.Helper()
	n.check(json.Unmarshal(n.Request(http.MethodGet, "/qmgrd/explain?"+query), &result))
	return result
}

// Network returns the result of qmgrd network.
func (n *Node) Network() (view *netview.View) {
	n.t.Helper()
	n.check(json.Unmarshal(n.Request(http.MethodPost, "/qmgrd/network"), &view))
	return view
}

// WaitNetwork waits until the drawing of qmgrd network contains all the texts.
func (n *Node) WaitNetwork(texts ...string) {
	n.t.Helper()
	n.waitText(func() string { return n.Network().Text(0) }, texts)
}

// WaitTop waits until the findings of qmgrd top contain all the texts.
func (n *Node) WaitTop(texts ...string) {
	n.t.Helper()
	n.waitText(func() string {
		var top struct{ Findings []netview.Finding }
		n.check(json.Unmarshal(n.Request(http.MethodGet, "/qmgrd/top"), &top))
		return findingsText(top.Findings)
	}, texts)
}

// findingsText has each finding in braces, followed by its effects in brackets.
func findingsText(list []netview.Finding) (text string) {
	for _, f := range list {
		text += fmt.Sprintf("{%t %s %s %s %s}", f.Severe, f.Kind, f.Name, f.Problem, f.Cause)
		if f.Effects != nil {
			text += "[" + findingsText(f.Effects) + "]"
		}
	}
	return text
}

func (n *Node) waitText(read func() string, texts []string) {
	n.t.Helper()
	var text string
	if !poll(func() bool { text = read(); return containsAll(text, texts) }) {
		n.t.Fatalf("%s never showed %q:\n%s", n.Name, texts, text)
	}
}

// WaitDiscard waits until the queue manager has discarded a message for a reason.
func (n *Node) WaitDiscard(reason discard.Reason) {
	n.t.Helper()
	series := regexp.MustCompile("reason=" + strconv.Quote(reason.String()) + "} [1-9]")
	Eventually(n.t, "a discard with the reason "+reason.String(), func() bool { return series.Match(n.Request(http.MethodGet, "/metrics")) })
}
