package repos

import "time"

const (
	firstRetry = 2 * time.Second
	maxRetry   = 10 * time.Minute

	// noticeTime is how long a channel to a removed member is kept, to tell it of the removal.
	noticeTime = 10 * time.Second

	day          = 24 * time.Hour
	warnSilence  = 2 * day
	maxSilence   = 90 * day
	silenceGrain = time.Hour

	// A member that must outbid its own set more than maxJumps times, each within twinMemory of the last, has a twin.
	maxJumps   = 3
	twinMemory = time.Hour
	twinPause  = time.Minute
)

// timers is the volatile state of the periodic work.
type timers struct {
	nextDigest  time.Time
	nextSilence time.Time
	rivals      bool // a peer may hold a stamp that blocks the local copy

	noticeEnds map[string]time.Time // by QMID

	jumps    int
	lastJump time.Time
	deferred Stamp // to outbid once twinPause is over
}

func (m *Machine) startTimers(now time.Time) {
	m.noticeEnds = map[string]time.Time{}
	spread := time.Duration(hash(m.own.Member, nil) % uint64(day-time.Hour))
	m.nextDigest, m.nextSilence = now.Add(time.Hour+spread), now.Add(silenceGrain)
}

func retryDelay(failures int) time.Duration { return min(firstRetry<<min(failures, 10), maxRetry) }

// retrySoon shortens the wait for a reply after a sign of life.
func (p *peer) retrySoon(now time.Time) {
	if soon := now.Add(firstRetry); p.pending != nil && p.pending.due.After(soon) {
		p.pending.due = soon
	}
}

// Due returns when the next Tick has work to do. Any step can change that. The time has passed if the machine needs every tick.
func (m *Machine) Due() time.Time {
	if m.leaving() || m.rivals && m.own.Full || m.deferred.blocks(m.own.Stamp) {
		return m.now
	}
	for _, c := range m.contacts {
		if m.removed(c.Member) {
			return m.now
		}
	}
	due := m.nextDigest
	if m.own.Full && m.nextSilence.Before(due) {
		due = m.nextSilence
	}
	for _, p := range m.order {
		if p.pending != nil && p.pending.due.Before(due) {
			due = p.pending.due
		}
	}
	return due
}

// Tick lets time pass. The caller sends one about every second from the time that Machine.Due returns.
type Tick struct {
	// Waiting reports whether messages for an address are held up on the transmission queue. They are not repeated.
	Waiting func(Address) bool
	// Ignored, if set, reports that the log already says why the partner of a manual sender does not reply.
	Ignored func(sender string) bool
}

func (e Tick) apply(m *Machine) {
	for _, p := range m.order {
		switch {
		case p.pending == nil || m.now.Before(p.pending.due):
		case e.Waiting(p.Address):
			p.pending.due = m.now.Add(firstRetry)
		default:
			p.replied = p.replied || e.Ignored != nil && e.Ignored(p.Sender)
			m.timeOut(p)
		}
	}
	if m.leaving() && len(m.order) == 0 {
		m.forget()
	}
	if !m.now.Before(m.nextDigest) {
		m.nextDigest = m.now.Add(day)
		m.digestAll()
	}
	if m.own.Full && !m.now.Before(m.nextSilence) {
		m.nextSilence = m.now.Add(silenceGrain)
		m.countSilence()
	}
	m.outbid(m.deferred)
	m.reportRivals()
	m.endNotices()
}

// endNotices drops the addresses of removed members, so that their channels end and waiting messages are dealt with.
func (m *Machine) endNotices() {
	if len(m.local.Marks) == 0 {
		return
	}
	for qmid, c := range m.contacts {
		switch end, begun := m.noticeEnds[qmid]; {
		case !m.removed(c.Member):
		case !begun:
			m.noticeEnds[qmid] = m.now.Add(noticeTime)
		case !m.now.Before(end):
			delete(m.contacts, qmid)
			delete(m.noticeEnds, qmid)
			m.localDirty = true // so that the caller sees a change
		}
	}
}

func (m *Machine) timeOut(p *peer) {
	if m.leaving() {
		m.discard(m.sets[p.QMID]) // the channel has delivered the empty set
		return
	}
	p.pending, p.digest = nil, true
	if p.failures++; p.Sender != "" && !p.replied && p.failures > 1 {
		m.warn("no reply over cluster-sender %s; check that the partner's cluster-receiver has CLUSTER(%s), "+
			"and that the partner can reach the CONNAME of the local cluster-receiver", p.Sender, m.cluster)
	}
}

// forget drops what a member that has left knew of the others.
func (m *Machine) forget() {
	for _, s := range m.Sets() {
		if s != m.own {
			m.discard(s)
		}
	}
	clear(m.contacts)
	if m.local.Synced {
		m.local.Synced, m.localDirty = false, true
	}
}

func (m *Machine) heard(qmid string) {
	if m.local.Silence[qmid] > 0 {
		delete(m.local.Silence, qmid)
		m.localDirty = true
	}
}

// countSilence adds one grain of running time, so that neither downtime nor a clock change removes a member.
func (m *Machine) countSilence() {
	for _, s := range m.Sets() {
		if s == m.own {
			continue
		}
		m.local.Silence[s.QMID] += silenceGrain
		m.localDirty = true
		switch silence := m.local.Silence[s.QMID]; {
		case silence >= maxSilence:
			m.warn("removing %s after %d days of silence; it rejoins by itself if it returns", s.QMID, silence/day)
			m.mark(s.QMID, Mark{Joins: s.Joins, Silent: true})
		case silence%warnSilence == 0 && m.Active(s):
			m.warn("%s has been silent for %d days; if it is gone, remove it with RESET CLUSTER", s.Name, silence/day)
		}
	}
}

// outbid raises the own version above a stamp that this member issued before it was restored from a backup.
func (m *Machine) outbid(seen Stamp) {
	if !seen.blocks(m.own.Stamp) {
		return
	}
	since := m.now.Sub(m.lastJump)
	if since > twinMemory {
		m.jumps = 0
	}
	if m.jumps >= maxJumps && since < twinPause {
		if seen.Version >= m.deferred.Version {
			m.deferred = seen
		}
		m.warn("another queue manager is running with QMID %s, probably from a copy of this data directory; stop one of them", m.own.QMID)
		return
	}
	m.jumps, m.lastJump = m.jumps+1, m.now
	m.warn("the cluster holds newer definitions of this queue manager, as after a restore from backup; replacing them")
	m.publish(m.own.Member, m.own.Records, seen.Version)
}

// reportRivals tells owners about copies of their sets that this full repository's copy cannot replace.
func (m *Machine) reportRivals() {
	if !m.rivals || !m.own.Full {
		return
	}
	m.rivals = false
	for _, p := range m.order {
		for qmid, h := range p.holds {
			if !h.stamp.blocks(m.stampOf(qmid)) {
				continue
			}
			m.rivals = true
			if owner := m.peers[Address{QMID: qmid}]; owner != nil && h.stamp.Version >= owner.rival.Version {
				owner.rival, owner.digest = h.stamp, true
			}
		}
	}
}
