package flow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/waits"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Limits on the processing of one input message.
const (
	maxDepth  = graph.MaxNodes // nested node calls; only loops can exceed it
	maxVisits = 1_000_000      // node calls
	maxSleep  = 15 * time.Minute
)

// assembly is what travels along a wire. A node never changes these trees; it passes on copies.
type assembly struct{ root, local, exceptions *esql.Node }

func newAssembly(root *esql.Node) assembly { return assembly{root, esql.NewRoot(), esql.NewRoot()} }

// handler processes a message that arrives at an input terminal.
type handler func(w *worker, a assembly) error

// node is a node of a started flow.
type node struct {
	graph.Node
	label       string
	in, control handler
	caller      *caller            // of an HTTPREQ node
	wires       map[string][]*wire // by output terminal

	// What an unwired terminal means; see endPath.
	loops      bool // an MQGET node whose OUT terminal leads back to it
	polls      bool // an MQGET node that uses nothing of its input message
	fillsCache bool // a COMPUTE node that uses SHARED variables and ends its path

	messages, exceptions, nanos atomic.Int64
}

type wire struct {
	graph.Wire
	target   *node
	messages atomic.Int64
}

func (n *node) wired(terminal string) bool { return len(n.wires[terminal]) > 0 }

// exception is an error that has left the node that raised it.
type exception struct {
	node   *node
	cause  error
	caught *exception // the one on whose error path it was raised
	notice bool       // it only tells the FAILURE path of earlier failures
}

func (e *exception) Error() string { return "node " + e.node.Name + ": " + e.cause.Error() }

func (e *exception) Unwrap() error { return e.cause }

// bip returns an exception with the number that IBM's integration products use for the condition.
func bip(number int, format string, args ...any) *esql.Exception {
	return &esql.Exception{Type: "RecoverableException", Number: number, Severity: 3, Catalog: "BIPmsgs", Text: fmt.Sprintf(format, args...)}
}

// catchable turns a failed MQI call into an exception that an ESQL handler around PROPAGATE can catch.
func (w *worker) catchable(number int, err error) error {
	if mover.ClassOf(err) == mover.Outage && w.transactional && !w.unrepeatable { // the message returns to its queue, and waits there
		w.outage = err
	}
	if mover.ClassOf(err) == mover.Interrupted && mover.Reason(err) != mqi.MQRC_BACKED_OUT { // the call cannot be repeated
		w.outage = err
	}
	if _, rc := mqi.Reason(err); rc == mqi.MQRC_BACKED_OUT || w.aborted() != nil {
		return err
	}
	return bip(number, "%v", err)
}

// withException adds an error to the ExceptionList.
func (a assembly) withException(err error) assembly {
	label := ""
	if e, ok := errors.AsType[*exception](err); ok {
		label, err = e.node.label, e.cause
	}
	a.exceptions = a.exceptions.Clone()
	esql.AddException(esql.AddException(a.exceptions, bip(2230, "a node failed"), label), err, label)
	return a
}

// propagate runs the paths behind an output terminal, depth first.
func (w *worker) propagate(n *node, terminal string, a assembly) error {
	if w.spy != nil {
		defer w.spy.Propagate(n.Name, terminal, n.wired(terminal), Trees{a.root, a.local, a.exceptions, w.environment})()
	}
	if !n.wired(terminal) {
		w.endPath(n, terminal)
		return nil
	}
	roots, err := w.track(a)
	defer w.release(roots)
	if err != nil {
		return err
	}
	for _, wire := range n.wires[terminal] {
		wire.messages.Add(1)
		handle := wire.target.in
		if wire.ToTerm == "CONTROL" {
			handle = wire.target.control
		}
		if err := w.visit(wire.target, handle, a); err != nil {
			return err
		}
	}
	return nil
}

