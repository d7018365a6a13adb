package qmgr

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A trigger monitor runs the program that a message names. So a partner without an identity cannot put to an initiation queue, and
// neither can anyone who passes on a message that has its mark.

// ErrInitiationQueue is the cause of MQRC_NOT_AUTHORIZED when such a partner's channel puts to one.
var ErrInitiationQueue = errors.New("a channel without an MCAUSER cannot put to an initiation queue")

// isInitiationQueue reports whether the target is a supplied initiation queue, or the INITQ of a local queue.
func (t target) isInitiationQueue() bool {
	m, name := t.q.m, t.q.obj.Name
	switch name {
	case "SYSTEM.CHANNEL.INITQ", "SYSTEM.DEFAULT.INITIATION.QUEUE", "SYSTEM.CICS.INITIATION.QUEUE":
		return true
	}
	_, wasNamed := m.initQs.Load(name)
	return wasNamed && !t.remote() && len(m.localQueues(func(q *Queue) bool { return q.cfg.Load().watch.initq == name })) > 0
}

// IsInitiationQueue reports whether a name is that of a local initiation queue.
func (m *Manager) IsInitiationQueue(name string) bool {
	o := m.Lookup(ClassQueue, name)
	return o != nil && o.Queue != nil && target{q: o.Queue}.isInitiationQueue()
}

// refuseInitiation logs that a message from a channel is kept off the target.
func (t target) refuseInitiation(channel string) mqi.RC {
	t.q.m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ9796W").Str("queue", t.q.obj.Name).Str("channel", channel).
		Msgf("a message for the initiation queue %s is refused: %s", t.q.obj.Name, partnermark.Explain(channel))
	return mqi.MQRC_NOT_AUTHORIZED
}
