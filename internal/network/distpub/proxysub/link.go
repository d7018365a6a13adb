package proxysub

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// linkState says what a peer must be sent next.
type linkState int

const (
	resyncDue linkState = iota // a snapshot that also asks for the peer's
	resendDue                  // a snapshot
	current                    // only changes
)

// Link is what one peer has been told about the subscriptions on this side. The zero value is due an exchange of snapshots.
// A change takes effect only once the caller reports that its messages have been put. Told may be called concurrently with the rest.
type Link struct {
	mu        invariants.Ranked[invariants.Leaf] // guards changes of told
	state     linkState
	told      map[pubsub.Pattern]bool // the proxy subscriptions at the peer, while the state is current
	postponed map[pubsub.Pattern]bool // changes that wait until the peer has confirmed earlier ones
	partial   bool                    // the last snapshot was incomplete, so nothing may be removed at the peer
	epoch     hierarchy.Epoch         // the latest that the peer is known to have
}

// Resend makes a snapshot due.
func (l *Link) Resend() {
	if l.state == current {
		l.reset(resendDue, nil)
	}
}

// Resync makes a snapshot due in both directions.
func (l *Link) Resync() { l.reset(resyncDue, nil) }

func (l *Link) reset(state linkState, told map[pubsub.Pattern]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state, l.told = state, told
}

// SnapshotDue reports whether changes are pointless, because a snapshot will include them.
func (l *Link) SnapshotDue() bool { return l.state != current }

// Told reports whether the peer has been sent a proxy subscription.
func (l *Link) Told(p pubsub.Pattern) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told[p]
}

// NoteEpoch records that the peer has an epoch from another source.
func (l *Link) NoteEpoch(epoch hierarchy.Epoch) { l.epoch = epoch }

// Difference is what a peer must be told.
type Difference struct{ Add, Remove []pubsub.Pattern }

// Patterns lists the additions and the removals.
func (d Difference) Patterns() []pubsub.Pattern { return slices.Concat(d.Add, d.Remove) }

// Compare returns the difference between what the peer needs and what it was told, among some patterns. It forgets postponed
// changes that have cancelled each other. No snapshot may be due.
func (l *Link) Compare(patterns, needed map[pubsub.Pattern]bool) (d Difference) {
	for p := range patterns {
		switch {
		case needed[p] == l.told[p]:
			delete(l.postponed, p)
		case needed[p]:
			d.Add = append(d.Add, p)
		case !l.partial, hierarchy.IsProbe(p.Topic): // otherwise a subscriber that is still unknown here may need it
			d.Remove = append(d.Remove, p)
		}
	}
	return d
}

// Apply notes that a difference has been put.
func (l *Link) Apply(d Difference) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range d.Add {
		l.told[p] = true
	}
	for _, p := range d.Remove {
		delete(l.told, p)
	}
}

// Postpone leaves changes to Due. No snapshot may be due.
func (l *Link) Postpone(patterns []pubsub.Pattern) {
	for _, p := range patterns {
		l.postponed[p] = true
	}
}

// HasPostponed reports whether changes wait, which later ones must not overtake.
func (l *Link) HasPostponed() bool { return len(l.postponed) > 0 }

// Needs is what a peer should know now.
type Needs struct {
	// Among returns those candidates for which it should hold a proxy subscription. nil stands for all patterns.
	Among func(candidates iter.Seq[pubsub.Pattern]) map[pubsub.Pattern]bool
	// Replacements lists new interest that may take the place of other patterns, and so must arrive before those are removed.
	Replacements func() []pubsub.Pattern
	// Complete is false while a recovery awaits subscriptions that would be passed on to the peer.
	Complete bool
	// Epoch is 0 for a parent or child, which learns the epoch from relationship messages.
	Epoch hierarchy.Epoch
}

// Batch is the updates that are due for a peer.
type Batch struct {
	Updates  []Update
	Snapshot bool // they end with a snapshot

	needs   Needs
	needed  map[pubsub.Pattern]bool // by the snapshot
	changes *Difference             // if they have the postponed changes
}

// Added lists the proxy subscriptions that are known to be new to the peer. Those of a snapshot may be old.
func (b Batch) Added() []pubsub.Pattern {
	if b.changes == nil {
		return nil
	}
	return b.changes.Add
}

// Due numbers the check, and the snapshot or postponed changes, that are due. While the sender has a backlog they go only with a
// check, so that a stopped channel does not fill its transmission queue.
func (l *Link) Due(sender *Sender, needs Needs, now time.Time) Batch {
	if l.partial && needs.Complete {
		l.Resend() // to remove what the partial snapshot had to leave
	}
	b, backlogged := Batch{needs: needs}, sender.Backlogged()
	if !l.SnapshotDue() || backlogged {
		b.Updates = sender.Check(now)
	}
	var updates []Update
	switch {
	case backlogged && len(b.Updates) == 0:
	case l.SnapshotDue():
		b.Snapshot, b.needed = true, needs.Among(nil)
		updates = Snapshot(slices.Collect(maps.Keys(b.needed)), l.state == resyncDue)
	case l.HasPostponed():
		l.Postpone(needs.Replacements())
		b.changes = new(l.Compare(l.postponed, needs.Among(maps.Keys(l.postponed))))
		updates = Changes(b.changes.Add, b.changes.Remove)
	case l.epoch < needs.Epoch:
		updates = []Update{{}} // every update carries the epoch
	}
	b.Updates = append(b.Updates, sender.Number(updates, now)...)
	if b.Snapshot {
		b.Updates[len(b.Updates)-1].Last = needs.Complete // without Last, the peer removes nothing
	}
	return b
}

// Sent notes that a batch has been put.
func (l *Link) Sent(b Batch) {
	if len(b.Updates) > 0 {
		l.epoch = b.needs.Epoch
	}
	switch {
	case b.Snapshot:
		l.reset(current, b.needed)
		l.partial = !b.needs.Complete
		l.postponed = map[pubsub.Pattern]bool{}
	case b.changes != nil:
		l.Apply(*b.changes)
		clear(l.postponed)
	}
}
