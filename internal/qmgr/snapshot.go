package qmgr

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/events"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Read-only views for the packages above the core.

// Clock returns the queue manager's clock.
func (m *Manager) Clock() clock.Clock { return m.opt.Clock }

// Log returns the queue manager's logger.
func (m *Manager) Log() *zerolog.Logger { return m.opt.Log }

// User returns the user that the queue manager runs as.
func (m *Manager) User() string { return m.opt.User }

// ChangeLog returns the change log, which may be nil.
func (m *Manager) ChangeLog() *changelog.Log { return m.opt.Changes }

// Events returns what raises the queue manager's events.
func (m *Manager) Events() *events.Raiser { return m.events }

// Statistics returns the collector of statistics and accounting data.
func (m *Manager) Statistics() *statistics.Collector { return m.statistics }

// OwnerGroup returns the primary group of the queue manager's user, to which earlier releases granted the SYSTEM objects.
func (m *Manager) OwnerGroup() string { return m.opt.Group }

// QmgrDefault returns the initial value of CERTLABL or SSLKEYR, which depend on the name and the data directory.
func (m *Manager) QmgrDefault(keyword string) string { return newQmgrValue(m, keyword) }

// Status is the state of a queue manager, in the words of DISPLAY QMSTATUS.
type Status struct {
	State, ChannelInitiator, CommandServer string

	Dir         string
	Started     time.Time
	Connections int
	Store       store.Stats

	Awaited []Application // the connections that a quiesce waits for; empty until a stop begins
}

// Application identifies the program of a connection.
type Application struct {
	ApplName, User, Channel, ConnName string
	PID                               int
}

// Status returns the current state.
func (m *Manager) Status() Status {
	var awaited []Application
	if m.state.Load() == stateQuiescing {
		for _, c := range m.conns.sorted() {
			own := c.opt.ApplType == mqi.MQAT_QMGR && c.opt.Channel == "" // such as the command server, which ends by itself
			if c.delaysQuiesce() && !own {
				awaited = append(awaited, Application{c.opt.ApplName, c.who.User, c.opt.Channel, c.opt.ConnName, c.opt.PID})
			}
		}
	}
	return Status{State: stateNames[m.state.Load()], Awaited: awaited, ChannelInitiator: m.partStatus(PartChannels),
		CommandServer: m.partStatus(PartCommandServer), Dir: m.opt.Dir, Started: m.startedAt,
		Connections: len(m.conns.list()), Store: m.opt.Store.Stats()}
}

// Subscription returns a SUB object's entry in the topic tree, or nil. The caller must not change it.
func (o *Object) Subscription() *pubsub.Sub { return o.sub.Load() }

// ClientInstances lists the running instances of the wanted server-connection channels, in no order.
func (m *Manager) ClientInstances(wanted func(channel string) bool) []ChannelInstance {
	if h := m.conns.ClientHost(); h != nil {
		return h.Instances(wanted)
	}
	return nil
}

// TopicStatus returns one page of topic status and the position of the next page.
func (m *Manager) TopicStatus(f *pubsub.Filter, typ pubsub.StatusType, p pubsub.Page) ([]pubsub.Row, pubsub.Page) {
	return m.subs.tree.Status(f, typ, p)
}

// TreeCounts returns the numbers of topics and subscriptions in the topic tree.
func (m *Manager) TreeCounts() (topics, subscriptions int) {
	return m.subs.tree.Count(), m.subs.tree.SubCount()
}
