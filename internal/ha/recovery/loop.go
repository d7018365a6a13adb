package recovery

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// loopState belongs to the leader's loop.
type loopState struct {
	stored    record
	began     time.Time
	waiting   sync.Once
	retryAt   time.Time
	fullUntil time.Time     // see fitsSavedMessages
	heard     history.State // the other group's last report; zero until there is one
	current   *connection   // whose first report has been acted on
	follower  *follower     // nil unless this group has asked for a stream on current
	sending   bool          // the other group has
	hasCopy   bool          // the scratch directory may have the copy that is being loaded
	retain    uint64
	repair    repair

	// See refuseRecords.
	copyAt    time.Time
	copyPause time.Duration

	// For the next frameFollow, as in report.
	copyUpTo int64
	damaged  bool

	// A process whose queue manager has started takes no other role: it starts again first.
	started, leaving, handingOver, finished bool

	startFailure string // why the group gives the role back
}

func (l *Link) run(hasData bool) error {
	if err := l.begin(hasData); err != nil {
		return err
	}
	for _, address := range l.cfg.Addresses {
		if l.cfg.Enabled {
			l.running.Go(func() { l.keepCalling(address) })
		}
	}
	for due := l.clk.After(0); ; {
		var received <-chan frame
		if l.current != nil {
			received = l.current.received
		}
		var err error
		select {
		case <-l.ctx.Done():
			return nil
		case <-l.lead.Log.Failed():
			return l.lead.Log.Err()
		case fn := <-l.calls:
			fn()
			signal(l.wake)
		case f := <-received:
			err = l.receive(l.current, f)
		case <-l.wake:
			err = l.review()
		case <-due:
			due = l.clk.After(tick)
			err = l.review()
			l.announce()
		}
		if err != nil && l.lead.Log.Err() == nil {
			l.noteProblem(err)
			if l.current != nil {
				l.abort(l.current, err)
			}
			l.forgetConnection()
			l.retryAt = l.clk.Now().Add(retryPause)
		}
	}
}

// begin commits the first record of this leader.
func (l *Link) begin(hasData bool) (err error) {
	if l.stored, err = readRecord(l.lead.Store); err != nil {
		return err
	}
	next := l.stored
	switch {
	case next.Owner != l.lead.Group:
		role, err := l.awaitAllInstances()
		if err != nil {
			return err
		}
		next = record{State: history.New(role, hasData, l.moment()), Version: recordVersion, Name: l.cfg.Name, Owner: l.lead.Group}
	case next.Name != l.cfg.Name:
		return fmt.Errorf("the data belongs to group %s, but GroupName is %s; a group cannot be renamed, or made from the other's files", next.Name, l.cfg.Name)
	default:
		next.State = next.Lead(l.lead.EndOfTerm(next.Last().Term), l.moment())
	}
	l.began, l.hasCopy, l.retain = l.clk.Now(), true, store.RemoteUnknown
	l.progress.restart(l.lead.Log.Applied().Index, 0, l.began)
	return l.commit(&store.Tx{}, next)
}

func (l *Link) awaitAllInstances() (history.Role, error) {
	for l.lead.Log.Err() == nil {
		if role := l.majorityRole(); role != "" && l.node.AllLinked() {
			return role, nil
		}
		if !clock.Sleep(l.ctx, l.clk, tick/4) {
			return "", context.Cause(l.ctx)
		}
	}
	return "", l.lead.Log.Err()
}

func (l *Link) majorityRole() history.Role {
	for _, role := range []history.Role{history.Live, history.Recovery} {
		if l.node.Majority(func(settings replica.Link) bool { return settings.Role == string(role) }) {
			return role
		}
	}
	return ""
}

