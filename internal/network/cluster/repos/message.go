package repos

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// Type is the kind of a repository message.
type Type string

// A Digest or an Update is a request, which an Ack answers.
const (
	Digest Type = "DIGEST" // all stamps that the sender holds
	Update Type = "UPDATE" // whole sets and deltas
	Ack    Type = "ACK"    // all stamps after a digest; those of the sets concerned after an update
)

// maxCounter bounds versions and join counts, so that raising one cannot overflow.
const maxCounter = 1 << 53

// Contact identifies the sender of a message and says where the reply goes.
type Contact struct {
	Member
	Receivers Records `json:"receivers,omitempty"`
}

// Message is one repository message. docs/format/cluster.md describes it.
type Message struct {
	Type    Type             `json:"type"`
	Cluster string           `json:"cluster"`
	From    Contact          `json:"from"`
	Seq     uint64           `json:"seq,omitempty"` // an Ack repeats it; 0 asks for no Ack
	Stamps  map[string]Stamp `json:"stamps,omitempty"`
	Marks   map[string]Mark  `json:"marks,omitempty"`
	Changes []Change         `json:"changes,omitempty"`
	// AsOf is the sender's time in Unix milliseconds, and at least the version of its set. Earlier releases omit it.
	AsOf uint64 `json:"asof,omitempty"`
	// Rival is a stamp of the receiver's own set that a third member holds and the sender cannot replace.
	Rival Stamp `json:"rival,omitzero"`
}

// Change is a delta against Base, or a whole set if Base is zero.
type Change struct {
	Member
	Base  Stamp    `json:"base,omitzero"`
	Stamp Stamp    `json:"stamp"`
	Put   Records  `json:"put,omitempty"`
	Drop  []string `json:"drop,omitempty"`
}

func changeOf(base, next *Set) Change {
	c := Change{Member: next.Member, Stamp: next.Stamp, Put: next.Records}
	if base != nil {
		c.Base = base.Stamp
		c.Put, c.Drop = base.Records.Diff(next.Records)
	}
	return c
}

// Encode returns the message as JSON.
func (m *Message) Encode() []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(m) // strings, integers and booleans always encode
	return b.Bytes()
}

// Decode parses and validates a message.
func Decode(data []byte) (*Message, error) {
	m := &Message{}
	if err := json.Unmarshal(data, m); err != nil {
		return nil, err
	}
	if err := m.validate(); err != nil {
		return nil, err
	}
	return m, nil
}

// These are compiled at their first use, because that takes long enough to slow the start of every command.
var (
	namePattern = lazy.Regexp(`^[\w./%]{1,48}$`)
	qmidPattern = lazy.Regexp(`^[\w./%-]{1,80}$`)
	keyPattern  = lazy.Regexp(`^(C/[\w./%]{1,20}|[QT]/[\w./%]{1,48}|A/[!-~]+)$`)
)

func (m *Message) validate() error {
	if m.Type != Digest && m.Type != Update && m.Type != Ack {
		return fmt.Errorf("unknown message type %.20q", m.Type)
	}
	if !namePattern().MatchString(m.Cluster) {
		return fmt.Errorf("invalid cluster name %.60q", m.Cluster)
	}
	highest := m.Rival.Version
	for _, s := range m.Stamps {
		highest = max(highest, s.Version)
	}
	for _, mark := range m.Marks {
		highest = max(highest, mark.Joins)
	}
	for _, c := range m.Changes {
		if err := c.validate(); err != nil {
			return err
		}
		highest = max(highest, c.Stamp.Version, c.Joins)
	}
	if highest > maxCounter {
		return errors.New("version or join count out of range")
	}
	return validateSet(m.From.Member, m.From.Receivers)
}

func (c *Change) validate() error {
	switch {
	case c.Stamp.Version <= c.Base.Version:
		return errors.New("a change does not raise the version")
	case !slices.IsSorted(c.Drop):
		return errors.New("dropped keys are not sorted")
	case c.Base == Stamp{} && hash(c.Member, c.Put) != c.Stamp.Hash:
		return errors.New("a set does not match its hash")
	}
	return validateSet(c.Member, c.Put)
}

func validateSet(m Member, records Records) error {
	if !namePattern().MatchString(m.Name) || !qmidPattern().MatchString(m.QMID) {
		return fmt.Errorf("invalid queue manager name %.60q or QMID %.90q", m.Name, m.QMID)
	}
	for i, r := range records {
		if !keyPattern().MatchString(r.Key) || i > 0 && records[i-1].Key >= r.Key {
			return fmt.Errorf("record key %.60q is invalid or out of order", r.Key)
		}
	}
	return nil
}
