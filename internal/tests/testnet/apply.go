package testnet

import (
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

// Apply returns the report of qmgrd apply for a script.
func (n *Node) Apply(script string, mode apply.Mode, prune bool) *apply.Report {
	n.t.Helper()
	request := apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: mode, Prune: prune, ID: "test"}
	return postJSON[apply.Report](n, "apply", request)
}

// Undo returns the report of qmgrd changes --undo.
func (n *Node) Undo(request apply.UndoRequest) *apply.Report {
	n.t.Helper()
	return postJSON[apply.Report](n, "undo", request)
}
