package daemon

import (
	"context"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm/gauge"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The memory alarm of a queue manager that has its process to itself, and how it is reported.

// measureMemory starts the gauge, which also keeps the garbage of the start within the limit.
func (d *daemon) measureMemory() {
	if !d.opt.Embedded || d.opt.Temporary != nil && d.opt.Temporary.Confined {
		d.gauge = gauge.Start()
		d.alarm = &d.gauge.Alarm
	}
	if d.opt.Alarm != nil {
		d.gauge, d.alarm = nil, d.opt.Alarm
	}
	if d.alarm != nil {
		d.metrics = append(d.metrics, d.memorySamples)
	}
}

// armMemoryAlarm comes when everything has been loaded, and before the first client.
func (d *daemon) armMemoryAlarm(context.Context) error {
	if d.gauge == nil {
		return nil
	}
	if err := membudget.Host().Err; err != nil {
		d.log.Warn().Msg(unreadableLimit(err))
	}
	if membudget.Short() { // the last reading includes what loading needed
		d.alarm.Collect()
	}
	d.alarm.Doubt() // which returns the garbage of loading to the system
	disarm := d.gauge.Arm(gauge.Options{Off: d.cfg.NoMemoryAlarm, Changed: d.logMemoryLevel, Trim: d.trimMemory})
	d.atEnd(func() error { disarm(); return nil })
	return nil
}

func (d *daemon) trimMemory() {
	d.qm.Topics().Trim()
	for _, o := range d.qm.Catalog().AppendMatching(nil, qmgr.ClassQueue, "") {
		if o.Queue != nil {
			o.Queue.Trim()
		}
	}
}

func unreadableLimit(err error) string {
	return fmt.Sprintf("%v; if there is one, set HeapLimit in qm.ini to 70%% of it, because the system can kill the queue manager", err)
}

func (d *daemon) logMemoryLevel(r alarm.Reading) {
	if r.Level == alarm.Normal {
		d.log.Info().Stringer("memory", r.Level).Msg(r.String())
		return
	}
	d.log.Warn().Stringer("memory", r.Level).Msg(alarmText(r))
}

func alarmText(r alarm.Reading) string {
	effect := r.Level.Refused() + " fail with 2071"
	switch {
	case r.Off:
		effect = "nothing is refused, because of MemoryAlarm=NO in qm.ini"
	case !r.Limited:
		effect = "new topics, retained publications and MQTT clients can fail with 2071"
	}
	return fmt.Sprintf("%v; %s; %s (qmgrd help MemoryAlarm)", r, effect, alarm.Remedy)
}

func (d *daemon) memoryFindings() (list []diagnosis.Finding) {
	if d.alarm == nil { // the memory is that of another program
		return nil
	}
	if err := membudget.Host().Err; err != nil {
		list = d.warned(diagnosis.MemoryLimitUnknown, unreadableLimit(err))
	}
	r := d.alarm.Last()
	refusals, last := d.alarm.Refusals()
	switch {
	case r.Level != alarm.Normal:
		return append(list, d.managerFinding(true, diagnosis.MemoryAlarm+r.Level.String(), alarmText(r)))
	case refusals > 0 && time.Since(last) <= discard.RefusalWindow:
		f := d.managerFinding(false, diagnosis.MemoryWasShort, fmt.Sprintf("%d calls have failed with 2071 since the start; now %v", refusals, r))
		f.Warning = "" // the status is about the present
		return append(list, f.LastSeen(time.Since(last)))
	case d.gauge != nil && r.Limited && membudget.Short():
		return append(list, d.warned(diagnosis.MemoryLow, fmt.Sprintf("%v, and refuses work from %d MiB; %s", r, r.FullAt>>20, alarm.Remedy))...)
	case d.gauge != nil && !r.Limited:
		return append(list, d.warned(diagnosis.MemoryLow, memoryWarnings(membudget.Live(), membudget.Held(), membudget.Limit())...)...)
	}
	return list
}

// memoryWarnings ignores memory that is merely tight, since spilling is the ordinary answer to a backlog. held includes garbage.
func memoryWarnings(live, held, budget int64) []string {
	if live > budget/4*3 || held > budget && live > budget/3 {
		return []string{fmt.Sprintf("the process uses %d MiB of memory, and its budget is %d MiB; consume messages, run qmgrd topics, "+
			"or raise the budget", held>>20, budget>>20)}
	}
	return nil
}

func (d *daemon) memorySamples(emit func(obs.Sample)) {
	r := d.alarm.Last()
	refusals, _ := d.alarm.Refusals()
	sample := func(name, help string, counter bool, value int64) {
		emit(obs.Sample{Name: "qmgrd_memory_" + name, Help: help, Counter: counter, Labels: []string{"qmgr"}, Values: []string{d.opt.Name},
			Value: float64(value)})
	}
	sample("level", "The level of the memory alarm: 0 normal, 1 full, 2 crowded, 3 critical.", false, int64(r.Level))
	sample("used_bytes", "Memory that the queue manager cannot free.", false, r.Used)
	sample("full_bytes", "The use of memory from which the level is full.", false, r.FullAt)
	sample("limit_bytes", "The memory limit of the cgroup, or else the memory of the machine.", false, r.Limit)
	sample("refusals_total", "Calls and commands that the memory alarm has refused.", true, refusals)
}
