package replica

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// What a group needs to be linked to one in another region. Package recovery runs the link.

// formatLinked is the replication format of such a group. It has no new entries. It keeps out the programs, and the configurations,
// that would serve without regard to the group's role.
const formatLinked = 3

// Link is an instance's part of the settings.
type Link struct {
	Role    string `json:"role"`
	Enabled bool   `json:"enabled"`
	// Required is false for settings that mean nothing unless the group has been linked before.
	Required bool `json:"required"`
}

// LinkNews is what the leader tells the replicas about the link.
type LinkNews struct {
	Retain uint64          `json:"retain"` // see store.ReplicaLog.RetainForRemote
	Status json.RawMessage `json:"status"`

	Serving *readiness.Serving `json:"serving,omitempty"` // in the other group
}

// single reports whether this is a group of one instance, which has no replication port.
func (c Config) single() bool { return c.Link != nil && len(c.Instances) == 1 }

func (c Config) newestFormat() uint16 {
	if c.Link != nil {
		return formatLinked
	}
	return store.EntryFormat
}

// wantsLink reports whether any instance requires a link, or has recorded one.
func (n *Node) wantsLink() bool {
	for _, name := range n.net.names {
		if r, _ := n.net.reportOf(name); withoutPatches(r.Format) >= formatLinked || r.Link != nil && r.Link.Required {
			return true
		}
	}
	return n.cfg.Link != nil && n.cfg.Link.Required
}

func (n *Node) checkSize(m members) error {
	switch {
	case m.Single && !n.cfg.single():
		return errors.New("this instance is a group of one, and cannot join a group of three; remove the NativeHAInstance stanzas")
	case !m.Single && n.cfg.single():
		return errFormerMember
	}
	return nil
}

var errFormerMember = errors.New("this instance belongs to a group of three, but there are no NativeHAInstance stanzas; add them again")

// onlyStore explains why a group of one does not give up its store.
func onlyStore(cause error) error {
	return fmt.Errorf("the data cannot be used, and this group has no other instance: %v. Make the other group live and re-create this one, "+
		"or salvage the data with qmgrd backup --accept-loss and qmgrd restore --accept-loss", cause)
}

// Leadership is the store of a leader that has not decided to serve yet.
type Leadership struct {
	Store store.Store
	Log   *store.ReplicaLog
	Group uint64
	Fresh bool // the group was founded without data

	lineage lineage
}

// EndOfTerm returns the last entry of an earlier term. If the lineage has forgotten that term, a few empty entries are included.
func (l Leadership) EndOfTerm(term uint64) uint64 {
	for _, start := range l.lineage {
		if start.Term > term {
			return start.Index - 1
		}
	}
	return 0
}

// AwaitLeader waits until this instance leads, and changes no data. AwaitActive may follow.
func (n *Node) AwaitLeader(ctx context.Context) (Leadership, error) {
	select {
	case <-n.promoted:
		a := &n.active
		return Leadership{Store: a.store, Log: a.log, Group: a.members.Group, Fresh: a.members.Fresh, lineage: a.members.Lineage}, nil
	case <-n.done:
		return Leadership{}, n.err
	case <-ctx.Done():
		return Leadership{}, ctx.Err()
	}
}

// AllLinked reports whether every instance has recorded that it must not start without the settings of the link.
func (n *Node) AllLinked() bool { return n.Status().Format >= formatLinked }

// LinkSettings returns this instance's settings, or nil.
func (n *Node) LinkSettings() *Link {
	role := n.linkRole.Load()
	if role == nil {
		return n.cfg.Link
	}
	settings := *n.cfg.Link
	settings.Role = *role
	return &settings
}

// SetLinkRole changes the Role of this instance's settings.
func (n *Node) SetLinkRole(role string) { n.linkRole.Store(&role) }

// Majority reports whether the settings of most instances are known to meet a condition.
func (n *Node) Majority(meets func(Link) bool) bool {
	count := 0
	if meets(*n.LinkSettings()) {
		count++
	}
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && r.Link != nil && meets(*r.Link) {
			count++
		}
	}
	return 2*count > len(n.cfg.Instances)
}

// Stalled reports whether a write to the leader's log has hung. Only a group of one goes on leading then.
func (n *Node) Stalled() bool { return n.stalled.Load() }

// QuorumSpace returns a measure of the leader's disk or of its best replica's, whichever is less. A commit needs both.
func (n *Node) QuorumSpace(measure func(space.Ledger) int64) int64 {
	own, replicas := n.space.Load(), n.peerSpace.Load()
	if own == nil {
		return 0
	}
	if replicas == nil || len(replicas.Reports) == 0 {
		return measure(own.Ledger())
	}
	var best int64
	for _, report := range replicas.Reports {
		best = max(best, measure(report.Ledger()))
	}
	return min(measure(own.Ledger()), best)
}

// Announce passes news to the replicas.
func (n *Node) Announce(news LinkNews) { n.news.Store(&news) }

// News returns what another instance announces as the leader, or nil.
func (n *Node) News() *LinkNews {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && r.Active {
			return r.News
		}
	}
	return nil
}

// BetweenGroups returns the settings for either end of a link. With acceptListed they also accept a certificate that is itself in Roots.
func (t TLS) BetweenGroups(clk clock.Clock, acceptListed bool) (*tls.Config, error) {
	t.acceptListed = acceptListed
	return t.config(clk)
}
