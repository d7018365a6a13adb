package testnet

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// TryMQSC runs a script and returns its output. It is an error if any command fails.
func (n *Node) TryMQSC(script string) (string, error) { return n.runMQSC(script, &mqsc.RunOptions{}) }

// TerminalMQSC runs a script that must succeed, and returns what a terminal would show.
func (n *Node) TerminalMQSC(script string) string {
	n.t.Helper()
	out, err := n.runMQSC(script, &mqsc.RunOptions{Notes: true})
	n.check(err)
	return out
}

func (n *Node) runMQSC(script string, o *mqsc.RunOptions) (string, error) {
	u := "http://qmgrd/ibmmq/rest/v3/admin/action/qmgr/" + url.PathEscape(n.Name) + "/mqsc?" + o.Query().Encode()
	req, err := http.NewRequest(http.MethodPost, u, strings.NewReader(script+"\n"))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "text/plain")
	req.Header.Set("ibm-mq-rest-csrf-token", "testnet")
	resp, err := n.client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	out, err := io.ReadAll(resp.Body)
	if res, ok := mqsc.ResultOf(resp.Trailer.Get); err == nil && (!ok || res.ExitCode() != 0) {
		err = fmt.Errorf("%s\n%s", script, out)
	}
	return string(out), err
}

// MQSC runs a script that must succeed, and returns its output.
func (n *Node) MQSC(format string, a ...any) string {
	n.t.Helper()
	out, err := n.TryMQSC(fmt.Sprintf(format, a...))
	n.check(err)
	return out
}

// Attr returns the first value of an attribute in a command's output, or "".
func (n *Node) Attr(display, keyword string) string {
	out, _ := n.TryMQSC(display)
	if m := regexp.MustCompile(`\s` + keyword + `\((.*?)\)(\s|$)`).FindStringSubmatch(out); m != nil {
		return strings.TrimSpace(m[1])
	}
	return ""
}

// WaitFor repeats a command until its output contains all the texts. The command may fail.
func (n *Node) WaitFor(display string, texts ...string) {
	n.t.Helper()
	var out string
	if !poll(func() bool { out, _ = n.TryMQSC(display); return containsAll(out, texts) }) {
		n.t.Fatalf("%s: %s never showed %q:\n%s", n.Name, display, texts, out)
	}
}

// Depth returns CURDEPTH of a local queue, which includes uncommitted puts.
func (n *Node) Depth(queue string) int {
	n.t.Helper()
	depth, err := strconv.Atoi(n.Attr("DISPLAY QLOCAL('"+queue+"') CURDEPTH", "CURDEPTH"))
	n.check(err)
	return depth
}

// WaitDepth waits until a queue has that depth and no uncommitted messages.
func (n *Node) WaitDepth(queue string, depth int) {
	n.t.Helper()
	n.WaitFor("DISPLAY QSTATUS('"+queue+"') CURDEPTH UNCOM", fmt.Sprintf("CURDEPTH(%d)", depth), "UNCOM(NO)")
}
