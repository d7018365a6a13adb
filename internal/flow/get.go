package flow

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// getter is an MQGET node.
type getter struct {
	node               *node
	md, result, output graph.Location
}

var getSyncpoint = map[string]int32{
	"YES": mqi.MQGMO_SYNCPOINT, "NO": mqi.MQGMO_NO_SYNCPOINT, "AUTO": mqi.MQGMO_SYNCPOINT_IF_PERSISTENT,
}

func newGetter(n *node) *getter {
	g := &getter{node: n, md: n.location("MQMDLOC"), result: n.location("RESLOC"), output: n.location("OUTLOC")}
	replacesBody := treeModes[n.Get("GENMODE")].root && g.output.Tree == "Root" && (n.Get("COPYMSG") != "ALL" || len(g.output.Path) == 0)
	n.polls, n.loops = replacesBody && !n.Yes("BYCORID") && !n.Yes("BYMSGID"), leadsBack(n)
	return g
}

// leadsBack reports whether the wires from a node's OUT terminal lead to that node.
func leadsBack(n *node) bool {
	seen := map[*node]bool{}
	for pending := slices.Clone(n.wires["OUT"]); len(pending) > 0 && !seen[n]; pending = pending[1:] {
		next := pending[0].target
		if next == nil || seen[next] {
			continue
		}
		seen[next] = true
		for _, wires := range next.wires {
			pending = append(pending, wires...)
		}
	}
	return seen[n]
}

func (g *getter) handle(w *worker, a assembly) error {
	queue, request, err := g.request(w, a)
	if err != nil {
		return err
	}
	var found bool
	err = w.outlast(func() (err error) {
		w.idle(func(ctx context.Context) { found, err = w.session.get(ctx, queue, request) })
		return err
	})
	if !found {
		err = cmp.Or(w.interrupted(), err)
	}
	if queue.name != g.node.Get("QNAME") { // messages can name more queues than MAXHANDS allows
		err = cmp.Or(err, w.session.closeQueue(queue))
	}
	if err != nil {
		return w.catchable(0, err)
	}
	if !found {
		return w.propagate(g.node, "NOMSG", a)
	}
	if !g.node.Yes("BROWSE") {
		w.removedPersistent = w.removedPersistent || request.MD.Persistence == mqi.MQPER_PERSISTENT
		defer w.noteRemoved(request, g.node.polls)()
	}
	if g.outsideSyncpoint(request) {
		w.hadEffect = true
		w.unrepeatable = w.unrepeatable || w.transactional
	}
	root, err := message.Parse(message.Message{MD: request.MD, Data: request.Data, Domain: g.domain(w.flow)})
	if len(request.Data) <= shortMessage { // a loop can hold many
		err = cmp.Or(err, w.admit(len(request.Data)))
	}
	if err == nil {
		a, err = g.merge(w, a, root)
	}
	if err == nil && !g.node.wired("WARNING") {
		err = request.Warning
	}
	if err != nil {
		g.setAside(w, request)
		return err
	}
	before, continues := w.got, w.continues
	w.continues = false // the second path would not have this message
	if request.Warning != nil {
		err = w.catch(g.node, "WARNING", a, request.Warning)
	} else {
		err = w.propagate(g.node, "OUT", a)
	}
	w.continues = continues
	if err == nil && !g.node.Yes("BROWSE") && !g.ignoresMessage() {
		return g.keepIfStranded(w, request, before)
	}
	if err != nil && g.stopWouldLose(w, request) {
		g.setAside(w, request)
	}
	return err
}

// ignoresMessage reports whether GENMODE asks the node only to remove a message.
func (g *getter) ignoresMessage() bool {
	return g.node.Get("GENMODE") == "NONE" && g.output.Tree != "Environment"
}

// outsideSyncpoint reports whether the node has removed its message for good.
func (g *getter) outsideSyncpoint(r *getRequest) bool {
	mode := g.node.Get("TRANMODE")
	automatic := mode == "AUTO" && r.MD.Persistence != mqi.MQPER_PERSISTENT
	return !g.node.Yes("BROWSE") && (mode == "NO" || automatic)
}

