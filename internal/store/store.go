package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// QID names a local queue for the life of the manager; 0 is never given out. qmgr keeps QID ↔ queue in its
// objects table.
type QID uint32

// Seq is a message's number in its queue, rising, never used twice.
type Seq uint64

// Rec is a message as the store sees it.
type Rec struct {
	Head       []byte // qmgr's encoding of descriptor and properties; kept small
	Body       []byte
	Persistent bool // not persistent: memory or the spill file, no log frame
}

// clone copies a record with one allocation.
func (r Rec) clone() Rec {
	n := len(r.Head)
	b := slices.Concat(r.Head, r.Body)
	if r.Head, r.Body = b[:n:n], nil; len(b) > n {
		r.Body = b[n:]
	}
	return r
}

// Table is a named key space for everything that is not a message.
type Table uint8

const (
	TableMeta      Table = iota + 1 // manager-wide counters, identifiers
	TableObjects                    // definitions
	TableSubs                       // durable subscriptions
	TableRetained                   // topic string → retained publication
	TableChannels                   // synchronisation records
	TableAuthority                  // authority and channel authentication records
	TableHierarchy                  // publish/subscribe relations
	TableFlows                      // message flows
	TableIndoubt                    // prepared units
	tableSaved                      // NPMCLASS(HIGH) messages of a replicated store, between two active instances
	TableRecovery                   // the role and history of a group that is linked to another; each group has its own
)

// StopMode says how much a Close still does.
type StopMode uint8

const (
	Quiesce StopMode = iota
	Immediate
	Preempt
)

var (
	// ErrClosed answers every call after Close.
	ErrClosed = errors.New("store: closed")
	// ErrFailed answers every call after a sync failed: what is on disk is unknown, the manager must end.
	ErrFailed = errors.New("store: the store has stopped accepting work")
	// ErrFull: no room on disk. Nothing of the unit was kept; the store goes on.
	ErrFull = errors.New("store: no space left")
	// ErrNotFound: no such record.
	ErrNotFound = errors.New("store: no such record")
	// ErrCorrupt is wrapped by an error that names file and offset.
	ErrCorrupt = errors.New("store: corrupt")
)

// Ticket is a unit of work on its way to the disk.
type Ticket interface {
	// Wait returns when the unit is durable (nil) or refused. It may be called more than once and by several.
	// A cancelled ctx stops the waiting, never the unit.
	Wait(ctx context.Context) error
}

// Store owns every byte on disk. All methods are safe for concurrent use.
type Store interface {
	// Submit hands the unit over; units become durable in the order of their Submit. The Tx must not be used
	// again. Submit may wait for room (see Admit). A unit with nothing persistent in it completes without a sync (and before Submit returns).
	Submit(t *Tx) Ticket
	// Admit waits until a unit that may still grow by more bytes has room on its way to the disk, and keeps that room
	// for it. Submit waits for room otherwise; for an admitted unit it does not, so that it may be called with a lock
	// held. An admitted unit must be submitted soon.
	Admit(t *Tx, more int)
	// Commit is Submit and Wait.
	Commit(ctx context.Context, t *Tx) error
	// Read returns head and body of one live record. The slices are the caller's.
	Read(q QID, s Seq) (Rec, error)
	// Peek is Read without a copy of what is in memory. The slices stay valid, and must not be changed. A body that is
	// read from a file may be placed in buf, which may be nil.
	Peek(q QID, s Seq, buf []byte) (Rec, error)
	// InMemory reports whether Read of a persistent message needs no file at the moment.
	InMemory(q QID, s Seq) bool
	// Live calls fn for every live message, queue by queue, in Seq order. Once, before the first Submit.
	Live(fn func(Live) error) error
	// Get reads one table entry as it is durable or submitted; ErrNotFound when absent.
	Get(table Table, key []byte) ([]byte, error)
	// GetMany is Get of many keys of a table: fn is called for each that is there, in any order, with its place in keys. v is
	// valid during fn only, and fn may not use the store.
	GetMany(table Table, keys [][]byte, fn func(i int, v []byte) error) error
	// Range walks from ≤ key < to in key order (nil to = to the end). The slices are valid during fn only.
	Range(table Table, from, to []byte, fn func(k, v []byte) error) error
	// Checkpoint makes the log short. A no-op where there is none.
	Checkpoint(ctx context.Context) error

	Spiller
	// spillFor is Spill with the disk space of a unit of work's class. t may be nil.
	spillFor(t *Tx, value []byte) (*Spilled, error)
	// SetClass says whether Close is expected to keep the nonpersistent messages of a queue.
	SetClass(q QID, class Class)
	// CanKeep returns ErrFull if the disk lacks space for the messages of the High queues.
	CanKeep() error
	// Unsaved reports whether there are such messages, and Close has not finished saving them.
	Unsaved() bool
	// Stash takes a record of nonpersistent retained publications across a clean stop, as a message of the High queue StashQID.
	// It must not run concurrently.
	Stash(head, body []byte) error
	// Unstash removes those records one by one. It passes each to fn, which owns its slices, or else the reason why it cannot be read.
	Unstash(fn func(Rec, error))

	// Close ends the store. Quiesce and Immediate keep the nonpersistent messages of the queues for which keep
	// says true (NPMCLASS(HIGH) as it is now); Preempt asks nobody and keeps none.
	Close(m StopMode, keep func(QID) bool) error
	// Failed is closed when the store can no longer accept work (ErrFailed).
	Failed() <-chan struct{}
	Stats() Stats
}

