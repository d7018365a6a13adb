package wire

import (
	"bytes"
	"hash/crc32"
)

// ShortHeartbeat, in the QMgrID field of a client's initial data, asks qmgrd to take the client's heartbeat interval although the channel's
// is longer.
const ShortHeartbeat = "qmgrd-heartbeat-1"

// An extension between qmgrd and its Go client, for uniform clusters.
const (
	// FollowsMoves, in the QMgrID field of a client's initial data, says that the client understands CodeMove.
	FollowsMoves = "qmgrd-client-1"
	// CodeMove closes a channel and asks the client to reconnect to the queue manager that the value identifies.
	CodeMove Code = 0x514D
	// CodeCleanMove is CodeMove for a client that sent a MoveTag. No unit of work was open, and no call without a reply
	// has had an effect. With either code, such a client takes the value 0 to mean any queue manager.
	CodeCleanMove Code = 0x514E

	moveTagPrefix = "qmgrd-client-2"
)

// MoveTarget returns the value that identifies a queue manager in a status with CodeMove.
func MoveTarget(qmgr string) int32 { return int32(crc32.ChecksumIEEE([]byte(qmgr))) }

// MoveTag returns the ConnTag of a client that understands CodeCleanMove. misses counts the moves in a row from the named
// queue manager whose target the client did not reach.
func MoveTag(from string, misses uint8) (tag [128]byte) {
	copy(tag[:], append(append([]byte(moveTagPrefix), misses), from...))
	return tag
}

// ParseMoveTag reports whether tag is a MoveTag, and how often its client has come back to the named queue manager.
func ParseMoveTag(tag [128]byte, qmgr string) (returns int32, ok bool) {
	if misses := tag[len(moveTagPrefix)]; tag == MoveTag(qmgr, misses) {
		returns = int32(misses)
	}
	return returns, bytes.HasPrefix(tag[:], []byte(moveTagPrefix))
}