func (g *getter) stopWouldLose(w *worker, r *getRequest) bool {
	return w.endedByStop() && g.outsideSyncpoint(r) && w.survivesStop(unprotectedOf(r))
}

// domain does not let the MQRFH2 hide the BLOB that RESLOC names.
func (g *getter) domain(f *flow) string {
	return either(slices.Contains(g.result.Path, "BLOB"), g.node.Get("DOMAIN"), f.domainOf(g.node))
}

func (g *getter) request(w *worker, a assembly) (openQueue, *getRequest, error) {
	n, overrides := g.node, message.Find(a.local, "MQ", "GET")
	queue := openQueue{cmp.Or(message.Text(overrides, "QueueName"), n.Get("QNAME")), mqi.MQOO_INPUT_SHARED}
	options := getSyncpoint[n.Get("TRANMODE")]
	if n.Yes("BROWSE") {
		// Options that differ from an input node's give a separate handle, and so a separate browse cursor.
		queue.options, options = mqi.MQOO_BROWSE|mqi.MQOO_INQUIRE, mqi.MQGMO_BROWSE_FIRST
	}
	options |= mqi.MQGMO_WAIT | n.option("CONVERT", mqi.MQGMO_CONVERT)
	msgID, msgErr := g.match(w, a, "BYMSGID", "MsgId")
	correlID, correlErr := g.match(w, a, "BYCORID", "CorrelId")
	request := newGet(options, msgID, correlID)
	queue.options, request.admit = queue.options|w.flow.authority(), w.admit
	request.WaitMillis = int32(n.Int("WAITINT"))
	if wait, ok := esql.WholeAsInteger(message.Value(overrides, "MQGMO", "WaitInterval")).Int64(); ok {
		request.WaitMillis = int32(wait)
	}
	return queue, request, cmp.Or(msgErr, correlErr)
}

// match returns the identifier that an attribute asks to match, or zero.
func (g *getter) match(w *worker, a assembly, key, field string) (mqi.ID, error) {
	if !g.node.Yes(key) {
		return mqi.ID{}, nil
	}
	md, err := w.locate(a, g.md)
	if err == nil && message.Find(md, field) == nil {
		err = fmt.Errorf("%s(YES) needs %s.%s, which does not exist", key, g.node.Get("MQMDLOC"), field)
	}
	if err != nil {
		return mqi.ID{}, err
	}
	return message.ID(md, field)
}

// merge builds the output assembly from the input and the retrieved message.
func (g *getter) merge(w *worker, in assembly, retrieved *esql.Node) (assembly, error) {
	result, err := w.locate(newAssembly(retrieved), g.result)
	if err == nil && result == nil {
		err = fmt.Errorf("the retrieved message has no %s", g.node.Get("RESLOC"))
	}
	if err != nil {
		return in, err
	}
	out := assembly{g.copyMessage(in.root), in.local.Clone(), in.exceptions}
	if err := w.assignAt(out, g.output, result); err != nil {
		return in, err
	}
	return treeModes[g.node.Get("GENMODE")].choose(in, out), nil
}

// assignAt copies a result to an OUTLOC in out, whose trees must be the caller's own copies.
func (w *worker) assignAt(out assembly, at graph.Location, result *esql.Node) error {
	target := cmp.Or(w.tree(out, at), out.root)
	for _, name := range at.Path {
		if err := w.memory.Expand(target); err != nil {
			return err
		}
		if target = message.Ensure(target, name); target.Parent() == out.root {
			target.SetDomain(cmp.Or(target.Domain(), name))
		}
	}
	if err := w.memory.Assign(target, result); err != nil {
		return err
	}
	for part := out.root.First(); part != nil; part = part.Next() {
		part.SetDomain(cmp.Or(part.Domain(), part.Name))
	}
	return nil
}

func (g *getter) copyMessage(root *esql.Node) *esql.Node {
	mode := g.node.Get("COPYMSG")
	if mode == "NONE" {
		return message.NewRoot()
	}
	root = root.Clone()
	if mode == "HEADERS" && root.Last() != root.First() {
		root.Last().Detach()
	}
	return root
}
