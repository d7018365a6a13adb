package wire

import "hash/crc32"

// An extension between qmgrd and its Go client, for uniform clusters.
const (
	// FollowsMoves, in the QMgrID field of a client's initial data, says that the client understands CodeMove.
	FollowsMoves = "qmgrd-client-1"
	// CodeMove closes a channel and asks the client to reconnect to the queue manager that the value identifies.
	CodeMove Code = 0x514D
)

// MoveTarget returns the value that identifies a queue manager in a status with CodeMove.
func MoveTarget(qmgr string) int32 { return int32(crc32.ChecksumIEEE([]byte(qmgr))) }
