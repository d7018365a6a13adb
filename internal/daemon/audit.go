package daemon

import (
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// addAudit attaches the change log, the trace and the history.
func (p *process) addAudit(f *features) error {
	f.options.Changes, f.options.Trace, f.options.History = p.changes, &p.traces, p.history
	var warned sync.Once
	f.options.Hooks = append(f.options.Hooks, qmgr.ObjectHook{Class: qmgr.ClassSub, Changed: func(old, next *objdef.Def) {
		if old != nil || !attr.IsActivityTraceTopic(next.SubExtra().Topic) {
			return
		}
		warned.Do(func() {
			p.log.Warn().Str(obs.FieldAMQ, attr.MsgNoEffect).Msgf("subscription to %q: %s", next.SubExtra().Topic, attr.NoActivityTrace)
		})
	}})
	return nil
}

func (p *process) reportChangeLog(err error) {
	p.log.Warn().Str(obs.FieldAMQ, "AMQ8998W").Msg(err.Error())
}
