package distpub

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// recoveryFacts gathers what package recovery decides by. forHold adds the facts that only a hold needs, for which all definitions
// are read. The caller holds the turn.
func (e *Engine) recoveryFacts(forHold bool) recovery.Facts {
	f := recovery.Facts{Now: e.m.Clock().Now(), Hierarchy: e.relations.state, Parent: e.configuredParent(),
		Links: map[pubsub.Peer]recovery.Link{}}
	since := e.view.Load().Neighbors
	for peer, l := range e.links {
		f.Links[peer] = recovery.Link{Reported: l.reported, Since: since[peer.QMgr], Off: e.clusters.members[peer].off, Members: l.members}
	}
	if !forHold {
		return f
	}
	f.Partners = e.partners()
	recorded := f.Hierarchy.Parent
	f.ParentDown = recorded.Active && recorded.Name != f.Parent && e.isDown(recorded.Name)
	for _, name := range e.ReceiverClusters() {
		f.Clusters = append(f.Clusters, recovery.Cluster{
			Name:             name,
			Compared:         e.directory.Compared(name),
			AwaitsRepository: e.directory.AwaitsRepository(name),
			Complete:         e.directory.Complete(name),
			Members:          len(e.directory.Members(name)),
			HostsTopics:      len(e.clusters.hostedBy(pubsub.Peer{QMgr: e.m.Name(), Cluster: name})) > 0,
		})
	}
	return f
}

// partners lists the queue managers that may be forgotten neighbors: those to which there is a route by name.
func (e *Engine) partners() (list []recovery.Partner) {
	served := map[string]bool{}
	for _, d := range e.m.Definitions("*", qmgr.ClassChannel) {
		served[d.Get("XMITQ")] = true
	}
	decorated := map[string]bool{} // transmission queues such as TO.B, which is for queue manager B
	for _, d := range e.m.Definitions("*", qmgr.ClassQueue) {
		if d.Kind == "QREMOTE" && decorates(d.Get("XMITQ"), d.Get("RQMNAME")) {
			decorated[d.Get("XMITQ")] = true
		}
		switch {
		case strings.HasPrefix(d.Name, "SYSTEM."):
		case d.Kind == "QLOCAL" && d.Get("USAGE") == "XMITQ" && objdef.Blank(d.Get("CLCHNAME")):
			list = append(list, recovery.Partner{Name: d.Name, Unserved: !served[d.Name]})
		case d.Kind == "QREMOTE" && objdef.Blank(d.Get("RNAME")) && d.Get("RQMNAME") == d.Name:
			list = append(list, recovery.Partner{Name: d.Name})
		}
	}
	if parent := e.configuredParent(); parent != "" {
		list = append(list, recovery.Partner{Name: parent})
	}
	for _, cluster := range e.clusters.table.Clusters() {
		for _, m := range e.directory.Members(cluster) {
			if m.PubSub != directory.PubSubOff {
				list = append(list, recovery.Partner{Name: m.Name})
			}
		}
	}
	if group := e.m.Group(); group != nil && e.m.QmgrDef().Get("IGQ") == "ENABLED" {
		for _, name := range group.Peers() {
			list = append(list, recovery.Partner{Name: name})
		}
	}
	return slices.DeleteFunc(list, func(p recovery.Partner) bool { return p.Name == e.m.Name() || decorated[p.Name] })
}

func (e *Engine) connectedChannels() (list []recovery.Channel) {
	for _, d := range e.m.Definitions("*", qmgr.ClassChannel) {
		if partner := e.ChannelPartner(d.Name); partner != "" {
			list = append(list, recovery.Channel{Queue: d.Get("XMITQ"), QMgr: partner})
		}
	}
	return list
}

// decorates reports whether a queue's name is that of a queue manager with qualifiers before or after it.
func decorates(queue, manager string) bool {
	qualified := func(name string) string { return "." + strings.ReplaceAll(name, "_", ".") + "." }
	return len(queue) > len(manager) && strings.Contains(qualified(queue), qualified(manager))
}

// sharesTopics reports whether a cluster with other members has a topic.
func (e *Engine) sharesTopics() bool {
	shared := func(t directory.Topic) bool { return len(e.directory.Members(t.Cluster)) > 0 }
	return e.directory != nil && slices.ContainsFunc(e.directory.Topics(), shared)
}
