package daemon

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// earlyListener is a listener that was started before the start-up scripts ran, with its definition at that time.
type earlyListener struct {
	ports.Bound
	def     *objdef.Def
	deleted bool // a script has stopped it to delete it
}

func (up *startup) earlyListeners() (early []earlyListener) {
	for _, bound := range up.listeners.Bound() {
		for _, def := range up.qm.Definitions(bound.Name, qmgr.ClassListener) {
			early = append(early, earlyListener{Bound: bound, def: def})
		}
	}
	return early
}

// stopEarlyListener lets a script delete a listener that runs only because it was started before the scripts.
func (up *startup) stopEarlyListener(ctx context.Context, name string) error {
	for i, was := range up.early {
		if was.Name == name && !was.deleted && slices.Contains(up.listeners.Bound(), was.Bound) {
			up.early[i].deleted = true
			return up.runOwn(ctx, "STOP LISTENER('"+name+"')\n")
		}
	}
	return nil
}

// moveListeners restarts the early listeners whose address the scripts have changed. Otherwise the old address would serve
// until the next start. All stop first, because they may exchange their ports. It also restarts those that were deleted and defined again.
func (up *startup) moveListeners(ctx context.Context) error {
	var stop, start strings.Builder
	bound := up.listeners.Bound()
	for _, was := range up.early {
		for _, def := range up.qm.Definitions(was.Name, qmgr.ClassListener) {
			moved := listenerPort(def) != listenerPort(was.def) || def.Get("IPADDR") != was.def.Get("IPADDR") ||
				def.Get("BACKLOG") != was.def.Get("BACKLOG")
			runs := slices.ContainsFunc(bound, func(b ports.Bound) bool { return b.Name == was.Name })
			switch {
			case moved && !was.deleted && slices.Contains(bound, was.Bound):
				stop.WriteString("STOP LISTENER('" + was.Name + "')\n")
				fallthrough
			case was.deleted && !runs && def.Get("CONTROL") != "MANUAL":
				start.WriteString("START LISTENER('" + was.Name + "')\n")
			}
		}
	}
	return up.runOwn(ctx, stop.String()+start.String())
}
