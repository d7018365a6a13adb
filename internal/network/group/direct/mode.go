// Package direct has the rules and the encoding of direct delivery, by which a member hands intra-group messages to another without
// storing them in etcd. It does no I/O. docs/internals/direct-delivery.md explains the protocol.
package direct

import "fmt"

// Mode is the group's choice of the messages that may go directly.
type Mode string

// The modes.
const (
	Off        Mode = "off"
	Persistent Mode = "persistent"
	All        Mode = "all"
)

// ParseMode returns Off with the error.
func ParseMode(text string) (Mode, error) {
	if m := Mode(text); m == Off || m == Persistent || m == All {
		return m, nil
	}
	return Off, fmt.Errorf("%.40q is not a mode of direct delivery: use off, persistent or all", text)
}

// Carries reports whether a message may go directly.
func (m Mode) Carries(persistent bool) bool { return m == All || m == Persistent && persistent }
