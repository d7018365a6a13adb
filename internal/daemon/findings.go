package daemon

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// The findings about the queue manager itself. The warnings of the status are made from these, so top and the console have each of them.

// joinTime is how long after a start the other instances and members have to join, before the status warns of their absence.
const joinTime = time.Minute

// ownFindings visits no queue or connection, because probes and systemd ask for the status often.
// ha is nil unless the queue manager is replicated.
func (d *daemon) ownFindings(ha *api.NativeHA) []diagnosis.Finding {
	stats := d.store.Stats()
	list := slices.Concat(d.warned(diagnosis.Quiescing, d.quiesceWarnings()...), d.listenerFindings())
	if d.controllerWarning != "" {
		list = append(list, d.warned(diagnosis.NoController, d.controllerWarning)...)
	}
	list = slices.Concat(list, d.security.findings(), d.unappliedFindings(), d.groupFindings(), d.standbyFindings(),
		d.warned(diagnosis.PublicationsHeld, d.heldPublicationWarnings()...))
	if err := d.isolation(); err != nil {
		list = append(list, d.warned(diagnosis.Rehearsal, err.Error())...)
	}
	list = slices.Concat(list, d.ha.findings(ha), diagnosis.OfDisk(d.opt.Name, stats, d.qm.DiskFull(), d.fileSystem()))
	if ha == nil { // the status of the instances has it
		remedy := "stop the queue manager and run qmgrd check " + d.opt.Name + ", then restore a backup or start with --accept-loss"
		list = append(list, damageFindings(d.managerFinding(false, "", ""), "the store", remedy, stats.Damaged, stats.Repairs)...)
	}
	return append(list, d.memoryFindings()...)
}

func (p *process) managerFinding(severe bool, problem, cause string) diagnosis.Finding {
	return diagnosis.Finding{Severe: severe, Kind: "queue manager", Name: p.opt.Name, Problem: problem, Cause: cause, Warning: cause}
}

// warned returns a finding about the queue manager for each warning.
func (p *process) warned(problem string, warnings ...string) (list []diagnosis.Finding) {
	for _, text := range warnings {
		list = append(list, p.managerFinding(false, problem, text))
	}
	return list
}

// warningsOf returns the warnings of the status.
func warningsOf(findings []diagnosis.Finding) (warnings []string) {
	for _, f := range findings {
		if f.Warning != "" {
			warnings = append(warnings, f.Warning)
		}
	}
	return warnings
}

func (d *daemon) othersHadTime() bool { return d.clk.Now().Sub(d.qm.Status().Started) >= joinTime }

func (d *daemon) groupFindings() []diagnosis.Finding {
	group, problem := d.qm.Group(), d.qm.GroupProblem()
	var warnings []string
	if group != nil {
		warnings = group.Warnings()
	}
	if problem != nil && (group == nil || len(warnings) > 0) { // a group that is closing has no warnings
		return diagnosis.GroupUnavailable(d.opt.Name, problem, warnings)
	}
	list := d.warned(diagnosis.GroupWarning, warnings...)
	if source, ok := group.(diagnosis.Source); ok && d.othersHadTime() {
		list = append(list, source.Findings(false)...)
	}
	return list
}

func (d *daemon) standbyFindings() []diagnosis.Finding {
	if d.multi == nil {
		return nil
	}
	if instances, _ := qmdir.InstanceStatus(d.dir); len(instances) == 1 && d.othersHadTime() {
		return d.warned(diagnosis.NoStandby, "no standby instance is running; run strmqm -x "+d.opt.Name+" on another host")
	}
	return d.warned(diagnosis.StandbyNotReady, qmdir.StandbyWarnings(d.dir)...)
}

// damageFindings completes about, which has the kind and name of the store's owner.
func damageFindings(about diagnosis.Finding, subject, remedy string, damaged, repairs uint64) (list []diagnosis.Finding) {
	if damaged > 0 {
		f := about.WithWarning(fmt.Sprintf("the data is damaged in %s (records: %d); see AMQ7048W in its error log; %s",
			subject, damaged, remedy))
		f.Severe, f.Problem = true, diagnosis.DamagedData
		f.Cause = fmt.Sprintf("%d of the stored records cannot be read; see qmgrd log; %s", damaged, remedy)
		list = append(list, f)
	}
	if repairs > 0 {
		f := about.WithWarning(fmt.Sprintf("%s has repaired its data since it started (repairs: %d); check its disk", subject, repairs))
		f.Problem, f.Cause = diagnosis.DataRepaired, f.Warning
		list = append(list, f)
	}
	return list
}

// diskCheck is the latest size of the data directory's file system.
type diskCheck struct {
	running invariants.Turn
	latest  atomic.Pointer[vfs.Space]
}

// fileSystem returns the previous result while another caller asks, so that a stalled file system delays only one.
func (d *daemon) fileSystem() vfs.Space {
	if !d.opt.Embedded && d.diskCheck.running.TryLock() { // an embedded queue manager may have its files in memory
		defer d.diskCheck.running.Unlock()
		space, _ := vfs.SpaceOf(d.dir) // zero after an error
		d.diskCheck.latest.Store(&space)
	}
	if space := d.diskCheck.latest.Load(); space != nil {
		return *space
	}
	return vfs.Space{}
}
