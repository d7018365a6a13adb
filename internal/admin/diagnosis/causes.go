package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Which finding is the effect of which. Examine sets CausedBy, and Abridge lists the effects below their causes. They are two
// steps because a caller may first remove what its user may not see.

// Ref identifies a finding.
type Ref struct{ Kind, Name, Problem string }

func (f Finding) ref() Ref { return Ref{f.Kind, f.Name, f.Problem} }

// StoppedFlow is the cause of what waits for a flow that does not run. Examine adds the finding for it.
func StoppedFlow(name string) Ref { return Ref{"flow", name, flowStopped} }

// downChannel is a stopped or retrying channel.
type downChannel struct {
	Ref
	listed bool // Abridge does not only count it
}

// causes knows the channels and flows that keep messages on queues.
type causes struct {
	e              *Examiner
	byName         map[string]downChannel
	byQueue        map[string]downChannel // for the transmission queues that no other channel serves
	stoppedReaders func() map[string]string
}

func (e *Examiner) newCauses(channels []Channel, findings []Finding, stoppedReaders func() map[string]string) *causes {
	c := &causes{e, map[string]downChannel{}, map[string]downChannel{}, stoppedReaders}
	counts := map[string]int{}
	for _, f := range findings {
		if f.Problem != retrying && f.Problem != stopped {
			continue
		}
		counts[f.Problem]++
		c.byName[f.Name] = downChannel{f.ref(), counts[f.Problem] <= maxPerProblem}
		if queue := c.transmissionQueue(f.Name); queue != "" {
			c.byQueue[queue] = cmp.Or(c.byQueue[queue], c.byName[f.Name])
		}
	}
	for _, channel := range channels {
		if len(c.byQueue) > 0 && channel.Status == "RUNNING" {
			delete(c.byQueue, c.transmissionQueue(channel.Name))
		}
	}
	return c
}

// transmissionQueue returns the XMITQ of a channel, or "".
func (c *causes) transmissionQueue(channel string) string {
	if o := c.e.Manager.Lookup(qmgr.ClassChannel, channel); o != nil {
		if d := o.Def(); d != nil {
			return strings.TrimSpace(d.Get("XMITQ"))
		}
	}
	return ""
}

// senderOf returns the channel for which the messages of a transmission queue wait.
func (c *causes) senderOf(queue *qmgr.Def, problem string) (sender downChannel, found bool) {
	if len(c.byName) == 0 || queue.Get("USAGE") != "XMITQ" || problem == putDisabled || problem == poisonMessage {
		return sender, false
	}
	sender = c.byQueue[queue.Name]
	if strings.HasPrefix(queue.Name, clusterTransmitPrefix) && c.e.Channels != nil {
		for _, name := range slices.Sorted(slices.Values(c.e.Channels.StalledSenders(queue.Name))) {
			sender = cmp.Or(sender, c.byName[name])
		}
	}
	// STOP CHANNEL disables gets. Otherwise it is disabled gets that make the channel fail.
	return sender, sender.Name != "" && (sender.Problem == stopped || queue.Get("GET") != "DISABLED")
}

// readerOf returns the stopped flow for which the messages of a queue wait, or "".
func (c *causes) readerOf(q *qmgr.QueueMetrics, problem string) string {
	if q.In > 0 || q.Def.Get("GET") == "DISABLED" || !slices.Contains([]string{noConsumer, full, nearlyFull, sizeLimit}, problem) ||
		ConsumingMembers(c.e.Manager, q.Def) > 0 {
		return ""
	}
	return c.stoppedReaders()[q.Name]
}

// refusingProblems are the problems of a queue that explain a refusal.
var refusingProblems = map[string]string{refusal(mqi.MQRC_Q_FULL): full, refusal(mqi.MQRC_Q_SPACE_NOT_AVAILABLE): sizeLimit,
	refusal(mqi.MQRC_PUT_INHIBITED): putDisabled, refusal(mqi.MQRC_GET_INHIBITED): getDisabled}

func refusal(rc mqi.RC) string { return fmt.Sprint(refusedWith, int32(rc)) }

