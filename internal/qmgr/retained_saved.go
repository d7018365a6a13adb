package qmgr

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Nonpersistent retained publications survive a clean stop if SYSTEM.RETAINED.PUB.QUEUE has NPMCLASS(HIGH).
// Those of MQTT clients, qmgrd publish and the console always do.

// applTypeSaved is the PutApplType of a nonpersistent retained publication that every clean stop saves, here and on other queue managers.
// It is above MQAT_USER_LAST, and subscribers never see it, because their copies have MQAT_QMGR_PUBLISH.
const applTypeSaved = 0x4D515454

func isAlwaysSaved(head []byte) bool { return msghead.PutApplType(head) == applTypeSaved }

// savesRetained reports whether a clean stop saves what the connection retains with a descriptor, whatever NPMCLASS says.
// qmgrd publish and the console are known by their names, because the MQI has no option for this. They can ask for a nonpersistent value.
func (c *Conn) savesRetained(given *mqi.MD) bool {
	isOwnTool := c.opt.ApplName == "qmgrd" || c.opt.ApplName == "qmgrd console"
	return c.opt.topicClient != nil || isOwnTool && given.Persistence == mqi.MQPER_PERSISTENCE_AS_Q_DEF
}

var errRetainedDuringStop = errors.New("a retained publication was replaced or cleared while they were being saved")

// closeStore saves or discards the nonpersistent retained publications, and closes the store.
func closeStore(m *Manager, mode store.StopMode) error {
	retained := m.subs.retain
	o := m.Lookup(ClassQueue, RetainedQueue)
	saves, high := mode != store.Preempt, o != nil && o.Queue != nil && o.Queue.savesNonpersistent()
	discarded := retained.Nonpersistent()
	var lost error
	if saves {
		discarded, lost = retained.Save(m.opt.Store, func(head []byte) bool { return high || isAlwaysSaved(head) })
	}
	m.Discarded(discard.Event{Reason: discard.Stopped, Count: discarded, Object: RetainedQueue, Detail: "nonpersistent retained publications"})
	m.opt.History.End() // it has the discards of the stop, and writes them while the store closes
	err := m.opt.Store.Close(mode, func(id store.QID) bool {
		if id != store.StashQID {
			return m.keepNonpersistent(id)
		}
		outdated := retained.SaveOutdated() // the store has ended its commits by now
		if outdated {
			lost = errRetainedDuringStop
		}
		return saves && !outdated
	})
	m.logLost(err)
	if lost == nil {
		return err
	}
	lost = &store.KeepError{Queues: []store.QID{store.StashQID}, Err: lost}
	m.logLost(lost)
	return errors.Join(err, lost)
}

// restoreRetained takes back the nonpersistent retained publications that the last stop has saved. Call it after every step of loading that
// can fail, so that a start that fails leaves them saved. It must not prevent a start.
func (subs *Subscriptions) restoreRetained() {
	m, wasHigh := subs.m, false
	err := subs.retain.Restore(m.opt.Store, m.opt.Clock.Now(), func(c *retain.Change) error {
		wasHigh = wasHigh || !isAlwaysSaved(c.Head)
		if rc := m.spillRetained(c); rc != 0 {
			return mqi.E("restore", RetainedQueue, rc)
		}
		return nil
	})
	if err != nil {
		m.opt.Log.Error().Str(obs.FieldAMQ, "AMQ7492E").Err(err).Str("queue", RetainedQueue).
			Msg("some or all of the nonpersistent retained publications that the last shutdown saved cannot be restored, and are lost")
	}
	if o := m.Lookup(ClassQueue, RetainedQueue); o != nil && o.Queue != nil && wasHigh && subs.retain.FirstRestored() > 0 {
		o.Queue.restored = true
	}
}
