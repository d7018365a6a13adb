package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

const clusterTransmitPrefix = "SYSTEM.CLUSTER.TRANSMIT."

// deviceQueue is the transmission queue from which IBM MQ sends each message to the MQTT client that it names as its queue manager.
const deviceQueue = "SYSTEM.MQTT.TRANSMIT.QUEUE"

// DeviceRemedy is the advice for messages that IsUnservedDeviceQueue holds.
const DeviceRemedy = "publish on a topic that the client subscribes to; for a queue manager, name another transmission queue"

// IsUnservedDeviceQueue reports whether a queue is IBM's for puts to one MQTT client, and no channel or application reads it.
func (e *Examiner) IsUnservedDeviceQueue(name string) bool {
	if name != deviceQueue {
		return false
	}
	o := e.Manager.Lookup(qmgr.ClassQueue, name)
	return o != nil && o.Queue != nil && o.Queue.Use().Inputs == 0 && len(e.senders(name, false)) == 0
}

// NextHop says which queue manager a transmission queue's running channel has reached, or returns "".
// followed says that the caller shows the rest of the route.
func (e *Examiner) NextHop(queue, destination string, followed bool) string {
	if destination == "" {
		return ""
	}
	if group := e.Manager.Group(); queue == xmitq.IGQQueue && group != nil && group.IsAbsent(destination) {
		return fmt.Sprintf("member %s is not active, so the message waits for it", destination)
	}
	name := e.senderFor(queue, destination)
	if name == "" {
		return ""
	}
	switch partner, address := e.Channels.PartnerOf(name); partner {
	case "":
		return ""
	case destination:
		text := fmt.Sprintf("channel %s is connected to %s at %s", name, partner, address)
		if !followed {
			text += "; qmgrd explain there shows the rest"
		}
		return text
	default:
		return fmt.Sprintf("channel %s is connected to %s at %s, not to %s, so %[2]s must forward the message or have an alias of "+
			"that name", name, partner, address, destination)
	}
}

// withNextRetry adds to the findings of retrying channels when they try again.
func (e *Examiner) withNextRetry(list []Finding) []Finding {
	for i, f := range list {
		if f.Problem != retrying || e.Channels == nil {
			continue
		}
		if wait := e.Channels.NextRetry(f.Name).Sub(e.Manager.Clock().Now()); wait >= time.Second {
			list[i].Cause = fmt.Sprintf("%s; the next retry is in %v", strings.TrimSuffix(f.Cause, "."), wait.Truncate(time.Second))
		}
	}
	return list
}

// ofBatchesInDoubt reports the channels that are down with an unconfirmed batch. A running channel resolves its own.
func (e *Examiner) ofBatchesInDoubt(channels []Channel, causes *causes) (list []Finding) {
	for _, c := range channels {
		down, isDown := causes.byName[c.Name]
		if e.Channels == nil || !isDown && c.Status != "INACTIVE" {
			continue
		}
		if partner, found := e.Channels.InDoubtWith(c.Name); found {
			f := newFinding(true, "channel", c.Name, batchInDoubt, partner+" has not confirmed it; the channel resolves it when it reconnects")
			f.CausedBy = down.Ref
			list = append(list, f)
		}
	}
	return list
}

// ChannelError words the error of a message channel, with its remedy.
func ChannelError(err error) string {
	if known, ok := err.(interface{ Remedy() string }); ok && known.Remedy() != "" {
		return err.Error() + ". " + known.Remedy()
	}
	return err.Error()
}

// senders returns, in no order, the channels that are defined for a transmission queue. For a cluster's, they are the
// cluster senders that have a problem. Only an administrator sees their errors.
func (e *Examiner) senders(queue string, admin bool) (list []Channel) {
	if e.Channels == nil {
		return nil
	}
	add := func(name string) {
		status, err := e.Channels.ChannelStatus(name)
		c := Channel{Name: name, Status: status}
		if err != nil && admin {
			c.LastError = ChannelError(err)
		}
		list = append(list, c)
	}
	if strings.HasPrefix(queue, clusterTransmitPrefix) {
		for _, name := range e.Channels.StalledSenders(queue) {
			add(name)
		}
		return list
	}
	for _, o := range e.Manager.Catalog().AppendMatching(nil, qmgr.ClassChannel, "") {
		if d := o.Def(); d != nil && d.Get("XMITQ") == queue {
			add(d.Name)
		}
	}
	return list
}

