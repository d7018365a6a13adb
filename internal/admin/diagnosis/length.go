package diagnosis

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// LengthLimit says what the MAXMSGL of its channel means for a put on a transmission queue, or returns "" if the message fits.
func (e *Examiner) LengthLimit(put *trace.Event) (text string, tooLong bool) {
	name := e.senderFor(put.Queue, put.DestinationQMgr)
	if name == "" {
		return "", false
	}
	limit, agreed := e.Channels.MaxLength(name)
	source := "its definition has"
	if agreed {
		source = "its two ends have agreed on"
	}
	switch {
	case limit > 0 && put.Bytes > limit:
		return fmt.Sprintf("channel %s cannot send it (reason 2218): it has %d bytes with its headers, and %s MAXMSGL(%d); %s",
			name, put.Bytes, source, limit, e.fateOfUnsent(name, put)), true
	case !agreed:
		return fmt.Sprintf("channel %s is not running, so its partner and that end's MAXMSGL are not known", name), false
	}
	return "", false
}

// senderFor returns the channel that would take a message from a transmission queue, or "". It prefers one that runs.
func (e *Examiner) senderFor(queue, manager string) string {
	if e.Channels == nil {
		return ""
	}
	names := e.Channels.SendersTo(queue, manager)
	slices.Sort(names)
	for _, name := range names {
		if status, _ := e.Channels.ChannelStatus(name); status == "RUNNING" {
			return name
		}
	}
	if len(names) == 0 {
		return ""
	}
	return names[0]
}

func (e *Examiner) fateOfUnsent(channel string, put *trace.Event) string {
	deadQueue := e.Manager.QmgrDef().Get("DEADQ")
	_, refusal := objdef.Availability(QueueDef(e.Manager, deadQueue))
	usesDeadQueue, fast := e.Channels.Disposal(channel)
	switch source := QueueDef(e.Manager, put.Queue); {
	case usesDeadQueue && (refusal == 0 || refusal == mqi.MQRC_Q_TYPE_ERROR): // it may be an alias
		return "it would go to the dead-letter queue " + deadQueue + " here, if that accepts it"
	case fast && !put.Persistent && source != nil && source.Get("NPMCLASS") != "HIGH":
		_, lastRefusal := objdef.Availability(QueueDef(e.Manager, qmgr.LastResortQueue))
		if usesDeadQueue && lastRefusal == 0 {
			return "it would go to " + qmgr.LastResortQueue + " here, because it is nonpersistent and there is no usable DEADQ"
		}
		return "it would be discarded here, because it is nonpersistent and the channel has no usable dead-letter queue"
	}
	return "it would block the channel, which has no usable dead-letter queue"
}

// QueueDef returns the definition of a queue, or nil.
func QueueDef(m *qmgr.Manager, name string) *qmgr.Def {
	if o := m.Lookup(qmgr.ClassQueue, name); o != nil {
		return o.Def()
	}
	return nil
}
