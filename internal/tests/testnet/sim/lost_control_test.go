package sim

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

const lostControlDrill = "lose a control message"

func isJoinedChild(n *node) bool { return !n.member && n.parent != nil && n.joined }

// loseControlMessage clears the transmission queue while it holds a new proxy subscription. The parent must get that all the same.
func (a action) loseControlMessage() {
	child, parent := a.node, a.node.parent
	channel := child.channelTo(parent)
	outage := a.part(stopChannel, child)
	child.insist("STOP CHANNEL(" + channel + ") IGNSTATE(YES)")
	time.Sleep(time.Second)
	child.insist("DEFINE SUB(LOST) TOPICSTR('t/lost') DEST(IN)")
	time.Sleep(time.Second)
	a.once("CLEAR QLOCAL(" + parent.name + ")")
	child.insist(startChannel(channel))
	outage.end()
	time.Sleep(retryTime + punctual)
	if !slices.Contains(parent.process.Load().manager.Subscriptions().InterestedPeers("t/lost"), pubsub.Peer{QMgr: child.name}) {
		a.w.violate(failed, parent, nil, "the lost proxy subscription of %s was not sent again", child)
	}
	child.insist("DELETE SUB(LOST)")
}
