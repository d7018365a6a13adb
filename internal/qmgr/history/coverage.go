package history

import (
	"cmp"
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
	GapPending = "pending"
)

// maxGaps is how many an answer lists. The older ones are joined.
const maxGaps = 20

// Gap is a period for which events may be missing.
type Gap struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to,omitzero"` // zero if it has not ended
	Reason string    `json:"reason"`      // blank for several gaps
	Count  int64     `json:"count,omitempty"`
	// LossesFrom is set if the gap may begin earlier for the losses, which have their own files.
	LossesFrom time.Time `json:"lossesFrom,omitzero"`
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
	// LossesLimitedUntil is set if the losses begin before the puts and gets. Until then, those beyond the Quota are missing.
	LossesLimitedUntil time.Time `json:"lossesLimitedUntil,omitzero"`
	// Uncommitted is known only to a running queue manager.
	Uncommitted *OpenWork `json:"uncommitted,omitempty"`
	// OpenEnds are the queues on which a story ends without an answer.
	OpenEnds []OpenEnd `json:"openEnds,omitempty"`
	// Notes say the above in words.
	Notes []string `json:"notes"`
}

// Reader reads the files of a history.
type Reader struct {
	FS  vfs.FS
	Dir string
	// InUse says that a process has the directory, so that files without an orderly end are no sign of a crash.
	InUse        bool
	heads        *heads
	samplesSince int64 // if it is positive, files that have only older samples are skipped
}

// chain follows the headers of one share, and finds its gaps.
type chain struct {
	kind   shareKind
	unread bool // a file after the last block could not be read
	begun  bool
	from   int64
	last   header
	gaps   []Gap
	starts []int64 // of the queue manager, which all shares have alike
	// rotated says that the oldest files have made room for newer ones.
	rotated bool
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
	if c.unread && (gap.Reason == GapStopped || c.last == header{}) {
		gap.Reason = GapDamaged
	}
	if c.unread = false; gap.Reason != "" {
		c.gaps = append(c.gaps, gap)
	}
	if h.lost.count > 0 {
		c.gaps = append(c.gaps, Gap{From: micros(h.lost.from), To: micros(h.lost.to), Reason: GapDropped, Count: h.lost.count})
	}
	if h.sequence == 0 {
		c.starts = append(c.starts, h.from)
	}
	c.last = h
}

