// Package workload is the cluster workload algorithm: it chooses one instance of a clustered object for a message.
// It does no I/O and keeps no state outside the Rotation that the caller passes in.
package workload

import (
	"cmp"
	"math"
	"slices"
)

// Health ranks channel states; lower is better.
type Health int

// The channel states, best first.
const (
	Available Health = iota // running, inactive, starting for the first time, or local
	Stopping
	Retrying
	Stopped // stopped or paused
)

// Step names the part of the algorithm that ruled out a candidate.
type Step string

// The steps, in the order in which they apply.
const (
	ChannelRank     Step = "lower channel CLWLRANK"
	QueueRank       Step = "lower queue CLWLRANK"
	PutDisabled     Step = "PUT(DISABLED)"
	LocalPreferred  Step = "CLWLUSEQ prefers the local instance"
	Suspended       Step = "queue manager is suspended"
	ChannelState    Step = "channel status is worse"
	NetPriority     Step = "lower NETPRTY"
	ChannelPriority Step = "lower channel CLWLPRTY"
	QueuePriority   Step = "lower queue CLWLPRTY"
	RecentlyUsed    Step = "not among the CLWLMRUC most recently used channels"
	Weight          Step = "not its turn by CLWLWGHT"
)

// Candidate is an instance together with one cluster-receiver channel of its queue manager.
type Candidate struct {
	QMgr, Channel                  string
	Local, PutDisabled, Suspended  bool
	ChannelRank, QueueRank         int
	ChannelPriority, QueuePriority int
	NetPriority, Weight            int
	Health                         Health
	LastUsed                       uint64 // higher is more recent

	// RuledOut is the result of Choose: empty for the chosen candidate.
	RuledOut Step
}

// Options are the settings of the queue manager that chooses.
type Options struct {
	PreferLocal bool // CLWLUSEQ(LOCAL)
	MaxChannels int  // CLWLMRUC; 0 means no limit
}

// Choose returns the index of the chosen candidate, or -1 if there are none, and advances the rotation. No step removes
// the last candidates, so the chosen one can be put-disabled. Candidates of one queue manager must be adjacent.
func Choose(all []Candidate, o Options, r *Rotation) int {
	for i := range all {
		all[i].RuledOut = ""
	}
	if len(all) < 2 {
		return len(all) - 1
	}
	keepHighest(all, ChannelRank, func(c *Candidate) int { return c.ChannelRank })
	keepHighest(all, QueueRank, func(c *Candidate) int { return c.QueueRank })
	keepHighest(all, PutDisabled, func(c *Candidate) int { return score(!c.PutDisabled) })
	if o.PreferLocal {
		keepHighest(all, LocalPreferred, func(c *Candidate) int { return score(c.Local) })
	}
	keepHighest(all, Suspended, func(c *Candidate) int { return score(!c.Suspended) })
	keepHighest(all, ChannelState, func(c *Candidate) int { return -int(c.Health) })
	keepBestNetworks(all)
	keepHighest(all, ChannelPriority, func(c *Candidate) int { return c.ChannelPriority })
	keepHighest(all, QueuePriority, func(c *Candidate) int { return c.QueuePriority })
	keepRecent(all, o.MaxChannels)
	return r.next(all)
}

func score(good bool) int {
	if good {
		return 1
	}
	return 0
}

func keepHighest(all []Candidate, step Step, value func(*Candidate) int) {
	best := math.MinInt
	for i := range all {
		if c := &all[i]; c.RuledOut == "" {
			best = max(best, value(c))
		}
	}
	for i := range all {
		if c := &all[i]; c.RuledOut == "" && value(c) < best {
			c.RuledOut = step
		}
	}
}

// keepBestNetworks compares NETPRTY among the channels of each queue manager.
func keepBestNetworks(all []Candidate) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].QMgr == all[0].QMgr {
			n++
		}
		keepHighest(all[:n], NetPriority, func(c *Candidate) int { return c.NetPriority })
		all = all[n:]
	}
}

func keepRecent(all []Candidate, limit int) {
	if limit <= 0 || len(all) <= limit {
		return
	}
	var remote []*Candidate
	for i := range all {
		if c := &all[i]; c.RuledOut == "" && !c.Local {
			remote = append(remote, c)
		}
	}
	slices.SortStableFunc(remote, func(a, b *Candidate) int { return cmp.Compare(b.LastUsed, a.LastUsed) })
	for _, c := range remote[min(limit, len(remote)):] {
		c.RuledOut = RecentlyUsed
	}
}
