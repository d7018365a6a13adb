package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// A report whose authority depends on groups that the directory has yet to supply is held on the staging queue of delayed
// messages. The call that caused it does not wait, and the report survives an outage and a restart. So is a
// report that needs a shared queue while the queue-sharing group is not available.

// Options of a delaymsg.Header. Applications cannot set them, or put to the staging queue.
const (
	heldReport       = mqi.MQPMO_ALTERNATE_USER_AUTHORITY // a report, which needs the authority of the user in its context
	authorizedReport = mqi.MQPMO_SET_ALL_CONTEXT          // it was authorized before it was held, perhaps as another user
)

// The interval at which a user's groups are asked for doubles between these.
const (
	minGroupsRetry = 10 * time.Millisecond
	maxGroupsRetry = 2 * time.Second
)

// holdReport puts a report on the staging queue as part of u. It returns false if that queue does not take it.
func (m *Manager) holdReport(u *uow, r *report) bool {
	o := m.Lookup(ClassQueue, delaymsg.Queue)
	if o == nil || o.Queue == nil || o.Queue.shared != nil {
		return false
	}
	staged := *r.head
	d := delaymsg.Header{Options: heldReport, Report: staged.MD.Report, Queue: r.queue, QMgr: r.qmgr, Format: staged.MD.Format}
	if r.checked {
		d.Options |= authorizedReport
	}
	staged.MD.Format, staged.MD.Report = delaymsg.Format, 0
	t, first := target{q: o.Queue}, len(u.puts) // a trigger message may follow
	const uncounted = 0                         // the length: no caller could be told that it is too long
	rc := t.admit(fromStaging, &staged, uncounted, nil)
	if rc == 0 {
		rc = t.place(u, fromStaging, &staged, append(d.Append(nil), r.body...), 0)
	}
	if rc != 0 {
		return false
	}
	slot := u.puts[first].slot
	if x := (delayed{slot: slot, seq: o.Queue.seqAt(slot)}); r.checked {
		m.delay.againIn(minGroupsRetry, x)
	} else {
		m.delay.awaitUser(staged.MD.UserIdentifier, x)
	}
	return true
}

// holdForGroup reports whether a report that failed with rc waits on the staging queue for the queue-sharing group.
func (r *report) holdForGroup(m *Manager, u *uow, rc mqi.RC) bool {
	if mover.Classify(rc) != mover.Outage {
		return false
	}
	r.outage = rc
	return r.held || m.holdReport(u, r)
}

// unknownGroupsError names the user for whom a held report must go on waiting.
type unknownGroupsError string

func (e unknownGroupsError) Error() string { return "the groups of user " + string(e) + " are unknown" }

func (d *delays) awaitUser(user string, x delayed) {
	if d.reports.hold(user, x) {
		d.awaitGroups(user, minGroupsRetry)
	}
}

// awaitGroups makes a user's held reports due once the user's groups are known.
func (d *delays) awaitGroups(user string, interval time.Duration) {
	d.m.opt.Clock.AfterFunc(interval, func() {
		switch {
		case d.m.ctx.Err() != nil:
		case d.m.access.ContextIdentity(user).GroupsUnknown:
			d.awaitGroups(user, min(2*interval, maxGroupsRetry))
		default:
			d.againIn(0, d.reports.takeHeld(user)...)
		}
	})
}

// heldReports are the reports that wait for the groups of their user.
type heldReports struct {
	mu   invariants.Ranked[invariants.Leaf]
	held map[string][]delayed
}

// hold returns true for a user's first report.
func (s *heldReports) hold(user string, x delayed) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		s.held = map[string][]delayed{}
	}
	s.held[user] = append(s.held[user], x)
	return len(s.held[user]) == 1
}

func (s *heldReports) takeHeld(user string) []delayed {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer delete(s.held, user)
	return s.held[user]
}

// sendHeldReport sends a report from the staging queue in the connection's unit of work. If the groups are still unknown,
// as after a restart, the report keeps its place, because the queue may refuse a copy.
func (c *Conn) sendHeldReport(md *mqi.MD, body []byte, d *delaymsg.Header) error {
	authorized := d.Options&authorizedReport != 0
	if !authorized && c.m.access.ContextIdentity(md.UserIdentifier).GroupsUnknown {
		return unknownGroupsError(md.UserIdentifier)
	}
	if err := c.begin("report", d.Queue); err != nil {
		return err
	}
	defer c.verb.Unlock()
	now, u := c.m.opt.Clock.Now(), c.begun()
	head := &msghead.Head{MD: *md, Serial: c.m.newSerial(), PutNanos: now.UnixNano(), Expire: msghead.ExpiryAt(now, md.Expiry)}
	head.MD.BackoutCount = 0
	r := &report{head: head, body: body, queue: d.Queue, qmgr: d.QMgr, held: true, checked: authorized}
	if c.m.sendReport(u, r); r.outage != 0 {
		return mqi.E("report", d.Queue, r.outage)
	}
	u.n++
	return nil
}
