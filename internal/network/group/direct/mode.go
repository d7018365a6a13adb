// Package direct has the rules and the encoding of direct delivery, by which a member hands intra-group messages to another without
// storing them in etcd. It does no I/O. docs/internals/direct-delivery.md explains the protocol.
package direct

import "fmt"

// Mode says whether a group uses direct delivery.
type Mode string

// The modes.
const (
	Off Mode = "off"
	On  Mode = "on"
)

// storedOn is the stored form of On. Release 0.9.0 would take "on" for Off.
const storedOn = "all"

// ParseMode reads an operator's choice.
func ParseMode(text string) (Mode, error) {
	switch text {
	case string(On), storedOn:
		return On, nil
	case string(Off):
		return Off, nil
	}
	return Off, fmt.Errorf("%.40q is not a mode of direct delivery: use on or off", text)
}

// Stored returns the value of the group's setting.
func (m Mode) Stored() string {
	if m == On {
		return storedOn
	}
	return string(Off)
}

// StoredMode reverses Stored. A group without the setting has On. So has one with "persistent", the default of 0.8.0 and 0.9.0.
// An unknown value is from a later release, and counts as Off.
func StoredMode(value string) Mode {
	switch value {
	case "", "persistent", storedOn:
		return On
	}
	return Off
}
