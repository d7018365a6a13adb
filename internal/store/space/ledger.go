package space

import "fmt"

// Class ranks work by how long it goes on while the disk fills.
type Class uint8

const (
	Producer Class = iota
	Consumer
	Command
	Stop
)

// Cost is an upper bound of the bytes that work needs.
type Cost struct {
	Log        int64 // now, in the log
	Files      int64 // now, in other files
	Checkpoint int64 // at the next checkpoint
	Stop       int64 // at the next stop
	Longest    int64 // the length of its longest message
}

// Plus returns the cost of both.
func (c Cost) Plus(d Cost) Cost {
	return Cost{c.Log + d.Log, c.Files + d.Files, c.Checkpoint + d.Checkpoint, c.Stop + d.Stop, max(c.Longest, d.Longest)}
}

func (c Cost) minus(d Cost) Cost {
	return Cost{c.Log - d.Log, c.Files - d.Files, c.Checkpoint - d.Checkpoint, c.Stop - d.Stop, c.Longest}
}

// Promise is space that accepted work needs later.
type Promise struct {
	Needed    int64 `json:"needed"`
	Allocated int64 `json:"allocated"` // only this promise can use it
}

func (p Promise) fromDisk(more int64) int64 { return max(p.Needed+more-p.Allocated, 0) }

// Measurement describes a disk, in bytes. The instances of a replicated queue manager exchange it as JSON.
type Measurement struct {
	Free    int64 `json:"free"`
	Stored  int64 `json:"stored"`  // in the store's files
	LogTail int64 `json:"logTail"` // allocated for the log, and not written yet
	Longest int64 `json:"longest"` // no stored message is longer

	Retained int64 `json:"-"` // the part of Stored that is log for a replica or a recovery group

	Checkpoint Promise `json:"checkpoint"` // the free pages of the state file are allocated for it
	Removals   Promise `json:"removals"`   // the reserve is allocated for it
	Stop       Promise `json:"stop"`
	// StopPages is what the stop of a replicated store adds to the state file. It shares the free pages with Checkpoint.
	StopPages int64 `json:"stopPages"`
	// StopUnknown is set while NPMCLASS(HIGH) messages may be passing between instances. Stop and StopPages then leave them out.
	StopUnknown bool `json:"stopUnknown,omitempty"`

	NoReserve bool `json:"noReserve,omitempty"` // space for removals could not be allocated, which stops producers
}

// Ledger accounts for one disk. The zero Ledger has no space.
type Ledger struct {
	disk Measurement

	// Running totals. The last measurement includes the costs up to measured.
	charged, settled, measured Cost
}

// Charge records admitted work.
func (l *Ledger) Charge(c Cost) { l.charged = l.charged.Plus(c) }

// Settle records that charged work has been done or abandoned.
func (l *Ledger) Settle(c Cost) { l.settled = l.settled.Plus(c) }

// Settled is called before a measurement begins.
func (l Ledger) Settled() Cost { return l.settled }

// Measure replaces the estimate by a measurement that began when Settled had the given value.
func (l *Ledger) Measure(m Measurement, settled Cost) {
	l.disk, l.measured = m, settled
	if c := l.unmeasured(); c == (Cost{Longest: c.Longest}) {
		l.charged.Longest = 0
	}
}

// Ledger returns the ledger of a disk without work in progress.
func (m Measurement) Ledger() Ledger { return Ledger{disk: m} }

// Disk returns the last measurement.
func (l Ledger) Disk() Measurement { return l.disk }

func (l Ledger) unmeasured() Cost { return l.charged.minus(l.measured) }

// InProgress returns what has been charged and not settled.
func (l Ledger) InProgress() Cost { return l.charged.minus(l.settled) }

// Stale reports whether the estimate has moved far from the last measurement.
func (l Ledger) Stale() bool {
	c := l.settled.minus(l.measured)
	return c.Log+c.Files+c.Checkpoint+c.Stop >= l.disk.Free/16
}

