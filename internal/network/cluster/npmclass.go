package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// A sender's messages take the NPMCLASS of its transmission queue, so a change of that queue can end their protection.

func isHigh(queue *objdef.Def) bool { return queue != nil && queue.Get("NPMCLASS") == "HIGH" }

// changes returns an executor.Check.Concerns for the commands that change one attribute.
func changes(keyword string) func(old, next *objdef.Def) bool {
	value := func(d *objdef.Def) string {
		if d == nil || objdef.Blank(d.Get(keyword)) {
			return ""
		}
		return d.Get(keyword)
	}
	return func(old, next *objdef.Def) bool { return value(old) != value(next) }
}

// warnOfLostClass warns of each sender that will leave an NPMCLASS(HIGH) queue for a NORMAL one after a command. It refuses nothing.
func (s *Service) warnOfLostClass(r *executor.Request, old, next *objdef.Def) *attr.Reply {
	senders := s.view.Load().senders
	usesHigh := func(d *senderDef) bool { return isHigh(s.definition(objdef.ClassQueue, d.queue())) }
	if !isHigh(next) && !slices.ContainsFunc(slices.Collect(maps.Values(senders)), usesHigh) {
		return nil
	}
	manager, queues := r.Manager().QmgrDef(), map[string]*objdef.Def{}
	for _, d := range r.Manager().Definitions("*", objdef.ClassQueue) {
		if d.Get("USAGE") == "XMITQ" && d.Name != objdef.TemplateOf(d.Kind) {
			queues[d.Name] = d
		}
	}
	switch {
	case next == nil:
		delete(queues, old.Name)
	case next.Kind == "QMGR":
		manager = next
	default:
		queues[next.Name] = next
	}
	byName := slices.SortedFunc(maps.Values(queues), func(a, b *objdef.Def) int { return cmp.Compare(a.Name, b.Name) })
	for _, name := range slices.Sorted(maps.Keys(senders)) {
		from := senders[name].queue()
		if !isHigh(queues[from]) {
			continue
		}
		to := assignedAmong(manager, byName, name)
		classFrom := to
		if queues[to] == nil {
			classFrom = transmitModel
		}
		if !isHigh(queues[classFrom]) {
			r.WarnHighHasNoEffect(fmt.Sprintf("the messages of cluster-sender %s after its next start", name),
				fmt.Sprintf("they then move from %s to %s; set NPMCLASS(HIGH) on %s first", from, to, classFrom))
		}
	}
	return nil
}

func (s *Service) logLostClass(sender, from, to string) {
	if isHigh(s.definition(objdef.ClassQueue, from)) && !isHigh(s.definition(objdef.ClassQueue, to)) {
		s.warn("cluster-sender %s moves from %s to %s, where a stop discards nonpersistent messages; set NPMCLASS(HIGH) on that queue",
			sender, from, to)
	}
}