// whyUnsent says what keeps messages on a transmission queue. more is as for whyUnread. It returns "" if a new message would move.
func (e *Examiner) whyUnsent(q *qmgr.Queue, d *qmgr.Def, more int, admin bool) string {
	if d.Name == xmitq.IGQQueue && more == 0 {
		if members := WaitingMembers(e.Manager); members != "" {
			return members
		}
	}
	if e.IsUnservedDeviceQueue(d.Name) {
		const why = "puts to one MQTT client are not implemented, so its messages stay"
		if more > 0 { // explain has the remedy on a line of its own
			return why
		}
		return why + "; " + DeviceRemedy
	}
	channels := e.senders(d.Name, admin)
	running := slices.IndexFunc(channels, func(c Channel) bool { return c.Status == "RUNNING" })
	switch served := len(channels) == 0 && (strings.HasPrefix(d.Name, "SYSTEM.") || q.Use().Inputs > 0); {
	case more > 0 && (served || running >= 0):
		return ""
	case served: // by a cluster, a group or an application
		return "its messages wait for another queue manager"
	case running >= 0:
		return "channel " + channels[running].Name + " is slow, or waits for its partner; run qmgrd top there"
	case len(channels) == 0:
		return "no channel names it in XMITQ" + senderInOtherCase(e.Manager, d.Name)
	}
	var states []string
	for _, c := range channels {
		state := "channel " + c.Name + " is " + c.Status
		if c.LastError != "" {
			state += " (" + c.LastError + ")"
		}
		switch c.Status {
		case "STOPPED":
			state += "; run START CHANNEL"
		case "INACTIVE":
			state += whyNotTriggered(q, d, more)
		}
		states = append(states, state)
	}
	if strings.HasPrefix(d.Name, clusterTransmitPrefix) {
		return "the messages for some members wait: " + Some(states)
	}
	return Some(states)
}

func senderInOtherCase(m *qmgr.Manager, queue string) string {
	for _, o := range m.Catalog().AppendMatching(nil, qmgr.ClassChannel, "") {
		if d := o.Def(); d != nil && d.Get("XMITQ") != queue && strings.EqualFold(d.Get("XMITQ"), queue) {
			return fmt.Sprintf(", but channel %s has XMITQ('%s')", d.Name, d.Get("XMITQ"))
		}
	}
	return ""
}

func whyNotTriggered(q *qmgr.Queue, d *qmgr.Def, more int) string {
	switch why := q.TriggerObstacle(more); {
	case why == discard.None:
		return "; run START CHANNEL, or trigger it from the queue"
	case why == discard.TriggerUnanswered && more > 0:
		return ""
	case why == discard.TriggerUnanswered:
		return fmt.Sprintf(", and triggering has not started it; check TRIGDATA('%s'), and run START CHANNEL", d.Get("TRIGDATA"))
	default:
		return ", and " + because(why, triggerSettings(d, why))
	}
}

// stoppedSenders names the stopped channels of a queue whose gets are disabled, or returns "".
func (e *Examiner) stoppedSenders(d *qmgr.Def) string {
	var stopped []string
	if d.Get("USAGE") == "XMITQ" {
		for _, c := range e.senders(d.Name, false) {
			if c.Status == "STOPPED" {
				stopped = append(stopped, c.Name)
			}
		}
	}
	if stopped == nil {
		return ""
	}
	return "gets are disabled, and channel " + Some(stopped) + " is STOPPED; START CHANNEL enables them if STOP CHANNEL disabled them"
}
