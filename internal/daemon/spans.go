package daemon

import (
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/spans"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// spanExport connects the OpenTelemetry exporter. Messages are searched for a context only once some object has OTELTRAC(ON).
type spanExport struct {
	*process
	exporter *spans.Exporter
	absent   error // why exporter is nil
}

var spanClasses = []objdef.Class{qmgr.ClassQmgr, qmgr.ClassQueue}

func asksForSpans(def *objdef.Def) bool { return def != nil && def.Get("OTELTRAC") == "ON" }

// openSpans creates the exporter of spans. Call it before openStore, so that the spans of a quiesced stop are sent. Bad settings do not
// stop the start.
func (d *daemon) openSpans(context.Context) error {
	x, err := spans.New(spans.Options{QMgr: d.opt.Name, Version: Version, Endpoint: d.cfg.Collector, LoopbackOnly: d.loopbackOnly(),
		Forbidden: d.isolation(), Clock: d.clk, Log: d.log})
	d.spans = spanExport{d.process, x, err}
	if err == nil {
		d.metrics = append(d.metrics, x.Samples)
		d.atEnd(func() error { x.Close(); return nil })
	} else if !errors.Is(err, spans.ErrNoCollector) {
		d.log.Warn().Str(obs.FieldAMQ, "AMQ7090W").Msgf("no OpenTelemetry spans are exported: %v", err)
	}
	return nil
}

func (s *spanExport) addFeature(f *features) error {
	for _, class := range spanClasses {
		if s.absent != nil {
			executor.In(&f.options).AddChecks(executor.Check{Class: class, Remark: s.noEffect})
		} else {
			f.options.Hooks = append(f.options.Hooks, qmgr.ObjectHook{Class: class, Changed: s.changed})
		}
	}
	return nil
}

func (s *spanExport) noEffect(old, next *objdef.Def) []attr.Message {
	if !asksForSpans(next) || asksForSpans(old) {
		return nil
	}
	return []attr.Message{{ID: attr.MsgNoEffect, Inserts: []string{"OTELTRAC", s.absent.Error()}}}
}

func (s *spanExport) changed(_, next *objdef.Def) {
	if asksForSpans(next) && s.qm != nil { // start covers the changes made while the queue manager opens
		s.traces.Follow(s.exporter)
	}
}

// start applies the stored definitions.
func (s *spanExport) start(defs []*objdef.Def) {
	if s.exporter != nil {
		s.exporter.Attach(s.qm)
	}
	switch {
	case !slices.ContainsFunc(defs, asksForSpans):
	case s.exporter != nil:
		s.traces.Follow(s.exporter)
	default:
		s.log.Warn().Str(obs.FieldAMQ, attr.MsgNoEffect).Msgf("OTELTRAC is stored but has no effect: %v", s.absent)
	}
}

func (s *spanExport) observer() aggr.Observer {
	if s.exporter == nil {
		return nil
	}
	return s.exporter
}
