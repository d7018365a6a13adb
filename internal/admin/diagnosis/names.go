package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// NameDetail says, from the present definitions, which name or object a refusal of a queue is about. It may return "".
func NameDetail(m *qmgr.Manager, reason discard.Reason, manager, queue string) string {
	target := m.TraceName(manager, queue)
	switch reason {
	case discard.UnknownObject, discard.UnknownAliasTarget:
		missing := target.QName
		if reason == discard.UnknownAliasTarget && target.Named != nil && target.Named.Kind == "QALIAS" {
			missing = target.Named.Get("TARGET") // TraceName does not follow an alias to a topic
		}
		return missing + whyUnknown(m, missing)
	case discard.UnknownRemoteQMgr:
		return target.QMgrName
	case discard.UnknownXmitQ, discard.NotXmitQ:
		if target.Last != nil && strings.TrimSpace(target.Last.Get("XMITQ")) != "" {
			return target.Last.Get("XMITQ")
		}
	case discard.ObjectInUse:
		if o := m.Lookup(qmgr.ClassQueue, target.QName); o != nil && o.Queue != nil && target.Last != nil {
			sharing := map[bool]string{true: "NOSHARE", false: "SHARE"}[target.Last.Get("SHARE") == "NO"]
			return fmt.Sprintf("the queue has %s and DEFSOPT(%s), and is open for %s", sharing, target.Last.Get("DEFSOPT"),
				cmp.Or(describeConsumers(o.Queue.Consumers(), true), "no consumer now"))
		}
	case discard.GetDisabled, discard.PutDisabled:
		keyword := map[discard.Reason]string{discard.GetDisabled: "GET", discard.PutDisabled: "PUT"}[reason]
		for _, d := range []*qmgr.Def{target.Named, target.Last} {
			if d != nil && d.Get(keyword) == "DISABLED" {
				return fmt.Sprintf("%s(%s) has %s(DISABLED)", d.Kind, d.Name, keyword)
			}
		}
	}
	return ""
}

func whyUnknown(m *qmgr.Manager, queue string) string {
	var others []string
	for _, o := range m.Catalog().AppendMatching(nil, qmgr.ClassQueue, "") {
		if o.Name != queue && strings.EqualFold(o.Name, queue) {
			others = append(others, o.Name)
		}
	}
	if others != nil {
		return ", but there is a queue " + slices.Min(others)
	}
	if strings.HasPrefix(queue, "AMQ.") {
		return ", probably a temporary queue, which is deleted when its creator closes it"
	}
	return ""
}

// IsInCluster reports whether the queue manager has a cluster-receiver channel.
func IsInCluster(m *qmgr.Manager) bool { return hasChannel(m, "CLUSRCVR") }

// hasChannel reports whether there is a channel of one of the types, other than the defaults.
func hasChannel(m *qmgr.Manager, types ...string) bool {
	return slices.ContainsFunc(m.Catalog().AppendMatching(nil, qmgr.ClassChannel, ""), func(o *qmgr.Object) bool {
		d := o.Def()
		return d != nil && !strings.HasPrefix(d.Name, "SYSTEM.") && slices.Contains(types, d.Get("CHLTYPE"))
	})
}

// WithoutListener returns the finding for a queue manager that has no running listener, if its channels need one.
func WithoutListener(m *qmgr.Manager) []Finding {
	if !hasChannel(m, "SVRCONN", "RCVR", "CLUSRCVR") {
		return nil
	}
	return []Finding{newFinding(false, "queue manager", m.Name(), "No listener", "no client or sender can reach its channels; run START LISTENER, and see qmgrd status")}
}
