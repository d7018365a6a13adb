package graph

import (
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// maxCallTimeout is the highest TIMEOUT of an HTTPREQ node, in seconds.
const maxCallTimeout = 86400

// IsLeg reports whether the node is an HTTPREQ node that queues its requests instead of waiting for the responses.
func (n Node) IsLeg() bool { return n.Type == "HTTPREQ" && n.Get("REPLYQ") != "" }

// sendsRequest reports whether an AGGRREQ node can follow the node.
func (n Node) sendsRequest() bool { return n.isOutput() || n.IsLeg() }

// Places returns where an HTTPREQ node may send its requests.
func (n Node) Places() (*place.Rules, error) {
	return place.NewRules(n.Get("URL"), objdef.Items(n.Get("ALLOW")))
}

// checkCallValue checks one attribute of an HTTPREQ node.
func checkCallValue(n Node, key string) error {
	switch value := n.Get(key); {
	case value == "":
	case key == "URL":
		_, err := place.NewRules(value, nil)
		return err
	case key == "ALLOW":
		for _, entry := range objdef.Items(value) {
			if _, err := place.ParseAllowed(entry); err != nil {
				return err
			}
		}
	case key == "CREDS" && (strings.ContainsAny(value, `/\`) || value[0] == '.'):
		return errors.New("name a file in the directory of credentials, without a path or a leading period")
	case key == "TIMEOUT" && (n.Int(key) < 1 || n.Int(key) > maxCallTimeout):
		return fmt.Errorf("a call can take from 1 to %d seconds", maxCallTimeout)
	}
	return nil
}

// checkCall reports attributes of an HTTPREQ node that do not go together.
func (n Node) checkCall(found *Findings) {
	if n.Get("FOLDER") != "" && !n.IsLeg() {
		found.Errorf(n.Name, "FOLDER needs REPLYQ, the queue of the fan-in")
	}
	if at, err := ParseLocation(n.Get("OUTLOC")); err == nil && n.IsLeg() && (at.Tree != "Root" || len(at.Path) > 0) {
		found.Errorf(n.Name, "OUTLOC cannot be used with REPLYQ, because the response arrives on that queue")
	}
	rules, err := n.Places()
	if err != nil { // Check has reported it
		return
	}
	if home := rules.Home(); n.Get("CREDS") != "" && home.Scheme != "https" && !hostport.IsLoopback(home.Hostname()) {
		found.Errorf(n.Name, "CREDS needs a URL with https, or on loopback")
	}
}

// checkLegWires reports a wire that no message could take.
func (t *topology) checkLegWires(found *Findings) {
	for _, w := range t.Wires {
		if t.nodes[w.From].IsLeg() && w.FromTerm == "ERROR" {
			found.Errorf(w.From, "ERROR cannot be wired with REPLYQ, because every response arrives on that queue")
		}
	}
}