// review applies the rules to what is known now.
func (l *Link) review() error {
	if l.current != l.connected() {
		l.forgetConnection()
	}
	for _, step := range []func() error{l.resumeLoad, l.reviewPeer, l.reviewDamage, l.reviewSettings, l.reviewStart} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Link) forgetConnection() {
	if l.follower != nil {
		l.follower.discard()
		if l.current.rebasing.Load() || l.current.confirmed.Load() == 0 && !isDisconnect(context.Cause(l.current.ctx)) {
			l.retryAt = l.clk.Now().Add(retryPause)
		}
	}
	l.current, l.follower, l.sending = nil, nil, false
	l.lacking.Store(0)
}

func (l *Link) reviewPeer() error {
	c := l.connected()
	if c == nil || l.current != nil && l.current != c {
		return nil
	}
	latest := c.latest.Load()
	l.heard = latest.State
	if next := l.stored.Hear(l.heard, l.moment()); !l.finished && (next.Role != l.stored.Role || next.WantsLive != l.stored.WantsLive) {
		if l.started {
			defer l.leave() // even if the commit fails
		}
		if next.Role == history.Recovery || !l.started && l.fitsSavedMessages() {
			return l.change(next)
		}
	}
	if l.current == nil {
		l.current = c
		// A live group that is superseded is about to change its role, and may then be able to follow.
		if history.Partitioned(l.state(), c.first.State.Hear(l.state(), l.moment())) && history.Partitioned(l.state(), c.first.State) {
			l.partition(c)
		}
	}
	if l.stored.IsSource() {
		l.noteConfirmed(c, latest)
	} else if own, at := l.stored.Position, l.heard.Position; l.heard.Role == history.Live && !c.partitioned.Load() &&
		at.Era == own.Era && at.Index <= max(own.Index, c.confirmed.Load()) {
		l.currentAt.Store(latest.Time)
	}
	due := !l.clk.Now().Before(l.retryAt) && !l.clk.Now().Before(l.copyAt)
	if l.follower == nil && !l.started && (!l.hasCopy || l.copyUpTo > 0) && due && l.stored.Follows(c.first.State) {
		return l.follow(c)
	}
	return nil
}

// fitsSavedMessages holds up a planned takeover that would have to discard NPMCLASS(HIGH) messages.
func (l *Link) fitsSavedMessages() bool {
	if l.clk.Now().Before(l.fullUntil) {
		return false
	}
	ofQuorum := l.node.QuorumSpace(func(disk space.Ledger) int64 { return disk.Available(space.Stop) })
	missing := l.lead.Log.SpaceMissingToRestore(ofQuorum)
	l.lacking.Store(missing)
	if missing > 0 {
		l.fullUntil = l.clk.Now().Add(retryPause)
		l.noteProblem(errors.New(lackOfSpace(l.cfg.Name, l.cfg.Peer, missing)))
		l.node.YieldToBetterSuccessor()
	}
	return missing == 0
}

func (l *Link) partition(c *connection) {
	c.partitioned.Store(true)
	l.cfg.Log.Error().Str(obs.FieldAMQ, "AMQ3212E").Msgf("groups %s and %s have diverged, so nothing is replicated", l.cfg.Name, l.cfg.Peer)
}

// diverge stores that the live group has another entry at this position. Otherwise the evidence would disappear with its log.
func (l *Link) diverge() error {
	if s := l.stored; s.IsSource() || s.Empty() || s.Loading || s.Position.Index == history.End {
		return nil
	}
	return l.change(l.stored.Diverge(l.moment()))
}

func (l *Link) reviewSettings() error {
	if l.leaving {
		return nil
	}
	if role := l.majorityRole(); role != "" && role != l.stored.Configured {
		next := l.stored.Configure(role, l.moment())
		if l.started && next.Role != history.Live {
			l.leave() // the next leader hands over before it serves
			return nil
		}
		if err := l.changeSetting(next); err != nil {
			return err
		}
	}
	if l.stored.WantsLive && l.node.Majority(func(settings replica.Link) bool { return !settings.Enabled }) && l.otherIsLive() == nil {
		if next := l.stored.Alone(l.moment()); next.Role == history.Live {
			return l.change(next)
		}
	}
	return nil
}

