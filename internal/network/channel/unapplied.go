package channel

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// The attributes that an instance reads once for each connection.
var (
	readByAll = []string{"BATCHHB", "BATCHINT", "BATCHLIM", "BATCHSZ", "CERTLABL", "COMPMSG", "CONVERT", "DISCINT", "HBINT", "KAINT",
		"MAXMSGL", "MONCHL", "MREXIT", "MSGEXIT", "NPMSPEED", "RCVEXIT", "SCYEXIT", "SENDEXIT", "SEQWRAP", "SSLCIPH", "SSLPEER", "TRPTYPE",
		"USEDLQ", "XMITQ"}
	readBySender = slices.Concat([]string{"CONNAME", "LOCLADDR"}, readByAll)
	// A channel that waits for its next attempt has also chosen how long.
	readByRetrying = slices.Concat(readBySender, []string{"SHORTRTY", "SHORTTMR", "LONGRTY", "LONGTMR"})
	readByOthers   = slices.Concat(readByAll, []string{"MCAUSER", "MRRTY", "MRTMR", "PUTAUT", "SSLCAUTH"})
)

var errRestarted = (&kind{endedNormally.id, wire.CodeUserClosed, mqi.MQRCCF_CHANNEL_CLOSED, ""}).
	because("it restarts with its new definition")

// stored returns the object that the definition is from. That is nil for a cluster sender, which follows its partner's definition.
func (d *definition) stored() *objdef.Def {
	def, _ := d.attrs.(*objdef.Def)
	return def
}

// Running is a unapplied.Source. Only the sending channels that have called their partners can be restarted.
func (e *Engine) Running(c *unapplied.Catalog) (runs []unapplied.Run) {
	for _, ch := range e.all() {
		for _, a := range e.agentsOf(ch) {
			st := a.snapshot()
			if st.startedWith == nil || a.stopping.Err() != nil {
				continue
			}
			now := c.Definition(unapplied.KeyOf(st.startedWith))
			switch {
			case now == nil || now == st.startedWith:
			case st.calls && a.typ.sends():
				runs = append(runs, e.runOfSender(ch, st, now))
			default:
				runs = append(runs, c.InstancesOf(st.startedWith, readByOthers, 1))
			}
		}
	}
	return runs
}

func (e *Engine) runOfSender(ch *channel, st status, now *objdef.Def) unapplied.Run {
	reading := unapplied.Reading{Then: st.startedWith, Now: now, Keywords: readBySender}
	if st.state == Retrying {
		reading.Keywords = readByRetrying
	}
	run := unapplied.Run{Key: unapplied.KeyOf(now), Read: []unapplied.Reading{reading}, Obstacle: e.obstacleToRestart(ch, st, definitionOf(now))}
	if now.Get("XMITQ") != st.startedWith.Get("XMITQ") {
		run.Interrupts = "messages stay on " + st.xmitQ
	}
	return run
}

// obstacleToRestart says why a sending channel must not be restarted with a definition, or is blank.
func (e *Engine) obstacleToRestart(ch *channel, st status, next *definition) string {
	record, inDoubt := e.inDoubt(ch)
	if inDoubt && st.state != Running { // a running channel completes its batch first
		return "a batch is in doubt with " + record.Partner + ", so it is not restarted"
	}
	if !next.calls() {
		return "it could not call its partner again, because CONNAME is blank"
	}
	if err := next.supported(); err != nil {
		return "it could not start again, because " + err.Error()
	}
	return ""
}

// restartCommand ends a calling sender after its batch, and starts its successor. It changes neither the channel's saved state
// nor its transmission queue. A STOP CHANNEL before the successor has started cancels that.
func (e *Engine) restartCommand(r *executor.Request, ch *channel, d *definition) *attr.Reply {
	ending, refusal := e.beginRestart(r, ch, d)
	if refusal != nil {
		return refusal
	}
	e.await(r.Context(), ending, stopWait)
	return outcome(r, nil)
}

// beginRestart returns the instances that it has told to restart. There is none if the channel has become inactive.
func (e *Engine) beginRestart(r *executor.Request, ch *channel, d *definition) (ending []*agent, refusal *attr.Reply) {
	ch.command.Lock()
	defer ch.command.Unlock()
	if e.controlOf(ch).Stopped {
		return nil, hosted.NoLongerRuns(ch.name)
	}
	for _, a := range e.agentsOf(ch) {
		st := a.snapshot()
		if !st.calls || !a.typ.sends() || a.stopping.Err() != nil {
			continue
		}
		if why := e.obstacleToRestart(ch, st, d); why != "" {
			return nil, outcome(r, endedAbnormally.because("%s", why))
		}
		ch.starts.Add(1)
		a.restart.Store(true)
		a.quiesce(errRestarted)
		ending = append(ending, a)
	}
	return ending, nil
}
