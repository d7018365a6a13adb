package flow

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// output is an MQOUTPUT or MQREPLY node.
type output struct {
	node     *node
	mode     string // DESTMODE
	defaults destination
}

// destination holds the settings that a destination list can override, as MQSC values.
type destination struct {
	queue, manager, replyQueue, replyManager        string
	transaction, persistence, newMsgID, newCorrelID string
}

func newOutput(n *node) *output {
	o := &output{node: n, mode: n.Get("DESTMODE"), defaults: destination{
		queue: n.Get("QNAME"), manager: n.Get("QMNAME"), replyQueue: n.Get("REPLYQ"), replyManager: n.Get("REPLYQM"),
		transaction: n.Get("TRANMODE"), persistence: n.Get("PERSIST"), newMsgID: n.Get("NEWMSGID"), newCorrelID: n.Get("NEWCORID"),
	}}
	if n.Type == "MQREPLY" {
		o.mode = "REPLY"
	}
	return o
}

func (o *output) handle(w *worker, a assembly) error {
	mark := w.memory.Mark()
	m, err := w.outgoing(a.root)
	if err != nil {
		return err
	}
	destinations, err := o.destinations(w, a, &m.MD)
	if err != nil {
		return err
	}
	var written *esql.Node // nil if nothing would read it
	if o.node.wired("OUT") || w.spy != nil {
		a.local = a.local.Clone()
		written = message.Ensure(a.local, "WrittenDestination", "MQ")
		written.Clear()
	}
	for _, d := range destinations {
		md := m.MD
		o.adjust(&md, d)
		inSyncpoint := w.inSyncpoint(d.transaction)
		if !inSyncpoint {
			if err := w.settle(); err != nil {
				return err
			}
		}
		serial := w.serialToKeep(a, m.Data)
		options := o.putOptions(w, &md, d, serial.Valid && md.PutDate == w.origin.message.MD.PutDate)
		call := func() error { return w.session.move(serial, d.queue, d.manager, &md, options, m.Data) }
		if err := w.put(mover.Destination{Queue: d.queue, QMgr: d.manager}, o.mode != "QUEUE", len(m.Data), call); err != nil {
			return w.catchable(2667, err)
		}
		w.unrepeatable = w.unrepeatable || w.transactional && !inSyncpoint
		w.sent(inSyncpoint)
		if written != nil {
			recordDestination(written, d, &md)
		}
	}
	m.Data = nil
	w.memory.Restore(mark)
	return w.propagate(o.node, "OUT", a)
}

// outgoing builds a message to put. Unless the tree says otherwise, it is persistent if the input was.
func (w *worker) outgoing(root *esql.Node) (message.Message, error) {
	if root == w.tick { // it has neither an MQMD nor a body, which would be a mistake in any other tree
		root = root.Clone()
		message.AddPart(root, "MQMD")
	}
	m, err := message.Serialize(root, w.writeOptions())
	if m.MD.Persistence == mqi.MQPER_PERSISTENCE_AS_Q_DEF && w.persistent && message.Find(root, "MQMD", "Persistence") == nil {
		m.MD.Persistence = mqi.MQPER_PERSISTENT
	}
	return m, err
}

// sent notes an output. If it is part of the unit of work, MSGSOUT counts it after the commit.
func (w *worker) sent(inUnit bool) {
	if inUnit {
		w.session.tx.OnCommit(func() { w.flow.messagesOut.Add(1) })
	} else {
		w.flow.messagesOut.Add(1)
	}
	w.accounted = true
	w.got.settle()
	w.hadEffect = true
}

