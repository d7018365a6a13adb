package distpub

import (
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// checks warn of commands that cost publications. They refuse nothing.
func (e *Engine) checks() []executor.Check {
	deletesProxy := func(old, next *objdef.Def) bool { return next == nil && old.Get("SUBTYPE") == "PROXY" }
	return []executor.Check{
		{Class: objdef.ClassSub, Concerns: deletesProxy, Validate: e.proxyDeleted},
	}
}

func (e *Engine) proxyDeleted(r *executor.Request, proxy, _ *objdef.Def) *attr.Reply {
	peer := pubsub.Peer{QMgr: proxy.Get("DESTQMGR"), Cluster: strings.TrimSpace(proxy.Get("USERDATA"))}
	if s := r.Scratch(); s != nil {
		s.Doubt("subscribers on or beyond " + peer.QMgr + " miss publications until it has sent this proxy subscription again")
		return nil
	}
	e.log.logf(zerolog.WarnLevel, msgProxyDeleted, peer.QMgr, "the proxy subscription of %[1]s to %.200[2]q is deleted. Subscribers on or "+
		"beyond %[1]s miss publications until it has sent its subscriptions again, which is requested now", peer.QMgr, proxy.Get("TOPICSTR"))
	e.pending.deleted.add(peer)
	e.pending.schedule()
	return nil
}

// requestDeleted asks for the snapshots that bring deleted proxy subscriptions back.
func (e *Engine) requestDeleted() {
	for peer := range e.pending.deleted.take() {
		if l := e.links[peer]; l != nil {
			l.Resync()
		}
	}
}
