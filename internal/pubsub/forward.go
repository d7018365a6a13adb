package pubsub

// ForwardKind says what happens to a publication if its copy for another queue manager cannot be put.
type ForwardKind uint8

const (
	// Required is treated like the copy of a durable subscription: PMSGDLV, NPMSGDLV and USEDLQ decide.
	Required ForwardKind = iota
	// Spare is a copy on a route that may have ended. If it is nonpersistent, its failure does not fail the publication.
	Spare
	// Offered is a copy that no subscription has asked for. Its failure is only counted.
	Offered
	// Owed is not sent at all. If the publication is retained, the peer gets it in a replay.
	Owed
)

// Forward is one copy of a publication for another queue manager.
type Forward struct {
	Peer
	Kind   ForwardKind
	Header []byte // precedes the encoded publication; an Owed copy has none

	// Share limits an Offered copy to a part of its transmission queue, such as a tenth for 10.
	Share int
	// Instead is called if an Offered copy cannot be put, and returns the copies that take its place. It may be nil.
	Instead func() []Forward
}
