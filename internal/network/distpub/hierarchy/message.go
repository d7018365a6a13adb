package hierarchy

import (
	"errors"
	"fmt"
)

// Kind is the type of a relationship message.
type Kind string

const (
	Join    Kind = "join"    // child to parent
	Accept  Kind = "accept"  // parent to child; repeated when the ancestors change
	Refuse  Kind = "refuse"  // parent to child
	Defer   Kind = "defer"   // parent to child: relations cannot change now, ask again later
	Leave   Kind = "leave"   // child to parent
	Left    Kind = "left"    // confirms Leave
	Advance Kind = "advance" // announces a new epoch
	Unknown Kind = "unknown" // the sender has no relation to the receiver
	Receipt Kind = "receipt" // confirms a serial
)

// Level is the set of rules that this release follows. Releases up to 0.6.0 announce none.
const Level = 2

// maxText bounds the QMID and the reason in a message, in bytes.
const maxText = 512

// Message is a relationship message.
type Message struct {
	Kind      Kind     `json:"kind"`
	Epoch     Epoch    `json:"epoch"`            // the sender's; in Leave, the end of the relation
	Since     Epoch    `json:"since,omitempty"`  // the relation that is meant
	Serial    Serial   `json:"serial,omitempty"` // see Order; in Receipt, the highest that was received
	QMID      string   `json:"qmid,omitempty"`
	Ancestors []string `json:"ancestors,omitempty"` // of the sender
	Reason    string   `json:"reason,omitempty"`
	Level     int      `json:"level,omitempty"`     // in Join and Accept
	Resumed   bool     `json:"resumed,omitempty"`   // in Join: the relation was accepted before
	Departed  Epoch    `json:"departed,omitempty"`  // in Accept: when the sender or an ancestor last left a parent
	First     Epoch    `json:"first,omitempty"`     // in Accept: see Child
	Ended     Epoch    `json:"ended,omitempty"`     // in Accept: see Child
	Clustered bool     `json:"clustered,omitempty"` // in Accept: see Parent
	Related   bool     `json:"related,omitempty"`   // in Receipt: the sender takes the receiver for its parent or child
}

// Validate checks a message from another queue manager.
func (m *Message) Validate() error {
	switch m.Kind {
	case Advance, Unknown:
	case Receipt:
		if m.Serial == 0 {
			return errors.New("receipt without a serial")
		}
	case Join, Accept, Refuse, Defer, Leave, Left:
		if m.Since <= 0 {
			return fmt.Errorf("%s message identifies no relation", m.Kind)
		}
	default:
		return fmt.Errorf("unknown kind %.20q", m.Kind)
	}
	switch {
	case !m.Epoch.Valid() || !m.Since.Valid() || !m.Departed.Valid() || !m.First.Valid() || m.Ended < 0 || m.Ended > m.Epoch:
		return errors.New("epoch out of range")
	case !m.Serial.Valid():
		return errors.New("serial out of range")
	case len(m.Ancestors) > MaxDepth:
		return fmt.Errorf("more than %d ancestors", MaxDepth)
	case len(m.QMID) > maxText || len(m.Reason) > maxText:
		return fmt.Errorf("text longer than %d bytes", maxText)
	case m.Kind == Refuse && m.Reason == "":
		return errors.New("refusal without a reason")
	}
	return nil
}