// end adds what follows the last block. next is nil unless the queue manager is running.
func (c *chain) end(next *header, inUse bool) {
	switch {
	case next != nil && c.begun && c.last.from >= next.from && c.last.sequence >= next.sequence: // it has been written meanwhile
	case next != nil:
		c.add(*next)
	case c.unread:
		c.gaps = append(c.gaps, Gap{From: micros(c.last.to), Reason: GapDamaged})
	case c.begun && inUse:
		c.gaps = append(c.gaps, Gap{From: micros(c.last.to), Reason: GapPending})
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
	c.kind, c.rotated = kind, len(numbers) > 1 && numbers[0] > 1
	skipped, from := r.olderFiles(kind, numbers)
	var file []byte
	for _, n := range numbers[skipped:] {
		if err := ctx.Err(); err != nil {
			return c, err
		}
		file, err = readFile(r.FS, fileName(r.Dir, kind, n), wholeFile, file)
		c.unread = c.unread || err != nil && !errors.Is(err, fs.ErrNotExist) // the writer removes old files
		c.unread = c.unread || err == nil && (!c.begun || c.last.final) && !hasBlock(file)
		for h, payload := range blocksOf(file) {
			if c.add(h); !visit(h, payload) {
				c.gaps = append(c.gaps, Gap{From: micros(h.from), To: micros(h.to), Reason: GapDamaged})
			}
		}
	}
	if skipped > 0 {
		c.from = from
	}
	if r.heads != nil {
		c.end(&r.heads[kind], true)
	} else {
		c.end(nil, r.InUse)
	}
	return c, nil
}

func hasBlock(file []byte) bool {
	for range blocksOf(file) {
		return true
	}
	return false
}

// olderFiles returns how many files end before samplesSince, and when the first of them begins.
func (r Reader) olderFiles(kind shareKind, numbers []uint64) (count int, from int64) {
	firstBlock := func(i int) (header, bool) {
		file, _ := readFile(r.FS, fileName(r.Dir, kind, numbers[i]), headerSize+maxSampleSize, nil) // scan finds the error
		for h := range blocksOf(file) {
			return h, true
		}
		return header{}, false
	}
	for i := len(numbers) - 1; i > 0 && r.samplesSince > 0; i-- {
		if h, found := firstBlock(i); found && h.to < r.samplesSince {
			if oldest, found := firstBlock(0); found {
				h = oldest
			}
			return i, h.from
		}
	}
	return 0, 0
}

// absorb reports whether other is the same interruption in another share, and notes if it begins earlier for losses.
func (g *Gap) absorb(other Gap, kind shareKind) bool {
	if g.Reason != other.Reason || g.Reason == GapDropped {
		return false
	}
	if g.Reason == GapDamaged {
		return g.From.Equal(other.From) && g.To.Equal(other.To)
	}
	if !kind.ofMessages() {
		return g.overlaps(other.From, other.To)
	}
	if !g.To.Equal(other.To) {
		return false
	}
	begins := cmp.Or(g.LossesFrom, g.From)
	switch g.Reason {
	case GapStopped:
		begins = begins.Add(-closingTime)
	case GapPending:
		begins = begins.Add(-heartbeat - 2*sampleInterval) // an idle share is this far behind
	}
	if other.From.Before(begins) {
		g.LossesFrom = other.From
	}
	return true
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

// coverageOf joins the chains. A stop or a crash interrupts all of them, but a power cut can tear each at another time.
func coverageOf(since, until time.Time, first chain, others ...chain) Coverage {
	c := Coverage{From: first.start()}
	chains := append([]chain{first}, others...)
	whole := extentOf(chains)
	if whole.begun {
		c.To = micros(whole.to)
	}
	for _, one := range chains {
		known := len(c.Gaps)
		for _, g := range one.gapsIn(whole) {
			isNew := g.overlaps(since, until)
			for i := max(known-10*maxGaps, 0); isNew && i < known; i++ {
				isNew = !c.Gaps[i].absorb(g, one.kind)
			}
			if isNew {
				c.Gaps = append(c.Gaps, g)
			}
		}
	}
	slices.SortStableFunc(c.Gaps, func(a, b Gap) int { return a.From.Compare(b.From) })
	if excess := len(c.Gaps) - maxGaps; excess > 0 {
		joined := Gap{From: c.Gaps[0].From, To: c.Gaps[0].To}
		for _, g := range c.Gaps[:excess+1] {
			if !g.LossesFrom.IsZero() && g.LossesFrom.Before(joined.From) {
				joined.From = g.LossesFrom
			}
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
	span := func(from, to time.Time) (string, string) {
		if at(from) != at(to) {
			return at(from), at(to)
		}
		const precise = time.DateTime + ".000 MST"
		return from.In(zone).Format(precise), to.In(zone).Format(precise)
	}
	if c.Notes = nil; c.To.IsZero() {
		c.Notes = []string{"There is no history: it is turned off, its disk is short of space, or the queue manager has not run with it."}
		if len(c.Gaps) > 0 {
			c.Notes = []string{"The files of the history are damaged or cannot be read."}
		}
		return
	}
	for _, open := range c.OpenEnds {
		c.Notes = append(c.Notes, open.note(at))
	}
	if c.From.IsZero() {
		c.Notes = append(c.Notes, fmt.Sprintf("The history ends at %s, and its puts and gets are gone.", at(c.To)))
	} else {
		from, to := span(c.From, c.To)
		c.Notes = append(c.Notes, fmt.Sprintf("The history covers %s to %s.", from, to))
	}
	if !c.LossesFrom.IsZero() && !c.LossesFrom.Equal(c.From) {
		c.Notes = append(c.Notes, "For dead letters, losses and operators' actions it begins at "+at(c.LossesFrom)+".")
	}
	if !c.NonpersistentLossesFrom.IsZero() && !c.NonpersistentLossesFrom.Equal(c.From) {
		c.Notes = append(c.Notes, "For losses of nonpersistent messages it begins at "+at(c.NonpersistentLossesFrom)+".")
	}
	if !c.LossesLimitedUntil.IsZero() {
		c.Notes = append(c.Notes, fmt.Sprintf(
			"Before %s it has only %d of those an hour with the same event, queue, destination and reason.",
			at(c.LossesLimitedUntil), quotaEntries))
	}
	for _, g := range c.Gaps {
		from, to := span(g.From, g.To)
		period := "from " + from + " to " + to
		switch {
		case g.To.IsZero():
			period = "after " + from
		case g.From.UnixMicro() == 0:
			period = "before " + to
		case from == to:
			period = "at " + from
		}
		note := "Gap " + period + ": " + g.why() + "."
		if !g.LossesFrom.IsZero() {
			note += " After a power cut or damage to a file, dead letters, losses and operators' actions may be missing from " +
				at(g.LossesFrom) + "."
		}
		c.Notes = append(c.Notes, note)
	}
	if c.Uncommitted != nil {
		c.Notes = append(c.Notes, c.Uncommitted.note())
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
		return "the queue manager ended unexpectedly or lost the active role, or else a file is truncated or could not be written"
	case GapDropped:
		return fmt.Sprintf("%d entries were dropped, because the disk was too slow or too full, or memory was short", g.Count)
	case GapDamaged:
		return "a file is damaged, missing or unreadable, or was removed from a short disk"
	case GapPending:
		return "a process has the queue manager's directory, and later entries may not be written yet"
	}
	return "this period has several gaps; --since and --until show them"
}
