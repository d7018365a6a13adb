// Package backend is the contract between a queue manager and the store of its
// shared queues. It lets the queue manager core compile without etcd.
package backend

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Queues stores the messages of shared queues. Except for NewID, MessageID, Attach,
// Head, ReaderRank and Forget, its methods may wait for the network.
type Queues interface {
	// NewID returns a unit identifier that is unique in the group.
	NewID() string
	// MessageID returns such an identifier for a message. It includes the message's checksums.
	MessageID(queue string, head, body []byte) string
	// Attach fills an empty index and keeps it up to date. Attaching it again has no effect.
	Attach(queue string, index Index)
	// Sync waits until every Index shows all work committed before the call.
	Sync() error
	// OpenInput registers an input handle with the group.
	OpenInput(queue string, exclusive bool) error
	// CloseInput reverses one successful OpenInput.
	CloseInput(queue string)
	// ReaderRank returns this member's position among those that have a queue open for input, and their number.
	ReaderRank(queue string) (rank, readers int)
	// CheckInput returns an error if the member's input handles lost their access while it was out of contact.
	CheckInput(queue string) error
	// Head returns a message without its body, or the zero Message.
	Head(ref Ref) Message
	// Read returns a message, or ErrTaken if it no longer exists.
	Read(ref Ref) (Message, error)
	// Claim reserves all of the messages for this member, or none of them.
	// If more gets are expected, ahead lists up to n messages that they would choose. It must not block.
	Claim(gets []Get, ahead func(n int) []string) error
	// Lock is Claim for a browse lock. The messages stay visible in this member's Index, and a get takes over their claims.
	Lock(gets []Get, owner uint32) error
	// Unlock gives up the locks that the owner still has.
	Unlock(gets []Get, owner uint32)
	// Deliver calls commit, which must store a receipt for each message, and deletes the messages later.
	// It does nothing if another reader could take them.
	Deliver(gets []Get, commit func() error) (tried bool, err error)
	// Release gives up claims. With backout it raises the backout counts.
	Release(gets []Get, backout bool)
	// Commit applies a unit atomically. Any error but *Pending and ErrUnknown means that it was not applied.
	Commit(u Unit) error
	// Forget discards the decision record of a unit whose local part is complete.
	Forget(decision string)
	// Elect reports true on only one of the members that call it for a message.
	Elect(ref Ref) bool
}

// Index is a member's in-memory order of one shared queue. Its methods must not block.
type Index interface {
	// Add appends a committed message. head is nil if it is damaged.
	Add(id string, head []byte, size int, state State)
	// SetState hides a message from getters or shows it again.
	SetState(id string, state State)
	// Remove deletes a message.
	Remove(id string)
	// ReadersLeft says that another member has closed its last input handle, and that no member has one now.
	ReadersLeft()
}

// State tells whether a message can be got.
type State uint8

// The states of a message.
const (
	Free State = iota
	Claimed
	Reserved // claimed ahead by another member; Read waits until that has got or released it
)

// Ref names a message.
type Ref struct{ Queue, ID string }

// Message is a stored message. Backouts replaces the count in Head.
type Message struct {
	Head, Body []byte
	Backouts   int32
}

// Put is a message that a unit adds.
type Put struct {
	Ref
	Head     []byte
	Body     Body
	MaxDepth int
	Summary
}

// Summary is what the choice of a path needs from a header.
type Summary struct {
	CorrelID      mqi.ID
	Persistent    bool
	ReportsExpiry bool
}

// Get is a message that a unit removes.
type Get struct {
	Ref
	// Backouts is the count that the getter read. Claim fails if it has changed.
	Backouts int32
}

// Unit is the shared part of a unit of work. Gets need not be claimed: the
// commit then fails with ErrTaken if another member took one of them first.
type Unit struct {
	Puts []Put
	Gets []Get
	// Decision, if set, names a record that is written with the unit. It tells
	// recovery whether to commit the unit's prepared local work.
	Decision string
	// Direct is set only if the unit of work does nothing but these puts. The group may then commit them on the member that
	// they are for instead of storing them, and calls Direct if it has.
	Direct func()
}

// The paths of a message to another member.
const (
	PathDirect  = "direct"
	PathEtcd    = "etcd"
	PathChannel = "channel"
)

// Sent counts the messages for another member since the start, by path. Channel includes puts that were backed out.
type Sent struct {
	Member  string `json:"member"`
	Direct  uint64 `json:"direct"`
	Etcd    uint64 `json:"etcd"`
	Channel uint64 `json:"channel"`
}

// Total is the sum of all paths.
func (s Sent) Total() uint64 { return s.Direct + s.Etcd + s.Channel }

// Error is a refusal with the reason code that applications see.
type Error struct {
	Reason mqi.RC
	Text   string
}

func (e *Error) Error() string { return e.Text }

// The refusals of a store.
var (
	ErrUnavailable = &Error{mqi.MQRC_CF_NOT_AVAILABLE, "the queue-sharing group is not available"}
	ErrFenced      = &Error{mqi.MQRC_CF_NOT_AVAILABLE, "this member's lease expired and the group backed out its work"}
	ErrEvicted     = &Error{mqi.MQRC_CF_NOT_AVAILABLE, "this queue manager was evicted from the group; stop it and run qmgrd group leave"}
	ErrDenied      = &Error{mqi.MQRC_CF_STRUC_AUTH_FAILED, "etcd refused this member's credentials"}
	ErrStoreFull   = &Error{mqi.MQRC_STORAGE_MEDIUM_FULL, "the group's store or a member's disk is full; get messages from shared queues to free space"}
	ErrQueueFull   = &Error{mqi.MQRC_Q_FULL, "the shared queue has reached MAXDEPTH"}
	ErrDeleted     = &Error{mqi.MQRC_Q_DELETED, "the shared queue was deleted"}
	ErrInUse       = &Error{mqi.MQRC_OBJECT_IN_USE, "the object is in use in the group"}
	ErrNotEmpty    = &Error{mqi.MQRC_Q_NOT_EMPTY, "the shared queue holds messages"}
	ErrTaken       = &Error{mqi.MQRC_OBJECT_IN_USE, "another member took the message"}
	ErrChanged     = &Error{mqi.MQRC_OBJECT_CHANGED, "another member changed the object at the same time; try again"}
	ErrUnknown     = &Error{mqi.MQRC_CALL_INTERRUPTED, "contact with the group was lost during the commit; its outcome is not known"}
)

// Pending is the error of a commit that was sent but not answered in time.
type Pending struct {
	// Wait returns the outcome once it is known, or ErrUnknown if the member stops first.
	Wait func() error
	// Completed is set for the caller of MQCMIT. It is closed once the queue manager has applied the outcome,
	// and never if prepared local work must wait for the next start.
	Completed <-chan struct{}
}

func (*Pending) Error() string { return ErrUnknown.Text }
func (*Pending) Unwrap() error { return ErrUnknown }

// Reason returns the reason code of a refusal, and 0 for any other error.
func Reason(err error) mqi.RC {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Reason
	}
	return 0
}
