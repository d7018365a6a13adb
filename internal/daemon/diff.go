package daemon

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
)

// scratchCommands returns the handlers for the copy on which qmgrd diff tries scripts. A feature that handles DEFINE, ALTER,
// DELETE or SET needs an entry here.
func (d *daemon) scratchCommands() []executor.Command {
	return slices.Concat(admin.Commands(), d.channels.ScratchCommands(), d.flows.ScratchCommands())
}
