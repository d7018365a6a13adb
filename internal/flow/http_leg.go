package flow

import (
	"cmp"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// enqueue is the HTTPREQ node as a leg. The request is always put under syncpoint, so nothing leaves before the fan-out commits.
func (c *caller) enqueue(w *worker, a assembly) error {
	folder := c.node.Get("FOLDER")
	control, err := w.fanOutOf(a)
	if err != nil && folder != "" {
		return err
	}
	mark := w.memory.Mark()
	request, err := c.newRequest(w, a)
	if err != nil {
		return err
	}
	record := httpcall.Record{Request: *request}
	if control != nil && (folder != "" || c.beforeAggrReq) {
		record.Deadline = cmp.Or(control.Deadline, httpcall.Never)
	}
	id, err := c.putRecord(w, &record)
	if err != nil {
		return err
	}
	w.sent(true)
	w.callsQueued++
	if folder != "" {
		control.Requests = append(control.Requests, aggr.Request{ReplyID: id, Folder: folder})
	}
	if c.node.wired("OUT") || w.spy != nil {
		a.local = a.local.Clone()
		written := message.Ensure(a.local, "WrittenDestination")
		written.Clear() // an AGGRREQ node must not record an earlier request
		data := message.AddFolder(written, "HTTP")
		data.AppendValue("RequestURL", esql.Char(request.URL))
		if folder == "" {
			data.AppendValue("replyIdentifier", idValue(id))
		}
	}
	w.memory.Restore(mark)
	return w.propagate(c.node, "OUT", a)
}

// leadsToAggrReq reports whether an AGGRREQ node may record the request of a leg: one that the leg's OUT terminal leads to, with no other
// request on the way. A COMPUTE or ROUTELBL node can continue at any label.
func (f *flow) leadsToAggrReq(leg *node) bool {
	var pending []*node
	for _, w := range leg.wires["OUT"] {
		pending = append(pending, w.target)
	}
	for seen := map[*node]bool{}; len(pending) > 0; pending = pending[1:] {
		n := pending[0]
		if n == nil || seen[n] {
			continue
		}
		seen[n] = true
		if n.Type == "AGGRREQ" {
			return true
		}
		if n.Type == "COMPUTE" || n.Type == "ROUTELBL" {
			pending = slices.AppendSeq(pending, maps.Values(f.labels))
		}
		for terminal, wires := range n.wires {
			for _, w := range wires {
				if terminal != "OUT" || !n.IsLeg() && n.Type != "MQOUTPUT" && n.Type != "MQREPLY" {
					pending = append(pending, w.target)
				}
			}
		}
	}
	return false
}

// putRecord queues a request, and returns its MsgId.
func (c *caller) putRecord(w *worker, record *httpcall.Record) (mqi.ID, error) {
	md := mqi.DefaultMD()
	md.MsgType, md.Format, md.CorrelID, md.ReplyToQ = mqi.MQMT_REQUEST, httpcall.RecordFormat, c.id, c.node.Get("REPLYQ")
	md.Persistence = either[int32](w.persistent || w.removedPersistent, mqi.MQPER_PERSISTENT, mqi.MQPER_NOT_PERSISTENT)
	if err := w.checkDestination(destination{queue: md.ReplyToQ}, &md, false); err != nil {
		return mqi.ID{}, err
	}
	if err := w.memory.Reserve(int64(len(record.Body))); err != nil {
		return mqi.ID{}, err
	}
	data := record.Encode()
	put := func() error { return w.session.putRequest(&md, data) }
	if err := w.put(mover.Destination{Queue: objdef.HTTPRequestQueue}, false, len(data), put); err != nil {
		return mqi.ID{}, w.catchable(2667, err)
	}
	return md.MsgID, nil
}

// putRequest puts a record through the only kind of handle that its queue accepts.
func (s *session) putRequest(md *mqi.MD, data []byte) error {
	if err := s.connect(); err != nil {
		return err
	}
	queue := openQueue{objdef.HTTPRequestQueue, mqi.MQOO_OUTPUT}
	if _, open := s.handles[queue]; !open {
		h, err := s.conn.OpenHTTPRequests(s.ctx, queue.options)
		if err != nil {
			return err
		}
		s.handles[queue] = h
	}
	pmo := mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_SYNCPOINT | mqi.MQPMO_NEW_MSG_ID | mqi.MQPMO_SYNC_RESPONSE | mqi.MQPMO_RESOLVE_LOCAL_Q
	err := mover.Failure(s.conn.Put(s.ctx, s.handles[queue], md, &pmo, data))
	switch mover.Reason(err) {
	case 0:
		s.load.notePut(&pmo, s.engine.qm.Name(), len(data))
	case mqi.MQRC_OBJECT_CHANGED, mqi.MQRC_Q_DELETED:
		_ = s.closeQueue(queue) // the next put opens it again
	}
	return err
}

// checkLegs reports the queues with which the flow's legs cannot work.
func (f *flow) checkLegs(found *graph.Findings) {
	e := f.engine
	for _, c := range f.legs() {
		if queue := c.node.Get("REPLYQ"); e.definition(objdef.ClassQueue, queue) == nil {
			found.Errorf(c.node.Name, "reply queue %s is not defined", queue)
		}
		if d := e.definition(objdef.ClassQueue, objdef.HTTPRequestQueue); d != nil && !holdsRequestsSafely(d) {
			found.Errorf(c.node.Name, "%s must be a predefined local queue with USAGE(NORMAL) that is not shared; "+
				"delete it, and START FLOW creates it again", d.Name)
		}
	}
}

// legs returns the HTTPREQ nodes that have REPLYQ.
func (f *flow) legs() (list []*caller) {
	for _, c := range f.callers {
		if c.node.IsLeg() {
			list = append(list, c)
		}
	}
	return list
}

// attachCallers prepares the HTTPREQ nodes of a flow that is about to start.
func (p *prepared) attachCallers() {
	if p.found.Failed() {
		return
	}
	for _, c := range p.callers {
		c.connect(&p.found)
		c.beforeAggrReq = c.node.IsLeg() && p.leadsToAggrReq(c.node)
	}
	legs := p.legs()
	if len(legs) > 0 {
		err := p.lease.define(p.engine.missingRequestQueue())
		if err == nil {
			err = p.engine.requests.load(p.lease.session)
		}
		if err != nil {
			p.found.Errorf(legs[0].node.Name, "%v", err)
		}
	}
	gone := func(id mqi.ID) bool { return !slices.ContainsFunc(legs, func(c *caller) bool { return c.id == id }) }
	if text := p.engine.describeLostRequests(p.graph.Name, gone); text != "" {
		p.found.Warnf("", "", "%s", text)
	}
}