// visit runs one node. The node's own failure goes to its FAILURE terminal if that is wired.
func (w *worker) visit(n *node, handle handler, a assembly) error {
	if w.spy != nil {
		defer w.spy.Enter(n.Name)()
	}
	n.messages.Add(1)
	w.visits++
	w.depth++
	caller := w.chargeTo(n)
	defer func() {
		w.depth--
		w.chargeTo(caller)
	}()
	err := w.call(handle, a)
	if _, downstream := errors.AsType[*exception](err); err == nil || downstream {
		return err
	}
	err = w.raise(n, err)
	if n.Type == "AGGREPLY" || w.depth > maxDepth || w.visits > maxVisits {
		return err
	}
	return w.catch(n, "FAILURE", a, err)
}

func (w *worker) call(handle handler, a assembly) (err error) {
	defer w.memory.Restore(w.memory.Mark())
	defer func() {
		if p := recover(); p != nil {
			w.flow.log.Error().Bytes("stack", debug.Stack()).Msgf("panic in a message flow: %v", p)
			err = bip(2230, "internal error: %v", p)
		}
	}()
	switch {
	case w.depth > maxDepth:
		return fmt.Errorf("nodes are nested more than %d deep; does a loop never end?", maxDepth)
	case w.visits > maxVisits:
		return fmt.Errorf("one message passed through more than %d nodes; does a loop never end?", maxVisits)
	}
	if err := w.interrupted(); err != nil {
		return err
	}
	return handle(w, a)
}

// raise counts and logs the failure of a node.
func (w *worker) raise(n *node, cause error) error {
	if errors.Is(w.aborted(), waits.ErrDeadlock) {
		w.flow.logf(zerolog.WarnLevel, n, "the unit of work is backed out: %v", waits.ErrDeadlock)
	} else if w.flow.abort.Err() == nil && w.outage != errCongested {
		n.exceptions.Add(1)
		w.flow.reportError(n, cause)
	}
	if w.spy != nil && w.hasStoppedLoop(cause) {
		w.spy.Endless(n.Name, cause)
	}
	return &exception{node: n, cause: cause}
}

// catch sends a message and its error, if there is one, to a terminal. It returns the error if that is not possible.
func (w *worker) catch(n *node, terminal string, a assembly, err error) error {
	if err == nil || !n.wired(terminal) || w.aborted() != nil {
		return err
	}
	if w.depth == 0 {
		w.visits = 0 // the error path gets its own budget
	}
	if now := w.flow.clock.Now(); !w.extended && !now.Before(w.deadline) {
		w.deadline, w.extended = now.Add(w.flow.maxTime), true
	}
	if n == w.owner {
		w.attempt.fail(err)
	}
	failed := w.propagate(n, terminal, a.withException(err))
	if later, ok := errors.AsType[*exception](failed); ok {
		if earlier, ok := errors.AsType[*exception](err); ok && !earlier.notice {
			later.caught = earlier
		}
	}
	return failed
}

// aborted returns an error that no node may catch: STOP FLOW, a deadlock, an outage of the group, or half-written aggregation state.
func (w *worker) aborted() error {
	return cmp.Or(context.Cause(w.flow.abort), w.lockErr, w.outage, w.session.tx.Err())
}

// tree returns the tree in which a location starts.
func (w *worker) tree(a assembly, at graph.Location) *esql.Node {
	switch at.Tree {
	case "Root":
		return a.root
	case "Body":
		return a.root.Last()
	case "LocalEnvironment":
		return a.local
	case "Environment":
		return w.environment
	}
	return nil
}

// locate returns the element at a location, or nil. It parses a body that the path enters.
func (w *worker) locate(a assembly, at graph.Location) (*esql.Node, error) {
	n := w.tree(a, at)
	for _, name := range at.Path {
		if n == nil {
			break
		}
		if err := w.memory.Expand(n); err != nil {
			return nil, err
		}
		n = message.Find(n, name)
	}
	return n, nil
}

// location returns an attribute that validation has accepted. A blank one locates nothing.
func (n *node) location(key string) graph.Location {
	at, _ := graph.ParseLocation(n.Get(key))
	return at
}

// domainOf is the DOMAIN of a node that gets messages, or "" to leave the choice to the MQRFH2.
func (f *flow) domainOf(n *node) string {
	domain := n.Get("DOMAIN")
	return either(domain == "BLOB" && !f.needsBLOB, "", domain)
}
