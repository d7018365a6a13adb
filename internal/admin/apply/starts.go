package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// startsWithQueueManager reports whether the next start would run a listener or a service. d may be nil.
func startsWithQueueManager(d *objdef.Def) bool {
	switch {
	case d == nil, objdef.SystemDefault(d), d.Get("CONTROL") != "QMGR" && d.Get("CONTROL") != "STARTONLY":
		return false
	case d.Kind == "SERVICE":
		return !objdef.Blank(d.Get("STARTCMD")) || d.Name == hosted.MQTTService
	}
	return d.Kind == "LISTENER" && d.Get("TRPTYPE") == "TCP"
}

// startNew starts the listeners and services that the plan makes start with the queue manager. These are its last steps, so that all
// restrictions are in effect when a port opens. It lists the others of the files that do not run. An undo starts nothing.
func (p *planner) startNew() {
	isNew := map[qmgr.Key]bool{}
	for _, c := range slices.Concat(p.byClass[objdef.ClassListener], p.byClass[objdef.ClassService]) {
		isNew[c.Key] = !startsWithQueueManager(c.live)
	}
	keys := slices.SortedFunc(maps.Keys(p.mentions), func(a, b qmgr.Key) int { // listeners come first, as at a start
		return strings.Compare(string(a.Class)+" "+a.Name, string(b.Class)+" "+b.Name)
	})
	for _, k := range keys {
		d := p.scratch.Definition(k)
		if !startsWithQueueManager(d) || p.isRunning(k) || p.isOperated(k) || !isNew[k] && !p.staysRunning(k) {
			continue
		}
		start := "START " + string(k.Class) + "(" + mqsc.QuoteString(k.Name) + ")"
		remedy := "run " + start
		if isNew[k] && p.restart != RestartNone && !p.NoAutoStart {
			refusal := p.addIfAllowed(&step{text: start, place: p.mentions[k].place}, start)
			if refusal == "" {
				continue
			}
			remedy = "the start is refused: " + refusal
		}
		item := unapplied.Item{Type: string(k.Class), Name: k.Name, Remedy: remedy,
			Text: fmt.Sprintf("%s(%s) is defined with CONTROL(%s), but does not run", k.Class, k.Name, d.Get("CONTROL"))}
		p.notInEffect = append(p.notInEffect, Unapplied{Item: item, InFiles: isNew[k], stopped: true})
	}
}

// isOperated reports whether the plan starts an object already, or the scripts stop it.
func (p *planner) isOperated(k qmgr.Key) bool {
	starts := func(s *step) bool {
		return s.command.Verb == "START" && s.command.Object == string(k.Class) && s.command.Name == k.Name
	}
	stops := func(o diff.Operation) bool {
		return o.Parsed.Verb == "STOP" && o.Parsed.Object == string(k.Class) && o.Parsed.Name == k.Name
	}
	return slices.ContainsFunc(p.steps, starts) || slices.ContainsFunc(p.operations, stops)
}

// notStarted returns the START commands that a failure has kept from running, and that the next apply will not plan again, because the
// commands that called for them have run.
func notStarted(steps []*step) (commands []string) {
	changed := map[[2]string]bool{} // whether the last step so far for an object has run
	for _, s := range steps {
		c := s.command
		object := [2]string{c.Object, c.Name}
		if c.Verb == "START" && !s.done && !s.repeated && !s.restarts && s.way != deployed && changed[object] {
			commands = append(commands, s.text)
		}
		changed[object] = s.done
	}
	return commands
}

// An undo waits this long for the program of a service that it has stopped. The DELETE that follows fails if the program still runs.
const (
	maxServiceEnd      = 30 * time.Second
	serviceEndInterval = 20 * time.Millisecond
)

// awaitServiceEnd does nothing unless the step has stopped a service.
func (s *Service) awaitServiceEnd(ctx context.Context, last *step) {
	if !last.done || last.command.Verb != "STOP" || last.command.Object != "SERVICE" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxServiceEnd)
	defer cancel()
	for s.isRunning(qmgr.Key{Class: objdef.ClassService, Name: last.command.Name}) && ctx.Err() == nil {
		clock.Sleep(ctx, s.manager.Clock(), serviceEndInterval)
	}
}
