package flow

import (
	"maps"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/attr"
)

// ScratchCommands returns the handlers that edit flows on one executor.Scratch. They know which flows run now.
func (e *Engine) ScratchCommands() (list []executor.Command) {
	scratch := New(e.opt)
	e.mu.Lock()
	scratch.flows = maps.Clone(e.flows)
	e.mu.Unlock()
	for _, c := range scratch.Commands() {
		if c.Verb == "DEFINE" || c.Verb == "ALTER" || c.Verb == "DELETE" {
			c.Run = func(r *executor.Request) *attr.Reply {
				e.admin.Lock() // no flow starts while its state is read
				defer e.admin.Unlock()
				scratch.qm = r.Manager()
				return scratch.edit(r)
			}
			list = append(list, c)
		}
	}
	return list
}
