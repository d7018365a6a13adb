package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// What has happened lately: refusals and discards.

// IsPast reports whether a finding tells of recent events. It then stays for a while after a repair.
func (f Finding) IsPast() bool {
	return strings.HasPrefix(f.Problem, refusedWith) ||
		slices.Contains([]string{discarded, expired, growing, removedEarly, undelivered, ClusterWarning, MissedPublications}, f.Problem)
}

func ofRefusals(m *qmgr.Manager, admin bool) (list []Finding) {
	listed := map[string]int{}
	for _, t := range byCause(m, m.Discards().Refusals()) {
		if t.Code == 0 { // a missing trigger message, which the queue's finding explains
			continue
		}
		f := Finding{Kind: "queue manager", Name: m.Name(), Problem: fmt.Sprint(refusedWith, t.Code), Cause: because(t.Reason, "")}
		f = f.LastSeen(m.Clock().Now().Sub(t.Last))
		if !admin { // the rest names other users' objects, applications, rules and selectors
			if !slices.ContainsFunc(list, func(known Finding) bool { return known.Problem == f.Problem && known.Cause == f.Cause }) {
				list = append(list, f)
			}
			continue
		}
		f.Kind, f.Name = "object", cmp.Or(t.Object, m.Name())
		listed[f.Problem]++
		call := fmt.Sprintf("%s by %s", t.Call, t.Application)
		if t.Call == discard.Copy {
			call = "the copy for " + t.Application
		} else if t.Reason == discard.PartnerRefused {
			call = "the channel from " + t.Application
		}
		why := because(t.Reason, t.Detail)
		switch {
		case isLateReply(t):
			why = "a reply came after runmqsc or qmgrd network had stopped waiting; nothing needs to be defined"
		case t.Detail == "" && listed[f.Problem] <= maxPerProblem: // the detail could take a search of all queues
			why = whyRefused(m, t)
		}
		f.Cause = fmt.Sprintf("%s got %s, count %d, last %s: %s", call, mqi.RC(t.Code).Name(), t.Count, ago(m, t.Last), why)
		list = append(list, f)
	}
	return list
}

func hasClientID(m *qmgr.Manager, t discard.Tally) bool {
	if t.Call != "MQCONN" {
		return false
	}
	channel := m.Lookup(qmgr.ClassChannel, t.Object)
	if channel == nil {
		return false
	}
	d := channel.Def()
	return d != nil && (d.Get("CHLTYPE") == "AMQP" || d.Get("CHLTYPE") == "MQTT")
}

// dynamicSuffix matches what replaces the asterisk in the name of a dynamic queue.
var dynamicSuffix = lazy.Regexp(`[0-9A-F]{15,16}$`)

// byCause joins the tallies of AMQP and MQTT logins that differ only in their application, because a client may have a new id for
// each connection. It also joins those that differ only in the generated part of a dynamic queue's name.
// The latest tally comes first, in the argument and in the result.
func byCause(m *qmgr.Manager, all []discard.Tally) (joined []discard.Tally) {
	index, applications := map[discard.Tally]int{}, map[int][]string{}
	for _, t := range all {
		cause := discard.Tally{Decision: t.Decision, Detail: t.Detail}
		if hasClientID(m, t) {
			cause.Application = ""
		}
		if generated := dynamicSuffix().FindString(t.Object); generated != "" {
			cause.Object, cause.Detail = strings.TrimSuffix(t.Object, generated), strings.ReplaceAll(t.Detail, generated, "")
		}
		i, known := index[cause]
		if known {
			joined[i].Count += t.Count
		} else {
			i = len(joined)
			index[cause], joined = i, append(joined, t)
		}
		if name := cmp.Or(t.Application, unnamed); !slices.Contains(applications[i], name) {
			applications[i] = append(applications[i], name)
		}
	}
	for i := range joined {
		joined[i].Application = Some(applications[i])
	}
	return joined
}

// whyRefused explains a refusal from the present definitions.
func whyRefused(m *qmgr.Manager, t discard.Tally) string {
	if isRepaired(m, t) {
		return "queue " + t.Object + " exists now, and no longer gives this reason"
	}
	why := because(t.Reason, NameDetail(m, t.Reason, "", t.Object))
	if t.Reason != discard.UnknownObject {
		return why
	}
	if command := howToDefine(m, t.Object); command != "" {
		why += "; " + command
	}
	return why
}

// isLateReply reports whether a refusal concerns the temporary queue of a tool that has stopped waiting.
func isLateReply(t discard.Tally) bool {
	return mqi.RC(t.Code) == mqi.MQRC_UNKNOWN_OBJECT_NAME && strings.HasPrefix(t.Object, "AMQ.MQSC.")
}

func (e *Examiner) ofUndelivered() (list []Finding) {
	if e.Channels == nil {
		return nil
	}
	times := e.Channels.LastUndelivered()
	for _, name := range slices.Sorted(maps.Keys(times)) {
		if age := e.Manager.Clock().Now().Sub(times[name]); age <= discard.RefusalWindow {
			list = append(list, newFinding(false, "channel", name, undelivered,
				"its partner has dead-lettered or dropped messages, last "+ago(e.Manager, times[name])+"; run qmgrd top there").LastSeen(age))
		}
	}
	return list
}

func ofLosses(m *qmgr.Manager) (list []Finding) {
	for _, t := range m.Discards().Losses() {
		list = append(list, lossFinding(m, t))
	}
	return list
}

func lossFinding(m *qmgr.Manager, t discard.Tally) Finding {
	kind, problem := "object", discarded
	if t.Reason == discard.Expired {
		kind, problem = "queue", expired
	}
	detail := ""
	if o := m.Lookup(qmgr.ClassQueue, t.Object); t.Reason == discard.Expired && o != nil {
		detail = expiryDetail(o.Def())
	}
	cause := fmt.Sprintf("count %d, last %s: %s", t.Count, ago(m, t.Last), because(t.Reason, detail))
	return newFinding(false, kind, t.Object, problem, cause).LastSeen(m.Clock().Now().Sub(t.Last))
}

// expiryDetail says what, apart from an application's Expiry, makes messages expire on a queue. d may be nil.
func expiryDetail(d *qmgr.Def) string {
	switch {
	case d == nil:
	case objdef.CapTenths(d) > 0:
		return fmt.Sprintf("the queue has CAPEXPRY(%d)", objdef.CapTenths(d))
	case d.Get("USAGE") == "XMITQ":
		return "the count includes the messages of qmgrd network and distributed publish/subscribe"
	}
	return ""
}