// Live is one message found at Open.
type Live struct {
	Q          QID
	S          Seq
	Head       []byte // valid during the call only
	BodyLen    uint32
	Persistent bool
}

// Stats are figures for DISPLAY QMSTATUS and /metrics.
type Stats struct {
	Syncs, Commits, BytesWritten       uint64
	MemoryMessages, MemoryBytes        uint64
	LogBytes, LogSegments, Checkpoints uint64
	// LogNeeded is how much of the log a start would replay, LogLimit how large the log may grow.
	LogNeeded, LogLimit uint64
	SegmentSize         uint64
	// SpaceForPuts estimates the disk space that producers may still use. Below SpaceWarning, the operator is warned.
	SpaceForPuts, SpaceWarning uint64
	// Damaged counts the records that are known to be damaged, and Repairs those that have been repaired.
	Damaged, Repairs uint64
	// SyncLatency is a moving average of the time that writing and syncing the log takes.
	SyncLatency time.Duration
}

// Options of Start and Open.
type Options struct {
	Dir         string
	FS          vfs.FS
	MemoryLimit int64 // of nonpersistent messages, those beyond spill; 0 = 64 MiB
	SegmentSize int64 // bytes of a log segment; 0 = 64 MiB
	ReadOnly    bool  // no file is changed
	AcceptLoss  bool  // go on behind a corrupt frame

	Clock           clock.Clock   // nil = the machine's
	CacheBytes      int64         // messages just put that are kept in memory; 0 = 8 MiB
	CheckpointBytes int64         // log written between two checkpoints; 0 = SegmentSize
	CheckpointEvery time.Duration // at most, when something was written; 0 = 30 s
	LogSegments     int           // the log may grow to so many segments, then commits wait; 0 = 16
	// JoinDelay is how long a lone put or get may wait for the other to share its sync; 0 = never.
	JoinDelay time.Duration
	// CopyBodies makes checkpoints copy all bodies to the state file, instead of pinning their files. It is for tests.
	CopyBodies bool
	// SpillAll sends every nonpersistent message to the spill file, buffers its writes from the start, and lets a stop leave
	// a small backlog there. It is for tests.
	SpillAll bool
	// Notice receives what an operator should know, such as an unfinished write at the end of the log; it may be nil.
	Notice func(Notice)
	// Namer makes reports of damage name queues and messages; it may be nil.
	Namer Namer
	// Progress observes the long steps of a start or of Receive; it may be nil.
	Progress *Progress
	// RemoteLogLimit is how many bytes of log a replicated store may keep for a recovery group; 0 if it has none.
	RemoteLogLimit int64

	starts     bool // see Start
	replicated bool // format 4 is expected
	verify     bool // check a replicated store that was not stopped cleanly, and index its retained segments
}
