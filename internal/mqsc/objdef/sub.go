package objdef

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
)

// SubExtra is what is kept of a subscription beside its attributes.
type SubExtra struct {
	Topic  string // full topic string, as it was when the subscription was made
	Group  bool   // MQSO_GROUP_SUB
	Shared bool   // several may have it open
	Inbox  bool   // it belongs to an MQTT session
	// Announced is Topic as other queue managers know it. It has surrogates if 0.9.0 or earlier created the subscription for a Java
	// client, and identifies its proxy subscriptions. SetSubExtra stores it if it is set.
	Announced string
	Expires   int64 // Unix milliseconds, 0 never
	// Born is its number in the order of creation, if that is not the end of its SUBID, and otherwise 0. It is stored only if Group,
	// Shared and Inbox are false.
	Born uint64
}

func (d *Def) SubExtra() (e SubExtra) {
	version, rest, _ := strings.Cut(d.Extra, " ")
	kind, rest, _ := strings.Cut(rest, " ")
	expires, topic, complete := strings.Cut(rest, " ")
	if !complete || version != "1" {
		return e
	}
	e.Group, e.Shared, e.Inbox = kind == "g", kind == "s", kind == "m"
	if number, found := strings.CutPrefix(kind, "b"); found {
		e.Born, _ = strconv.ParseUint(number, 10, 64) // written by us
	}
	e.Expires, _ = strconv.ParseInt(expires, 10, 64) // written by us
	e.Topic, e.Announced = surrogates.Join(topic), topic
	return e
}

// SetSubExtra is only for a definition that is not in force yet.
func (d *Def) SetSubExtra(e SubExtra) {
	g := "-"
	switch {
	case e.Group:
		g = "g"
	case e.Shared:
		g = "s"
	case e.Inbox:
		g = "m"
	case e.Born != 0:
		g = "b" + strconv.FormatUint(e.Born, 10)
	}
	d.Extra = fmt.Sprintf("1 %s %d %s", g, e.Expires, cmp.Or(e.Announced, e.Topic))
}

// joinSurrogates converts the strings of a subscription that a release up to 0.8.0 has stored for a Java client.
func (d *Def) joinSurrogates() {
	for _, keyword := range [...]string{"TOPICSTR", "SELECTOR", "USERDATA"} {
		d.Set(keyword, surrogates.Join(d.Get(keyword)))
	}
}

// ManagedQueue is the name of the queue that goes with a subscription, "" for none.
func ManagedQueue(d *Def) string {
	if d.Get("DESTCLAS") == "MANAGED" {
		return d.Get("DEST")
	}
	return ""
}