// changeSetting is change, but keeps the connection if the role stays as it is shown.
func (l *Link) changeSetting(state history.State) error {
	if state.Role != l.stored.Role || state.WantsLive != l.stored.WantsLive {
		return l.change(state)
	}
	next := l.stored
	next.State = state
	return l.commit(&store.Tx{}, next)
}

func (l *Link) reviewStart() error {
	decided := !l.cfg.Enabled || l.heard.Role != "" || l.waitedForNews()
	switch {
	case l.started:
	case l.stored.Role == history.Live && decided:
		if l.stored.Hear(l.heard, l.moment()).Role != history.Live { // it is superseded, but could not store that
			return nil
		}
		next := l.stored
		next.State = next.Serve()
		if err := l.commit(&store.Tx{}, next); err != nil {
			return err
		}
		l.started = true
		close(l.serve)
	case decided, l.stored.Role != history.Live && !l.stored.WantsLive:
		l.waiting.Do(l.cfg.OnWaiting)
	}
	return nil
}

func (l *Link) leave() {
	if !l.leaving {
		l.leaving = true
		l.serving.Store(false)
		l.cfg.StopServing()
	}
}

// change commits the result of a rule, and ends the connection.
func (l *Link) change(state history.State) (err error) {
	old, next := l.stored, l.stored
	next.State = state
	takesOver := old.Role != history.Live && next.Role == history.Live
	forced := takesOver && next.Last().Forced != old.Last().Forced
	if forced {
		if next.Listed, err = l.listMessages(); err != nil {
			return err
		}
		era := next.Last()
		era.Start = l.lead.Log.Applied().Index // the list is not for the other group
		next.Eras, next.Hold = old.Enter(era).Eras, true
	}
	if old.Role == history.Live && l.started {
		next.Time, next.Unsaved = l.clk.Now().UnixMilli(), l.unsaved.Load()
	} else if takesOver {
		next.Time, next.Unsaved = 0, false
	}
	if err := l.commit(&store.Tx{}, next); err != nil {
		return err
	}
	if takesOver {
		l.progress.restart(next.Last().Start, next.Last().Start, l.clk.Now())
		l.keep(next.Last().Start)
	}
	if takesOver && !forced && l.heard.GaveBack != "" {
		l.logRoleGivenBack()
	}
	if old.Shown() != next.Shown() {
		l.cfg.Log.Warn().Str(obs.FieldAMQ, "AMQ3210W").Bool("forced", forced).
			Msgf("the role of group %s has changed from %s to %s", l.cfg.Name, old.Shown(), next.Shown())
	}
	if c := l.chosen.Load(); c != nil && !l.finished { // a handover still has to be sent
		c.close(errReplaced)
		l.forgetConnection()
	}
	return nil
}

func (l *Link) finish() error {
	l.finished, l.leaving = true, true
	if !l.handingOver || l.stored.Role != history.Live {
		return nil
	}
	err := l.change(l.handedOver())
	if l.current != nil {
		signal(l.current.urge)
	}
	return err
}

func (l *Link) receive(c *connection, f frame) error {
	switch {
	case f.kind == frameEntry && l.follower != nil:
		return l.applyEntries(c, f)
	case f.kind == frameCopy && l.follower != nil:
		return l.rebase(c, f)
	case f.kind == frameDiverged && l.follower != nil:
		l.partition(c)
		return l.diverge()
	case f.kind == frameFollow && !l.sending:
		return l.startSending(c, f)
	case f.kind == frameSwitch:
		refusal := l.handOver()
		l.running.Go(func() { c.answer(refusal) })
	case f.kind == frameList:
		l.running.Go(func() { c.answer(l.sendList(c)) })
	default:
		return errors.New("the other group has sent an unexpected frame")
	}
	return nil
}

func (l *Link) keep(after uint64) {
	l.retain = after
	l.lead.Log.RetainForRemote(after)
}

func (l *Link) announce() {
	if !l.stored.IsSource() {
		l.keep(0)
	}
	l.node.Announce(replica.LinkNews{Retain: l.retain, Status: encode(l.Status()), Serving: l.RemoteServing()})
}
