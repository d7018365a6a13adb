package channel

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Attributes gives the MQSC attributes of a channel as canonical text.
type Attributes interface{ Get(keyword string) string }

// AttributeMap implements Attributes.
type AttributeMap map[string]string

// Get returns an attribute, or "".
func (m AttributeMap) Get(keyword string) string { return m[keyword] }

// State is the STATUS of a channel instance.
type State string

// The states of a channel instance.
const (
	Inactive   State = "INACTIVE"
	Binding    State = "BINDING"
	Requesting State = "REQUESTING"
	Switching  State = "SWITCHING"
	Running    State = "RUNNING"
	Paused     State = "PAUSED"
	Stopping   State = "STOPPING"
	Retrying   State = "RETRYING"
	Stopped    State = "STOPPED"
)

// Partner identifies the other end of a channel.
type Partner struct{ QMgr, QMID, Channel string }

// Message is a message in transit.
type Message struct {
	xmitq.Header
	Body []byte
}

// ClusterSender describes a cluster-sender channel.
type ClusterSender struct {
	Attrs    Attributes // blank attributes take their defaults
	XmitQ    string     // opened shared, and read by CorrelID
	QMgr     string     // the expected partner, if known
	Fallback Attributes // tried if a call with Attrs fails; may be nil
}

// Change is the state of a cluster sender.
type Change struct {
	Channel string
	State   State
	Partner Partner
	InDoubt bool
	Attempt int   // consecutive failures
	Err     error // the last failure
	Refused bool  // the last failure was an undeliverable message, and only urgent messages have passed since
	Ignored bool  // the partner has said that its repository ignores this queue manager
}

// Cluster connects the engine to the cluster repository. Its methods are called with no lock held.
type Cluster interface {
	// Sender returns the current definition of a cluster sender.
	Sender(name string) (ClusterSender, bool)
	// Switch may move a sender's messages to another transmission queue. It is not called while a batch is in doubt.
	Switch(ctx context.Context, name string) error
	// Changed reports a sender's new state. By Retrying and Stopped, any open batch has been backed out.
	Changed(Change)
	// WhyIgnored returns what to tell a calling partner whose definitions are not used, or "".
	WhyIgnored(Partner) string
	// Arrived may rewrite a message before a cluster receiver puts it.
	Arrived(m *Message)
	// Reroute reports whether it put an undeliverable message elsewhere, under syncpoint on c unless it is fast.
	Reroute(ctx context.Context, c *qmgr.Conn, m *Message, why mqi.RC, fast bool) bool
	// Explain describes the choice of destination for dspmqrte.
	Explain(queue, qmgr string) []string
}

// CorrelID returns the CorrelId of a cluster sender's messages: its name, padded with blanks. A message that also has it
// as its MsgId is urgent: it is sent even while the partner refuses the messages before it.
func CorrelID(name string) (id mqi.ID) {
	copy(id[:], fmt.Sprintf("%-24s", name))
	return id
}
