package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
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
				cmp.Or(describeConsumers(m, o.Queue.Consumers(), true), "no consumer now"))
		}
	case discard.QueueFull, discard.NoSpace:
		name := queue
		if manager != "" && manager != m.Name() { // the queue manager's name leads to the transmission queue
			name = manager
		}
		holder := QueueDef(m, holdingQueue(m, name))
		if holder != nil && holder.Get("USAGE") == "XMITQ" {
			return "transmission queue " + holder.Name
		} else if holder != nil && holder.Name != queue {
			return "local queue " + holder.Name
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

// inOtherCase returns a queue whose name differs only in case, or "".
func inOtherCase(m *qmgr.Manager, queue string) (other string) {
	for _, o := range m.Catalog().AppendMatching(nil, qmgr.ClassQueue, "") {
		if o.Name != queue && strings.EqualFold(o.Name, queue) && (other == "" || o.Name < other) {
			other = o.Name
		}
	}
	return other
}

// howToDefine gives the command after which a missing queue can be opened. It returns "" if a definition would be a mistake.
func howToDefine(m *qmgr.Manager, queue string) string {
	if target := m.TraceName("", queue); target.Named != nil || !target.Unknown || strings.HasPrefix(queue, "AMQ.") {
		return ""
	}
	other := QueueDef(m, inOtherCase(m, queue))
	switch {
	case other == nil && !IsInCluster(m):
		return "to create a queue: DEFINE QLOCAL(" + mqsc.QuoteString(queue) + ")"
	case other == nil, other.Kind == "QMODEL":
		return ""
	}
	definition := "TARGET(" + mqsc.QuoteString(other.Name) + ")"
	if other.Kind == "QALIAS" { // an alias cannot lead to another
		definition = "LIKE(" + mqsc.QuoteString(other.Name) + ")"
	}
	return fmt.Sprintf("to accept this spelling too: DEFINE QALIAS(%s) %s, which needs its own authority records",
		mqsc.QuoteString(queue), definition)
}

// isRepaired reports whether the present definitions no longer explain a refusal of a queue's name.
func isRepaired(m *qmgr.Manager, t discard.Tally) bool {
	named := m.TraceName("", t.Object).Named
	switch t.Reason {
	case discard.UnknownObject, discard.UnknownAliasTarget:
	case discard.UnknownRemoteQMgr, discard.UnknownXmitQ, discard.NotXmitQ:
		if named != nil && named.Kind != "QREMOTE" { // the caller has named another queue manager
			return false
		}
	default:
		return false
	}
	if named == nil || named.Kind == "QMODEL" {
		return named != nil
	}
	var run qmgr.DryRun
	od := mqi.DefaultOD()
	od.ObjectName = t.Object
	_, rc := mqi.Reason(run.Put(context.Background(), m, auth.System(""), &od, new(mqi.DefaultMD()), nil))
	return rc != mqi.RC(t.Code)
}

func whyUnknown(m *qmgr.Manager, queue string) string {
	if other := inOtherCase(m, queue); other != "" {
		return ", but there is a queue " + other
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
	return []Finding{newFinding(false, "queue manager", m.Name(), noListener,
		"no client or sender can reach its channels; run START LISTENER, and see qmgrd status")}
}
