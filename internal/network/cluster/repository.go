package cluster

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

// repository is the mutable state of the service, and the unit of work of the update in progress. Service.turn guards it.
type repository struct {
	s    *Service
	conn *session // opened on first use

	machines  map[string]*repos.Machine // by cluster
	senders   map[string]senderRecord   // by channel
	names     map[string]string         // channel names found for templates, by templateKey
	halted    map[string]bool           // cluster-receivers stopped by SUSPEND QMGR MODE(FORCE)
	refreshed map[string]int64          // by cluster: the Unix time of REFRESH CLUSTER REPOS(YES)

	changes      uint64 // Service.changes at the last scan
	scanned      time.Time
	reviewed     bool // the last scan's definitions have been checked for mistakes
	manual       []manualSender
	encoded      map[*objdef.Def]string
	applications repos.Records
	parts        map[[24]byte]*repos.Assembler // by origin

	writes map[string][]byte // nil deletes the key
	outbox []repos.Envelope
	heard  []string // names of the members from which a message arrived
	stale  bool     // the view is out of date
}

// update applies local definition changes, runs fn, commits everything in one unit of work and publishes a new view.
func (s *Service) update(fn func(*repository) error) error {
	old, next, err := s.updateInTurn(fn)
	if old != next {
		s.announce(old, next)
	}
	s.updated.raise()
	return err
}

func (s *Service) updateInTurn(fn func(*repository) error) (old, next *view, err error) {
	s.turn.Lock()
	defer s.turn.Unlock()
	if err := s.load(); err != nil {
		return nil, nil, err
	}
	r := s.repo
	if n := s.changes.Load(); n != r.changes {
		r.changes = n
		r.scan()
	}
	old = s.view.Load()
	if err = fn(r); err == nil {
		next, err = r.commit(old)
	}
	if err != nil {
		s.unload() // the next update starts again from what is stored
		return nil, nil, err
	}
	if next != old {
		s.view.Store(next)
		close(old.replaced)
	}
	return old, next, nil
}

// announce tells the channel engine and the watchers about a new view.
func (s *Service) announce(old, next *view) {
	for name, def := range next.senders {
		if was := old.senders[name]; def.defined && (was == nil || !was.defined) {
			def.health.Store(int32(healthOf(s.opt.Channels.SenderState(name))))
			if s.opt.Channels.AddSender(name); def.Next != "" {
				s.opt.Channels.StartSender(name) // completes an interrupted switch
			}
		} else if def.defined && def.retrying() && (was.Attrs != def.Attrs || was.fallback != def.fallback || slices.Contains(next.heard, def.QMgr)) {
			s.opt.Channels.StartSender(name) // the partner is back or its address has changed
		}
	}
	s.senderChanged.raise()
	s.notifyWatchers(old, next)
}

func (r *repository) session() (c *session, err error) {
	if r.conn == nil {
		r.conn, err = r.s.connect()
	}
	return r.conn, err
}

// commit ends the unit of work and returns the resulting view.
func (r *repository) commit(v *view) (*view, error) {
	if !r.stale && len(r.writes) == 0 && len(r.outbox) == 0 {
		return v, nil
	}
	v = r.buildView(v)
	r.stale, r.heard = false, nil
	if r.conn == nil && len(r.writes) == 0 && len(r.outbox) == 0 {
		return v, nil
	}
	c, err := r.session()
	if err != nil {
		return nil, err
	}
	for key, value := range r.writes {
		if err := c.SetState(stateTable, []byte(key), value); err != nil {
			return nil, err
		}
	}
	for _, e := range r.outbox {
		r.send(c, v, e)
	}
	r.writes, r.outbox = map[string][]byte{}, nil
	return v, c.Commit(c.ctx)
}

// step passes an event to the machine of a cluster and adds the effects to the unit of work.
func (r *repository) step(cluster string, e repos.Event) {
	m := r.machines[cluster]
	if m == nil {
		return
	}
	receivers := m.Own().Receivers()
	fx := m.Step(r.s.now(), e)
	r.s.formerReceivers.note(cluster, receivers, m.Own().Receivers())
	for _, change := range fx.Store {
		r.storeSet(cluster, change)
	}
	if fx.Local != nil {
		r.write(fx.Local, keyLocal, cluster)
	}
	r.outbox = append(r.outbox, fx.Send...)
	for _, text := range fx.Notices {
		r.s.notice(cluster, text)
	}
	for _, text := range fx.Warnings {
		r.s.warn("cluster %s: %s", cluster, text)
	}
}

func (r *repository) clusters() []string { return slices.Sorted(maps.Keys(r.machines)) }

// tick reports channel starts and the passing of time to the machines.
func (r *repository) tick() {
	v := r.s.view.Load()
	for _, def := range v.senders {
		if def.connected.Swap(false) {
			for _, m := range v.named(def.QMgr) {
				r.step(m.cluster, repos.Connected{QMID: m.QMID})
			}
		}
	}
	for _, cluster := range r.clusters() {
		r.step(cluster, repos.Tick{Waiting: func(a repos.Address) bool {
			def := r.senderTo(v, cluster, a)
			return def != nil && !def.available()
		}, Ignored: func(name string) bool { return name != "" && r.s.opt.Channels.SenderState(name).Ignored }})
	}
	r.checkQueues()
	r.review()
}

// idleTime returns how long tick has nothing to do, up to an hour.
func (r *repository) idleTime() time.Duration {
	if !r.reviewed {
		return 0
	}
	idle, now := time.Hour, r.s.now()
	for _, m := range r.machines {
		idle = min(idle, m.Due().Sub(now))
	}
	return idle
}

var errNotRunning = errors.New("the cluster repository is not running")