// attribute sets the causes that only the whole list shows, and adds a finding for each stopped flow that is a cause.
func (c *causes) attribute(all []Finding) (list []Finding) {
	known, ofQueue := map[Ref]bool{}, map[string]Ref{}
	failedOn := map[string]Ref{} // by queue: the flow whose failed messages it holds
	for _, f := range all {
		known[f.ref()] = true
		for _, queue := range f.Queues {
			failedOn[queue] = cmp.Or(failedOn[queue], f.ref())
		}
		if f.Kind == "queue" && !f.IsPast() {
			ofQueue[f.Name] = cmp.Or(ofQueue[f.Name], f.ref())
		}
	}
	for _, f := range all {
		if f.Kind == "queue" && (f.Problem == poisonMessage || f.Problem == noConsumer) {
			f.CausedBy = cmp.Or(f.CausedBy, failedOn[f.Name])
		}
		if cause := c.likelyCause(f, known, ofQueue); known[cause] {
			f.CausedBy = cause
		}
		if flow := f.CausedBy.Name; f.CausedBy == StoppedFlow(flow) && !known[f.CausedBy] {
			known[f.CausedBy] = true
			list = append(list, newFinding(false, "flow", flow, flowStopped, "use START FLOW("+mqsc.Quote(flow, nil)+")"))
		}
		list = append(list, f)
	}
	return list
}

// likelyCause returns what would explain a finding, if it is a finding too.
func (c *causes) likelyCause(f Finding, known map[Ref]bool, ofQueue map[string]Ref) Ref {
	m := c.e.Manager
	switch diskFull := (Ref{"queue manager", m.Name(), diskFull}); {
	case f.CausedBy.Kind == "flow":
		return Ref{"flow", f.CausedBy.Name, failedToStart}
	case f.Problem == refusal(mqi.MQRC_Q_SPACE_NOT_AVAILABLE) && known[diskFull]:
		return diskFull
	case f.Problem == refusal(mqi.MQRC_STORAGE_NOT_AVAILABLE), f.Problem == treeFull:
		return memoryFinding(m)
	case (f.Problem == paused || f.Problem == heldUp && f.Name == qmgr.PublicationQueue) && m.Alarm.Refuses(alarm.Backlog):
		return memoryFinding(m)
	case f.Kind == "object" && refusingProblems[f.Problem] != "":
		return Ref{"queue", holdingQueue(m, f.Name), refusingProblems[f.Problem]}
	case f.Kind == "channel" && f.Problem == retrying:
		if queue := QueueDef(m, c.transmissionQueue(f.Name)); queue != nil && queue.Get("GET") == "DISABLED" {
			return ofQueue[queue.Name]
		}
	case f.Kind == "queue" && (f.Problem == getDisabled || f.Problem == putDisabled):
		return Ref{"queue", f.Name, unavailable}
	case f.Problem == Hierarchy+"STARTING", f.Problem == Unconfirmed, f.Problem == ResendWaits:
		return c.byQueue[f.Name].Ref // the transmission queue has the neighbor's name
	}
	return Ref{}
}

// memoryFinding identifies the finding about the present or a recent memory alarm.
func memoryFinding(m *qmgr.Manager) Ref {
	if level := m.Alarm.Last().Level; level != alarm.Normal {
		return Ref{"queue manager", m.Name(), MemoryAlarm + level.String()}
	}
	return Ref{"queue manager", m.Name(), MemoryWasShort}
}

// holdingQueue returns the local queue that a name leads to, as far as definitions say.
func holdingQueue(m *qmgr.Manager, name string) string {
	switch last := m.TraceName("", name).Last; {
	case last == nil:
		return name
	case last.Kind == "QREMOTE":
		return cmp.Or(strings.TrimSpace(last.Get("XMITQ")), last.Get("RQMNAME"))
	default:
		return last.Name
	}
}

// maxCauseDepth is more than any chain of causes, such as that from a refusal over a full queue to a channel.
const maxCauseDepth = 8

// effectsByCause assigns each finding to the first cause of its chain. The keys are indexes of all.
func effectsByCause(all []Finding) (effects map[int][]Finding, isEffect map[int]bool) {
	index := map[Ref]int{}
	for i, f := range slices.Backward(all) {
		index[f.ref()] = i
	}
	effects, isEffect = map[int][]Finding{}, map[int]bool{}
	for i, f := range all {
		root := i
		for range maxCauseDepth {
			cause, found := index[all[root].CausedBy]
			if !found || all[root].CausedBy == (Ref{}) {
				isEffect[i] = root != i
				break
			}
			root = cause
		}
		if isEffect[i] {
			effects[root] = append(effects[root], f)
		}
	}
	return effects, isEffect
}

// Nested prepares an abridged list for display: effects appear only below their cause, which is severe if one of them is.
func Nested(list []Finding) (roots []Finding) {
	isEffect := map[Ref]bool{}
	for _, f := range list {
		for _, effect := range f.Effects {
			isEffect[effect.ref()] = effect.Name != ""
		}
	}
	for _, f := range list {
		if !isEffect[f.ref()] {
			f.Severe = f.Severe || slices.ContainsFunc(f.Effects, func(effect Finding) bool { return effect.Severe })
			roots = append(roots, f)
		}
	}
	return severeFirst(roots)
}
