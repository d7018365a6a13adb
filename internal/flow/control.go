package flow

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
)

// controlElement is the root element of a control message, and the marker of a fan-out in the LocalEnvironment.
const controlElement = "ComIbmAggregateControlNode"

const controlVersion = "1"

// controlMessage builds the message for the CONTROL terminal. It is persistent, like the state that it stands for.
func controlMessage(manager, name string, c *aggr.Control) *esql.Node {
	root := message.NewRoot()
	root.First().AppendValue("ReplyIdentifier", idValue(c.ReplyID))
	root.First().AppendValue("Persistence", esql.Bool(true))
	doc := message.AddFolder(message.AddPart(root, "XMLNSC"), controlElement)
	doc.AppendValue("Version", esql.Char(controlVersion))
	doc.AppendValue("QMgrName", esql.Char(manager))
	doc.AppendValue("AggregateName", esql.Char(name))
	doc.AppendValue("AggregateId", idValue(c.ID))
	doc.AppendValue("Timeout", esql.Int(max(0, c.Deadline-c.Created)/1000))
	doc.AppendValue("Created", esql.Int(c.Created))
	doc.AppendValue("Deadline", esql.Int(c.Deadline))
	doc.AppendValue("ReplyIdentifier", idValue(c.ReplyID))
	doc.AppendValue("Expect", esql.Int(int64(len(c.Requests))))
	if !c.Caller.IsZero() {
		doc.AppendValue("RequestIdentifier", idValue(c.Caller))
	}
	for _, r := range c.Requests {
		request := message.AddFolder(doc, "Request")
		request.AppendValue("Id", idValue(r.ReplyID))
		request.AppendValue("Folder", esql.Char(r.Folder))
	}
	return root
}

func isControlMessage(data []byte) bool { return bytes.HasPrefix(data, []byte("<"+controlElement)) }

func parseControl(memory *esql.Memory, root *esql.Node, name string) (*aggr.Control, error) {
	body := root.Last()
	if body != nil {
		if err := memory.Expand(body); err != nil {
			return nil, bip(4418, "the control message is malformed: %v", err)
		}
	}
	doc := message.Find(body, controlElement)
	if doc == nil {
		return nil, bip(4418, "the message is not a control message, or its input node does not have DOMAIN(XMLNSC)")
	}
	if other := message.Text(doc, "AggregateName"); other != name && other != "" {
		return nil, bip(4410, "the control message is for aggregate %q, not %q", other, name)
	}
	var c aggr.Control
	errs := make([]error, 5)
	c.ID, errs[0] = message.ID(doc, "AggregateId")
	c.ReplyID, errs[1] = message.ID(doc, "ReplyIdentifier")
	c.Created, errs[2] = strconv.ParseInt(message.Text(doc, "Created"), 10, 64)
	c.Deadline, errs[3] = strconv.ParseInt(message.Text(doc, "Deadline"), 10, 64)
	c.Caller, errs[4] = message.ID(doc, "RequestIdentifier")
	for request := range message.Children(doc, "Request") {
		id, err := message.ID(request, "Id")
		c.Requests, errs = append(c.Requests, aggr.Request{ReplyID: id, Folder: message.Text(request, "Folder")}), append(errs, err)
	}
	if errors.Join(errs...) != nil || c.ID.IsZero() || len(c.Requests) == 0 || message.Text(doc, "AggregateName") == "" ||
		message.Text(doc, "Version") != controlVersion || message.Text(doc, "Expect") != strconv.Itoa(len(c.Requests)) {
		return nil, bip(4418, "the control message has missing or invalid fields")
	}
	return &c, nil
}