// Replica returns the ledger of another instance's disk, which must also take this one's work in progress and its stop.
func (l Ledger) Replica(m Measurement) Ledger {
	c := l.InProgress()
	c.Files, c.Stop = 0, l.unmeasured().Stop
	return Ledger{disk: m.Following(l.disk), charged: c}
}

// Following returns a replica's measurement with the promise that the active instance has made to its stop.
func (m Measurement) Following(active Measurement) Measurement {
	m.Stop, m.StopPages, m.Longest = Promise{Needed: active.Stop.Needed}, active.StopPages, max(m.Longest, active.Longest)
	m.StopUnknown = active.StopUnknown
	return m
}

const (
	minMargin = 64 << 10
	maxMargin = 16 << 20

	// maxFrame is how much of a consumed reply can stay in the current segment while the next one is written.
	maxFrame = 4 << 20
)

// Capacity is the part of the disk that other programs do not use.
func (l Ledger) Capacity() int64 { return l.disk.Free + l.disk.Stored }

// Margin is the unit of headroom.
func (l Ledger) Margin() int64 { return min(max(l.Capacity()/64, minMargin), maxMargin) }

// headroom is what a class leaves for the later ones. Producers may leave half of their margins inside the state file, so that the log
// gets space again when that file has filled the disk and is being drained.
func (l Ledger) headroom(class Class, longest int64) Cost {
	switch margin := l.Margin(); class {
	case Producer:
		return Cost{Files: 2*margin + longest + min(longest, maxFrame), Checkpoint: 2 * margin}
	case Consumer:
		return Cost{Files: margin}
	case Command:
		return Cost{Files: margin / 2}
	}
	return Cost{}
}

// needed is the free space that the promises and c require.
func (m Measurement) needed(c Cost) int64 {
	n := c.Files + m.Checkpoint.fromDisk(c.Checkpoint+m.StopPages) + m.Stop.fromDisk(c.Stop) + m.Removals.fromDisk(0)
	if c.Log > m.LogTail { // a frame is not split, so the tail may stay unused
		n += c.Log
	}
	return n
}

func (l Ledger) needed(class Class, c Cost) int64 {
	c = c.Plus(l.unmeasured())
	return l.disk.needed(c.Plus(l.headroom(class, max(c.Longest, l.disk.Longest))))
}

// ForStop returns the free space that is promised to the stop.
func (m Measurement) ForStop() int64 {
	return m.Stop.fromDisk(0) + m.Checkpoint.fromDisk(m.StopPages) - m.Checkpoint.fromDisk(0)
}

// Shortage is the reason for a refusal.
type Shortage struct{ Free, Needed int64 }

func (s Shortage) Error() string {
	if s.Free >= s.Needed {
		return "the reserve for removing messages cannot be allocated"
	}
	return fmt.Sprintf("%d bytes are free, and %d are required to continue", s.Free, s.Needed)
}

// Check returns a Shortage unless the work can be admitted.
func (l Ledger) Check(class Class, c Cost) error {
	needed := l.needed(class, c)
	if needed <= l.disk.Free && (class != Producer || !l.disk.NoReserve) || l.fitsReserve(class, c) {
		return nil
	}
	return Shortage{l.disk.Free, needed}
}

// maxFromReserve is less than a body that would pin the reserve.
const maxFromReserve = 16 << 10

// MayUseReserve reports whether admitted work may be written to the reserve. That lets short replies and commands go on after another
// program has filled the disk.
func MayUseReserve(class Class, c Cost) bool {
	return class != Producer && c.Log <= maxFromReserve && c.Files == 0 && c.Stop == 0
}

