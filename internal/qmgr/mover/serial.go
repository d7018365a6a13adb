package mover

// Serial is the number that a message was given at its put. A move keeps it, so that a flow recognizes a message that is retried.
// The zero value belongs to no message.
type Serial struct {
	Number uint32 // 0 for a message that was put by 0.11.0 or earlier
	Valid  bool
}
