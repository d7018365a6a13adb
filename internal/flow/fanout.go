package flow

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
)

const maxTimeout = 999_999_999 // seconds

// fanOut is an AGGRCTL node.
type fanOut struct {
	*binding
	override graph.Location // TMOLOC
}

// handle runs the legs and then stores the aggregation. If a leg fails nothing is stored, even if the error is caught.
func (f *fanOut) handle(w *worker, a assembly) error {
	if a.local.Child(controlElement) != nil {
		return bip(4404, "the message has already passed an AGGRCTL node")
	}
	control, err := f.newControl(w, a)
	if err != nil {
		return err
	}
	wasTransactional, queuedBefore := w.transactional, w.callsQueued
	defer func() { w.transactional = wasTransactional }()
	if !w.request.IsZero() { // so that no reply can arrive before the aggregation is stored
		w.transactional = true
	}
	a.local = a.local.Clone()
	marker := message.AddFolder(a.local, controlElement)
	marker.AppendValue("AggregateName", esql.Char(f.name))
	marker.AppendValue("AggregateId", idValue(control.ID))
	w.fanOuts = append(w.fanOuts, control)
	err = w.propagate(f.node, "OUT", a)
	w.fanOuts = w.fanOuts[:len(w.fanOuts)-1]
	if err != nil {
		return err
	}
	if len(control.Requests) == 0 {
		w.flow.logf(zerolog.WarnLevel, f.node, "aggregation %s sent no requests, so nothing is stored", f.name)
		return nil
	}
	if w.callsQueued > queuedBefore { // HTTP requests are always under syncpoint, and their aggregation must not outlast their backout
		w.transactional = true
	}
	viaTerminal := w.flow.engine.compat && f.node.wired("CONTROL")
	err = w.aggregate(f.binding, func(state aggr.Aggregator) {
		if state.Request(control); !viaTerminal {
			state.Control(control)
		}
	})
	if err != nil || !viaTerminal {
		return err
	}
	return w.propagate(f.node, "CONTROL", newAssembly(controlMessage(w.flow.engine.qm.Name(), f.name, control)))
}

func (f *fanOut) newControl(w *worker, a assembly) (*aggr.Control, error) {
	seconds := float64(f.timeout)
	field, err := w.locate(a, f.override)
	if err != nil {
		return nil, err
	}
	if text := strings.TrimSpace(message.Text(field)); text != "" {
		if seconds, err = strconv.ParseFloat(text, 64); err != nil || !(seconds >= 0 && seconds <= maxTimeout) {
			return nil, fmt.Errorf("%s is %.40q; it must be 0 to %d seconds", f.node.Get("TMOLOC"), text, maxTimeout)
		}
	}
	origin := aggr.Origin{Context: w.traceContext, Queue: w.source, Began: w.flow.clock.Now()}
	control := &aggr.Control{ID: w.flow.engine.newID(), Created: origin.Began.UnixMilli(), Origin: origin}
	if seconds > 0 {
		control.Deadline = control.Created + int64(math.Ceil(seconds*1000))
	}
	caller, _ := httpmsg.Identifier(a.local) // a damaged one is reported by the HTTPREPLY node
	control.Caller = cmp.Or(caller, w.request)
	control.ReplyID, err = message.ID(a.root, "Properties", "ReplyIdentifier")
	return control, err
}

// fanOutOf returns the aggregation that a message's LocalEnvironment names.
func (w *worker) fanOutOf(a assembly) (*aggr.Control, error) {
	id, err := message.ID(a.local, controlElement, "AggregateId")
	i := slices.IndexFunc(w.fanOuts, func(c *aggr.Control) bool { return c.ID == id })
	if err != nil || i < 0 {
		return nil, bip(4405,
			"LocalEnvironment.%s is missing or damaged; a COMPUTE node whose CMPMODE includes the LocalEnvironment must copy it",
			controlElement)
	}
	return w.fanOuts[i], nil
}

// recordRequest is the AGGRREQ node.
func (n *node) recordRequest(w *worker, a assembly) error {
	control, err := w.fanOutOf(a)
	if err != nil {
		return err
	}
	requests := slices.Collect(message.Children(message.Find(a.local, "WrittenDestination", "MQ"), "DestinationData"))
	if call := message.Find(a.local, "WrittenDestination", "HTTP"); len(requests) == 0 && message.Find(call, "replyIdentifier") != nil {
		requests = append(requests, call)
	}
	if len(requests) == 0 {
		return bip(4428,
			"no request was sent for folder %s; wire this node after an MQOUTPUT node, or an HTTPREQ node with REPLYQ and no FOLDER",
			n.Get("FOLDER"))
	}
	for _, data := range requests {
		replyID, err := message.ID(data, "replyIdentifier")
		if err != nil || replyID.IsZero() {
			return bip(4428, "the request for folder %s has no reply identifier; with MQRO_PASS_CORREL_ID use NEWCORID(YES)", n.Get("FOLDER"))
		}
		control.Requests = append(control.Requests, aggr.Request{ReplyID: replyID, Folder: n.Get("FOLDER")})
	}
	return n.passThrough(w, a)
}