// fitsReserve leaves enough of the reserve for the promised removals, and for removing what the work adds. A consumer must not let a
// checkpoint take the space of a stop that can still succeed.
func (l Ledger) fitsReserve(class Class, c Cost) bool {
	m, all := l.disk, c.Plus(l.unmeasured())
	if stop := m.Stop.fromDisk(all.Stop); class == Consumer && stop > 0 && stop <= m.Free {
		return false
	}
	return MayUseReserve(class, c) && m.Removals.Needed+2*all.Log <= m.Removals.Allocated+m.LogTail
}

// Available returns the bytes that a class may still add to the files.
func (l Ledger) Available(class Class) int64 {
	if class == Producer && l.disk.NoReserve {
		return 0
	}
	return max(l.disk.Free-l.needed(class, Cost{}), 0)
}

// Spare returns what may be allocated ahead of need, out of the space of a class. That is nothing while a promise is unknown.
func (l Ledger) Spare(class Class) int64 {
	if l.disk.StopUnknown {
		return 0
	}
	return l.Available(class)
}

// Reusable returns the bytes in the state file that are free and not promised.
func (l Ledger) Reusable() int64 {
	return max(l.disk.Checkpoint.Allocated-l.disk.Checkpoint.Needed-l.disk.StopPages-l.unmeasured().Checkpoint, 0)
}

// Releasable returns the retained log that work may claim. Less than a margin is not worth the full copy that its loss causes.
func (l Ledger) Releasable() int64 {
	if l.disk.Retained < l.Margin() {
		return 0
	}
	return l.disk.Retained
}

// WithoutRetained returns the ledger as it would be if the Releasable log were given up.
func (l Ledger) WithoutRetained() Ledger {
	n := l.Releasable()
	l.disk.Free, l.disk.Stored, l.disk.Retained = l.disk.Free+n, l.disk.Stored-n, l.disk.Retained-n
	return l
}

// RetainedCovers reports whether giving up the retained log would end a shortage.
func (l Ledger) RetainedCovers(s Shortage) bool {
	return l.Releasable() > 0 && s.Needed-s.Free <= l.Releasable()
}

// Starved reports whether the retained log must go before any work is refused: a promise cannot be kept, or no checkpoint could
// make space for a producer, and that log would.
func (l Ledger) Starved() bool {
	if l.disk.NoReserve || l.Available(Stop) == 0 {
		return true
	}
	l.disk.Checkpoint.Needed, l.charged = 0, l.measured
	return l.Available(Producer) == 0 && l.WithoutRetained().Available(Producer) > 0
}

// ForPuts returns about how many more bytes producers can add.
func (l Ledger) ForPuts() int64 { return l.WithoutRetained().Available(Producer) + l.Reusable() }

// LargestLoad returns the size of a copy that fits twice, as it must while it is loaded, with the headroom of producers and the reserve.
func (l Ledger) LargestLoad() int64 { return max(l.Capacity()-6*l.Margin(), 0) / 2 }

// WarningLevel is the space for producers below which the disk is Low.
func (l Ledger) WarningLevel() int64 { return max(l.Capacity()/5, maxMargin) }

// Low reports whether the operator should be warned.
func (l Ledger) Low() bool { return l.ForPuts() < l.WarningLevel() }

// Tight reports whether the store should return unused space to the file system, even if that takes more work.
func (l Ledger) Tight() bool { return l.Available(Producer) < l.WarningLevel() }

// SegmentSize returns the size of a new log segment, between least and full. Only the log can use a segment's space, so segments
// shrink as the disk fills. The result is a Shortage if the segment would take promised space. Work in progress does not count
// towards that: it has been admitted, and the segment is for it.
func (l Ledger) SegmentSize(full, least int64) (int64, error) {
	size := min(full, least+max(l.Spare(Producer)/8, l.Margin()/4)&^7)
	if l.disk.StopPages > 0 { // a replicated entry that waited for this promise would block the gets that reduce it
		l.disk.Stop, l.disk.StopPages = Promise{}, 0
	}
	if needed := l.disk.needed(Cost{Files: size}); needed > l.disk.Free {
		return size, Shortage{l.disk.Free, needed}
	}
	return size, nil
}
