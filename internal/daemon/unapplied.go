package daemon

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
)

// maxUnappliedWarnings keeps the status short after a change of many channels.
const maxUnappliedWarnings = 10

// unappliedSources lists the features that run with definitions from their start. qmgrd apply restarts them in this order, so
// that a channel starts with the new keys.
func (d *daemon) unappliedSources() []unapplied.Source {
	sources := []unapplied.Source{d.security.runningConnAuth, d.security.runningKeys, unapplied.Listeners}
	for _, set := range d.ownPorts {
		sources = append(sources, set.Running)
	}
	return append(sources, d.channels.Running, d.flows.Running, unapplied.Services, d.openClients.Running)
}

// unappliedFindings reports what is defined, but not in effect.
func (d *daemon) unappliedFindings() (list []diagnosis.Finding) {
	for _, item := range unapplied.Compare(&unapplied.Catalog{Live: d.qm}, d.unappliedSources()) {
		f := d.managerFinding(false, diagnosis.NotInEffect, item.String())
		switch {
		case item.Key() == unapplied.Keys && item.Obstacle != "":
			continue // sourceFindings has it as KeysUnreadable
		case item.Key().Class != unapplied.ClassSecurity:
			f.Kind, f.Name = strings.ToLower(item.Type), item.Name
		}
		list = append(list, f)
	}
	return limitWarnings(list, maxUnappliedWarnings, func(more int) string {
		return fmt.Sprintf("%d more changes are not in effect; qmgrd diff --drift lists all", more)
	})
}
