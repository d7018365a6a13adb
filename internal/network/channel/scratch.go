package channel

import (
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// ScratchCommands returns the handlers for a executor.Scratch: DELETE CHANNEL with its checks, but without its effects.
func (e *Engine) ScratchCommands() []executor.Command {
	return []executor.Command{{Verb: "DELETE", Object: "CHANNEL", Run: func(r *executor.Request) *attr.Reply {
		d := e.commandTarget(r.Command().Name)
		if d == nil || r.Manager().Lookup(objdef.ClassChannel, d.name) == nil || deletesFreely(r, d) {
			return r.Builtin()
		}
		ch := e.channel(d.name)
		if refusal := e.checkDelete(r, ch); refusal != nil {
			if _, inDoubt := e.inDoubt(ch); inDoubt {
				r.Scratch().Doubt("the command can succeed once the batch in doubt has been resolved")
			}
			return refusal
		}
		if e.controlOf(ch).Stopped && d.typ.sends() {
			r.Scratch().Doubt("deleting a stopped channel can restore GET and TRIGGER of its transmission queue")
		}
		return r.Builtin()
	}}}
}
