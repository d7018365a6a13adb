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
	def *objdef.Def
}

func (up *startup) earlyListeners() (early []earlyListener) {
	for _, bound := range up.listeners.Bound() {
		for _, def := range up.qm.Definitions(bound.Name, qmgr.ClassListener) {
			early = append(early, earlyListener{bound, def})
		}
	}
	return early
}

// moveListeners restarts the early listeners whose address the scripts have changed. Otherwise the old address would serve
// until the next start. All stop first, because they may exchange their ports.
func (up *startup) moveListeners(ctx context.Context, early []earlyListener) error {
	var stop, start strings.Builder
	bound := up.listeners.Bound()
	for _, was := range early {
		for _, def := range up.qm.Definitions(was.Name, qmgr.ClassListener) {
			moved := listenerPort(def) != listenerPort(was.def) || def.Get("IPADDR") != was.def.Get("IPADDR")
			if moved && slices.Contains(bound, was.Bound) {
				stop.WriteString("STOP LISTENER('" + was.Name + "')\n")
				start.WriteString("START LISTENER('" + was.Name + "')\n")
			}
		}
	}
	return up.runOwn(ctx, stop.String()+start.String())
}
