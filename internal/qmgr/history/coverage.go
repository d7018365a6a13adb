package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The reasons of a gap.
const (
	GapStopped = "stopped"
	GapCrash   = "crash"
	GapDropped = "dropped"
	GapDamaged = "damaged"
)

// maxGaps is how many an answer lists. The older ones are joined.
const maxGaps = 20

// Gap is a period for which events may be missing.
type Gap struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to,omitzero"` // zero if it has not ended
	Reason string    `json:"reason"`      // blank for several gaps
	Count  int64     `json:"count,omitempty"`
}

// Coverage says what an answer can know.
type Coverage struct {
	// From and To are zero if there is no history. Losses have their own files, so they can begin at other times.
	From                    time.Time `json:"from,omitzero"`
	To                      time.Time `json:"to,omitzero"`
	LossesFrom              time.Time `json:"lossesFrom,omitzero"`
	NonpersistentLossesFrom time.Time `json:"nonpersistentLossesFrom,omitzero"`
	Gaps                    []Gap     `json:"gaps,omitempty"`       // those in the period that was asked for
	Restricted              bool      `json:"restricted,omitempty"` // the caller sees only the queues that it may browse
	// Notes say the above in words.
	Notes []string `json:"notes"`
}

// Reader reads the files of a history. Without a History, it takes the queue manager to have stopped.
type Reader struct {
	FS    vfs.FS
	Dir   string
	heads *heads
}

// chain follows the headers of one share, and finds its gaps.
type chain struct {
	begun bool
	from  int64
	last  header
	gaps  []Gap
}

func micros(t int64) time.Time { return time.UnixMicro(t).UTC() }

func (c *chain) add(h header) {
	gap := Gap{From: micros(c.last.to), To: micros(h.from)}
	switch {
	case !c.begun:
		c.begun, c.from = true, h.from
	case h.sequence == 0 && c.last.final:
		gap.Reason = GapStopped
	case h.sequence == 0:
		gap.Reason = GapCrash
	case h.sequence != c.last.sequence+1 || h.from != c.last.to:
		gap.Reason = GapDamaged
	}
	if gap.Reason != "" {
		c.gaps = append(c.gaps, gap)
	}
	if h.lost.count > 0 {
		c.gaps = append(c.gaps, Gap{micros(h.lost.from), micros(h.lost.to), GapDropped, h.lost.count})
	}
	c.last = h
}

// end adds what follows the last block. next is nil unless the queue manager is running.
func (c *chain) end(next *header) {
	switch {
	case next != nil && c.begun && c.last.from >= next.from && c.last.sequence >= next.sequence: // it has been written meanwhile
	case next != nil:
		c.add(*next)
	case c.begun && !c.last.final:
		c.gaps = append(c.gaps, Gap{From: micros(c.last.to), Reason: GapCrash})
	}
}

// scan passes the blocks of a share to visit, oldest first. visit reports whether the payload was valid.
func (r Reader) scan(ctx context.Context, kind shareKind, visit func(h header, payload []byte) bool) (c chain, err error) {
	numbers, err := fileNumbers(r.FS, r.Dir, kind)
	if err != nil {
		return c, err
	}
	var file []byte
	for _, n := range numbers {
		if err := ctx.Err(); err != nil {
			return c, err
		}
		if file, err = readFile(r.FS, fileName(r.Dir, kind, n), file); errors.Is(err, fs.ErrPermission) {
			return c, err
		} // after any other error, the blocks that are missing make a gap
		for h, payload := range blocksOf(file) {
			if c.add(h); !visit(h, payload) {
				c.gaps = append(c.gaps, Gap{From: micros(h.from), To: micros(h.to), Reason: GapDamaged})
			}
		}
	}
	if r.heads != nil {
		c.end(&r.heads[kind])
	} else {
		c.end(nil)
	}
	return c, nil
}

func (c *chain) start() time.Time {
	if !c.begun {
		return time.Time{}
	}
	return micros(c.from)
}

func (g Gap) overlaps(from, to time.Time) bool {
	return (g.To.IsZero() || !g.To.Before(from)) && (to.IsZero() || !g.From.After(to))
}

// coverageOf joins the chains. A stop or a crash interrupts all of them, and the first knows best when.
func coverageOf(since, until time.Time, first chain, others ...chain) Coverage {
	c := Coverage{From: first.start()}
	for _, one := range append([]chain{first}, others...) {
		if to := micros(one.last.to); one.begun && to.After(c.To) {
			c.To = to
		}
		known := newest(c.Gaps, 10*maxGaps)
		for _, g := range one.gaps {
			same := func(k Gap) bool { return k.Reason == g.Reason && k.overlaps(g.From, g.To) }
			if g.overlaps(since, until) && (g.Reason == GapDropped || g.Reason == GapDamaged || !slices.ContainsFunc(known, same)) {
				c.Gaps = append(c.Gaps, g)
			}
		}
	}
	slices.SortStableFunc(c.Gaps, func(a, b Gap) int { return a.From.Compare(b.From) })
	if excess := len(c.Gaps) - maxGaps; excess > 0 {
		joined := Gap{From: c.Gaps[0].From, To: c.Gaps[0].To}
		for _, g := range c.Gaps[:excess+1] {
			if !joined.To.IsZero() && (g.To.IsZero() || g.To.After(joined.To)) {
				joined.To = g.To
			}
		}
		c.Gaps = append([]Gap{joined}, c.Gaps[excess+1:]...)
	}
	return c
}

func newest[T any](list []T, n int) []T { return list[max(len(list)-n, 0):] }

// Describe sets the notes, with the times of a zone.
func (c *Coverage) Describe(zone *time.Location) {
	at := func(t time.Time) string { return t.In(zone).Format(time.DateTime + " MST") }
	if c.Notes = nil; c.To.IsZero() {
		c.Notes = []string{"There is no history: it is turned off, its disk is short of space, or the queue manager has not run with it."}
		return
	}
	if c.From.IsZero() {
		c.Notes = append(c.Notes, fmt.Sprintf("The history ends at %s, and its puts and gets are gone.", at(c.To)))
	} else {
		c.Notes = append(c.Notes, fmt.Sprintf("The history covers %s to %s.", at(c.From), at(c.To)))
	}
	if !c.LossesFrom.IsZero() && !c.LossesFrom.Equal(c.From) {
		c.Notes = append(c.Notes, "For dead letters, losses and operators' actions it begins at "+at(c.LossesFrom)+".")
	}
	if !c.NonpersistentLossesFrom.IsZero() && !c.NonpersistentLossesFrom.Equal(c.From) {
		c.Notes = append(c.Notes, "For losses of nonpersistent messages it begins at "+at(c.NonpersistentLossesFrom)+".")
	}
	for _, g := range c.Gaps {
		period := "after " + at(g.From)
		if !g.To.IsZero() {
			period = "from " + at(g.From) + " to " + at(g.To)
		}
		c.Notes = append(c.Notes, "Gap "+period+": "+g.why()+".")
	}
	if c.Restricted {
		c.Notes = append(c.Notes, "Only the queues that you may browse and the topics to which you may subscribe are shown.")
	}
}

func (g Gap) why() string {
	switch g.Reason {
	case GapStopped:
		return "the queue manager was stopped, another instance was active, or the history was off"
	case GapCrash:
		return "the queue manager ended unexpectedly or lost the active role, or its last entries could not be written"
	case GapDropped:
		return fmt.Sprintf("%d entries were dropped, because the disk was too slow or too full, or memory was short", g.Count)
	case GapDamaged:
		return "a file is damaged or missing"
	}
	return "this period has several gaps; --since and --until show them"
}
