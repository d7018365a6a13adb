package recovery

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// A change of GroupRole acts at the next start, which may come after a command has changed the roles again. So an edit that only
// states the group's present role is taken over at once, while it still has no effect.

const rereadEvery = 500 * time.Millisecond

func (l *Link) keepReadingRole() {
	for clock.Sleep(l.ctx, l.clk, rereadEvery) {
		l.adoptEditedRole()
	}
}

func (l *Link) adoptEditedRole() {
	present := l.Status().Local.Role
	if string(present) == l.node.LinkSettings().Role {
		return
	}
	if edited, err := l.cfg.ReadRole(); err == nil && edited == present {
		l.node.SetLinkRole(string(edited))
	}
}

// recordEditedRole adopts and records a role that was edited in the settings. Call it in the leader's loop, before a command that changes
// the role.
func (l *Link) recordEditedRole() error {
	l.adoptEditedRole()
	return l.reviewSettings()
}
