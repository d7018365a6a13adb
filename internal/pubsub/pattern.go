package pubsub

import (
	"errors"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
)

// Peer is another queue manager: a member of Cluster, or a parent or child if Cluster is empty.
type Peer struct{ QMgr, Cluster string }

// Pattern is a subscription's topic string with its wildcard scheme: a Filter in comparable form.
type Pattern struct {
	Topic  string
	Scheme Scheme
}

// UTF8 returns the topic string as the tree has it. Topic itself keeps the surrogates of a Java client, because both queue managers
// identify a proxy subscription by it.
func (p Pattern) UTF8() string { return surrogates.Join(p.Topic) }

// Branch is the pattern that matches a topic and everything below it.
func Branch(topic string) Pattern {
	if topic == "" {
		return Pattern{Topic: "#"}
	}
	return Pattern{Topic: topic + "/#"}
}

// MarshalText returns the scheme, a colon and the topic string with Go's escapes, which preserve every byte.
func (p Pattern) MarshalText() ([]byte, error) {
	quoted := strconv.Quote(p.Topic)
	return []byte(p.Scheme.String() + ":" + quoted[1:len(quoted)-1]), nil
}

// UnmarshalText reads what MarshalText wrote and checks that it is a valid filter.
func (p *Pattern) UnmarshalText(text []byte) error {
	scheme, escaped, _ := strings.Cut(string(text), ":")
	topic, err := strconv.Unquote(`"` + escaped + `"`)
	if *p = (Pattern{Topic: topic}); scheme == SchemeChar.String() {
		p.Scheme = SchemeChar
	}
	if err != nil || scheme != p.Scheme.String() {
		return errors.New("a pattern must be TOPIC: or CHAR: followed by an escaped topic string")
	}
	_, err = ParseFilter(p.Topic, p.Scheme)
	return err
}

// Overlaps reports whether the pattern can match a topic at or below branch. With character wildcards it looks only
// at the text before the first one, so it may report an overlap that does not exist.
func (p Pattern) Overlaps(branch string) bool {
	if branch == "" {
		return true
	}
	if i := strings.IndexAny(p.Topic, "*?%"); p.Scheme == SchemeChar && i >= 0 {
		return strings.HasPrefix(branch, p.Topic[:i]) || strings.HasPrefix(p.Topic[:i], branch+"/")
	}
	rest, more := p.UTF8(), true
	for want := range strings.SplitSeq(branch, "/") {
		if !more {
			return false
		}
		var level string
		if level, rest, more = nextLevel(rest); level == "#" {
			return true
		}
		if level != "+" && level != want {
			return false
		}
	}
	return true
}
