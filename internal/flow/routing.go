package flow

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
)

// The nodes that direct a message without changing it.

func (n *node) passThrough(w *worker, a assembly) error { return w.propagate(n, "OUT", a) }

func (n *node) tryCatch(w *worker, a assembly) error {
	outer := w.catchers
	if n.wired("CATCH") {
		w.catchers++
	}
	err := w.propagate(n, "TRY", a)
	w.catchers = outer
	return w.catch(n, "CATCH", a, err)
}

func (n *node) throw(*worker, assembly) error {
	e := bip(n.Int("EXCNUM"), "exception thrown by a THROW node")
	e.Type, e.Inserts = "UserException", []esql.Insert{{Kind: esql.Character, Text: n.Get("EXCTEXT")}}
	return e
}

func (n *node) flowOrder(w *worker, a assembly) error {
	outer := w.continues
	w.continues = outer || n.wired("SECOND")
	err := w.propagate(n, "FIRST", a)
	w.continues = outer
	if err != nil {
		return err
	}
	return w.propagate(n, "SECOND", a)
}

// followRouterList removes one entry from the router list and continues at its label.
func (n *node) followRouterList(w *worker, a assembly) error {
	a.local = a.local.Clone()
	entries := slices.Collect(message.Children(message.Find(a.local, "Destination", "RouterList"), "DestinationData"))
	if len(entries) == 0 {
		return errors.New("there is no LocalEnvironment.Destination.RouterList.DestinationData; does CMPMODE include the LocalEnvironment?")
	}
	entry := entries[len(entries)-1]
	if n.Get("RTMODE") == "FIRST" {
		entry = entries[0]
	}
	entry.Detach()
	return w.routeToLabel(cmp.Or(message.Text(entry, "labelName"), message.Text(entry, "labelname")), a)
}

func (w *worker) routeToLabel(label string, a assembly) error {
	target := w.flow.labels[label]
	if target == nil {
		return bip(4218, "the flow has no LABEL node for %q", label)
	}
	return w.visit(target, target.passThrough, a)
}

func newTrace(n *node, found *graph.Findings) (handler, error) {
	if n.Get("TRDEST") == "NONE" {
		return n.passThrough, nil
	}
	pattern, err := esql.CompilePattern(strings.ReplaceAll(n.Get("TRTEXT"), `\n`, "\n"), esql.Options{Lenient: true})
	if err != nil {
		return nil, fmt.Errorf("TRTEXT: %w", err)
	}
	found.WarnESQL(n.Name, pattern.Warnings())
	return func(w *worker, a assembly) error {
		text, err := pattern.Expand(&newHost(w, n, a).run)
		if err != nil {
			return err
		}
		if spy := w.flow.engine.opt.Spy; spy != nil {
			spy.Note(w.flow.graph.Name, n.Name, "trace", text)
		} else if n.Get("TRDEST") == "LOG" {
			w.flow.log.Info().Str("node", n.Name).Msgf("BIP%d: %s", n.Int("TRNUM"), text)
		} else if err := w.flow.engine.writeTrace(text); err != nil {
			w.flow.reportError(n, err) // a trace must not fail the message
		}
		return n.passThrough(w, a)
	}, nil
}