func (o *output) destinations(w *worker, a assembly, md *mqi.MD) ([]destination, error) {
	list := []destination{o.defaults}
	switch o.mode {
	case "REPLY":
		list[0].queue, list[0].manager = md.ReplyToQ, md.ReplyToQMgr
	case "LIST":
		var err error
		if list, err = o.destinationList(message.Find(a.local, "Destination", "MQ")); err != nil {
			return nil, err
		}
	}
	for _, d := range list {
		if d.queue == "" {
			return nil, fmt.Errorf("the message names no queue for DESTMODE(%s)", o.mode)
		}
		if err := w.checkDestination(d, md, o.mode != "QUEUE"); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (o *output) destinationList(mq *esql.Node) ([]destination, error) {
	var list []destination
	for data := range message.Children(mq, "DestinationData") {
		d := o.defaults
		if err := cmp.Or(d.override(mq.Child("Defaults")), d.override(data)); err != nil {
			return nil, err
		}
		list = append(list, d)
	}
	if len(list) == 0 {
		return nil, errors.New("there is no LocalEnvironment.Destination.MQ.DestinationData; does CMPMODE include the LocalEnvironment?")
	}
	return list, nil
}

var destinationWords = map[string]string{"yes": "YES", "true": "YES", "no": "NO", "false": "NO", "automatic": "AUTO", "asqdef": "QDEF"}

func (d *destination) override(data *esql.Node) error {
	for name, field := range map[string]*string{
		"queueName": &d.queue, "queueManagerName": &d.manager, "replyToQ": &d.replyQueue, "replyToQMgr": &d.replyManager,
	} {
		*field = cmp.Or(message.Text(data, name), *field)
	}
	for name, field := range map[string]*string{
		"transactionMode": &d.transaction, "persistenceMode": &d.persistence, "newMsgId": &d.newMsgID, "newCorrelId": &d.newCorrelID,
	} {
		text := message.Text(data, name)
		if word, ok := destinationWords[strings.ToLower(text)]; ok {
			*field = word
		} else if text != "" {
			return fmt.Errorf("%q is not a value of %s in a destination list", text, name)
		}
	}
	return nil
}

// adjust applies the node's settings to a message descriptor.
func (o *output) adjust(md *mqi.MD, d destination) {
	if o.node.Type == "MQREPLY" {
		md.MsgType = mqi.MQMT_REPLY
		if id := replyIdentifier(md); !id.IsZero() {
			md.CorrelID = id
		}
		if md.Report&mqi.MQRO_PASS_MSG_ID == 0 {
			md.MsgID = mqi.ID{}
		}
		md.Report, md.ReplyToQ, md.ReplyToQMgr = mqi.MQRO_NONE, "", ""
	}
	if o.node.Yes("REQUEST") {
		md.MsgType, md.MsgID = mqi.MQMT_REQUEST, mqi.ID{}
		if d.replyQueue != "" {
			md.ReplyToQ, md.ReplyToQMgr = d.replyQueue, d.replyManager
		}
	}
	switch d.persistence {
	case "YES":
		md.Persistence = mqi.MQPER_PERSISTENT
	case "NO":
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
	case "QDEF":
		md.Persistence = mqi.MQPER_PERSISTENCE_AS_Q_DEF
	}
}

// putOptions returns the options of a put. A message that is moved keeps even a blank put date, on which the keys of its calls depend.
func (o *output) putOptions(w *worker, md *mqi.MD, d destination, isMoved bool) int32 {
	var options int32 = mqi.MQPMO_NO_SYNCPOINT
	if w.inSyncpoint(d.transaction) {
		options = mqi.MQPMO_SYNCPOINT
	}
	if d.newMsgID == "YES" {
		options |= mqi.MQPMO_NEW_MSG_ID
	}
	if d.newCorrelID == "YES" {
		options |= mqi.MQPMO_NEW_CORREL_ID
	}
	switch context := o.node.Get("CONTEXT"); {
	case context == "NONE":
		return options | mqi.MQPMO_NO_CONTEXT
	case context == "DEFAULT":
		return options | mqi.MQPMO_DEFAULT_CONTEXT
	case context == "PASSALL" && (md.PutDate != "" || isMoved):
		return options | mqi.MQPMO_SET_ALL_CONTEXT
	}
	return options | mqi.MQPMO_SET_IDENTITY_CONTEXT
}

// replyIdentifier is the CorrelId that the reply to a request will have.
func replyIdentifier(request *mqi.MD) mqi.ID {
	if request.Report&mqi.MQRO_PASS_CORREL_ID != 0 {
		return request.CorrelID
	}
	return request.MsgID
}

func recordDestination(written *esql.Node, d destination, md *mqi.MD) {
	data := message.AddFolder(written, "DestinationData")
	data.AppendValue("queueName", esql.Char(d.queue))
	data.AppendValue("queueManagerName", esql.Char(d.manager))
	data.AppendValue("replyIdentifier", idValue(replyIdentifier(md)))
	data.AppendValue("msgId", idValue(md.MsgID))
	data.AppendValue("correlId", idValue(md.CorrelID))
	data.AppendValue("groupId", idValue(md.GroupID))
}

func idValue(id mqi.ID) esql.Value { return esql.Bytes(id[:]) }
