package flow

import (
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// fanIn is an AGGREPLY node. This file has the work that runs in the unit of work of an input node.
type fanIn struct {
	*binding
	flow     *flow
	backlog  backlog
	deferred sync.Map // the CorrelIds of the replies that deferResult has backed out
}

var resultTerminals = map[aggr.Result]string{aggr.Completed: "OUT", aggr.TimedOut: "TIMEOUT", aggr.Unknown: "UNKNOWN"}

func (f *fanIn) handleReply(w *worker, a assembly) error {
	m, err := message.Serialize(message.KeepResponseHeader(a.root), w.writeOptions())
	switch {
	case err != nil:
		return err
	case isControlMessage(m.Data):
		return bip(4435, "a control message reached the IN terminal; a filter needs DOMAIN(XMLNSC) on its input node to recognise it")
	case m.MD.CorrelID.IsZero():
		return bip(4435, "reply %X from queue %s has no CorrelId; the back end must copy it from the request's MsgId", m.MD.MsgID[:], w.source)
	}
	f.store.NoteArrival(f.name, m.MD.CorrelID) // an earlier node may have set the CorrelId
	var outcome *aggr.Outcome
	_, deferred := f.deferred.LoadAndDelete(m.MD.CorrelID)
	match := either(deferred, aggr.Aggregator.ReplyLater, aggr.Aggregator.Reply)
	reply := aggr.Reply{MD: m.MD, Data: m.Data, Domain: m.Domain, Source: w.source}
	err = w.aggregate(f.binding, func(state aggr.Aggregator) {
		w.forgetTakenRecords()
		outcome = match(state, reply, time.Duration(f.node.Int("UNKTMO"))*time.Second)
	})
	if err != nil {
		return err
	}
	f.logDamage(outcome)
	f.logUnknown(outcome)
	if resultTerminals[outcome.Result] == "" { // the reply is stored
		w.accounted, w.attempt.inconclusive = true, true
		return nil
	}
	if outcome.Result == aggr.Completed {
		w.persistent = w.persistent || outcome.Persistent()
		f.consumed(w, outcome.Replies[:len(outcome.Replies)-1])
		a.root = outcomeMessage(outcome)
		hasVariables := w.environment.First() != nil || a.local.First() != nil // a timeout thread would not have them
		if f.node.Get("TRANMODE") == "YES" && !hasVariables {
			outer, id := w.onDeferral, m.MD.CorrelID
			w.onDeferral = func() { f.deferred.Store(id, true) }
			defer func() { w.onDeferral = outer }()
		}
	}
	before := w.pathEnds // what the last reply has caused so far does not account for the others
	w.pathEnds = pathEnds{}
	err = f.propagate(w, outcome, a.withRequest(outcome.Caller))
	if err != nil {
		if !w.accounted {
			for _, r := range outcome.Replies[:len(outcome.Replies)-1] {
				w.abandoned = append(w.abandoned, unprotected{Reply: f.withSource(r), source: f.timeoutQueue()})
			}
		}
		w.accounted = w.accounted || before.accounted
		return err
	}
	err = f.account(w, outcome)
	if err != nil {
		w.session.tx.Fail(err) // no error path may commit the end of the aggregation
	}
	w.accounted = true
	return err
}

// propagate runs the paths of an outcome's terminal.
func (f *fanIn) propagate(w *worker, o *aggr.Outcome, a assembly) error {
	outer := w.hasResult
	defer func() { w.hasResult = outer }()
	if o.Result != aggr.Unknown || w.origin.kind == noOrigin { // an unknown reply that has just arrived is an input like any other
		input := w.origin
		defer func() { w.origin = input }()
		w.origin = w.originOfOutcome(o)
	}
	w.hasResult, w.result = outer || o.Result != aggr.Unknown, o.ID
	defer w.session.causedBy(o.ID).End() // the MsgId of its stored requests, which the input message has caused
	return w.propagate(f.node, resultTerminals[o.Result], a)
}

// consumed notes stored replies that the invocation has taken.
func (f *fanIn) consumed(w *worker, replies []aggr.Reply) {
	if w.transactional {
		return
	}
	for _, r := range replies {
		w.consumed(f.timeoutQueue(), f.withSource(r))
	}
}

// withSource gives a reply the node's first input queue, unless its record names one. Persistent records do not.
func (f *fanIn) withSource(r aggr.Reply) aggr.Reply {
	if inputs := f.backlog.inputs; r.Source == "" && len(inputs) > 0 {
		r.Source = inputs[0].queue.name
	}
	return r
}

func (f *fanIn) handleControl(w *worker, a assembly) error {
	control, err := parseControl(w.memory, a.root, f.name)
	if err != nil {
		return err
	}
	stored := false
	err = w.aggregate(f.binding, func(state aggr.Aggregator) { stored = state.Control(control) })
	if w.accounted = w.accounted || stored; err == nil && !stored {
		f.flow.logf(zerolog.WarnLevel, f.node, "control message ignored: aggregation %X is already open or has ended", control.ID[:])
	}
	return err
}

func (f *fanIn) logDamage(o *aggr.Outcome) {
	if o.Damaged {
		f.flow.logf(zerolog.ErrorLevel, f.node, "BIP4430: a record of aggregation %X of %s is damaged or missing; the aggregation %s", o.ID[:], f.name,
			either(o.Result == aggr.Nothing, "waits for a repair, its deadline or RESOLVE AGGR", "ends with its intact replies"))
	}
}

func (f *fanIn) logUnknown(o *aggr.Outcome) {
	if o.Result != aggr.Held && o.Result != aggr.Unknown {
		return
	}
	id := o.Replies[0].MD.CorrelID[:]
	if o.NoControl {
		f.flow.logf(zerolog.WarnLevel, f.node, "BIP4429: reply %X matches a request whose control record is missing", id)
	}
	switch {
	case o.Result == aggr.Held:
		f.flow.logf(zerolog.InfoLevel, f.node, "BIP4413: unknown reply %X is stored until its timeout", id)
	case f.node.wired("UNKNOWN"):
		f.flow.logf(zerolog.InfoLevel, f.node, "unknown reply %X goes to the UNKNOWN terminal", id)
	default:
		f.flow.logf(zerolog.WarnLevel, f.node, "reply %X is unknown, and the UNKNOWN terminal is not wired", id)
	}
}

// outcomeMessage builds the message for the terminal of an outcome: the unknown reply, or a folder for each reply.
func outcomeMessage(o *aggr.Outcome) *esql.Node {
	if o.Result == aggr.Unknown {
		return replyTree(o.Replies[0])
	}
	root := message.NewRoot()
	root.First().AppendValue("ReplyIdentifier", idValue(o.ReplyID))
	root.First().AppendValue("Persistence", esql.Bool(o.Persistent() || len(o.Replies) == 0))
	body := message.AddPart(root, message.AggregateBody)
	for _, reply := range o.Replies {
		reply.MD.Expiry = mqi.MQEI_UNLIMITED
		body.Append(replyTree(reply)).Name = reply.Folder
	}
	return root
}

func replyTree(r aggr.Reply) *esql.Node {
	// A reply with a malformed header still has a tree, with the header in a BLOB body.
	root, _ := message.Parse(message.Message{MD: r.MD, Data: r.Data, Domain: r.Domain})
	return root
}
