package trace

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Filter selects the events that meet all of its conditions. The zero value selects all.
type Filter struct {
	queue, application, msgID, correlID string
	topic                               *pubsub.Filter
}

// ParseFilter reads the parameters queue, topic, application, msgid and correlid.
func ParseFilter(parameters url.Values) (f Filter, err error) {
	for name, values := range parameters {
		if len(values) != 1 || values[0] == "" {
			return f, fmt.Errorf("%.60q needs one value", name)
		}
		value := values[0]
		switch name {
		case "queue":
			f.queue, err = value, CheckPattern(value)
		case "application":
			f.application, err = value, CheckPattern(value)
		case "topic":
			f.topic, err = pubsub.ParseFilter(value, pubsub.SchemeTopic)
		case "msgid":
			f.msgID, err = parseID(value)
		case "correlid":
			f.correlID, err = parseID(value)
		default:
			err = errors.New("use queue, topic, application, msgid or correlid")
		}
		if err != nil {
			return f, fmt.Errorf("%.60s %.60q: %w", name, value, err)
		}
	}
	return f, nil
}

// CheckPattern checks a name that may end in *.
func CheckPattern(pattern string) error {
	if strings.Contains(strings.TrimSuffix(pattern, "*"), "*") {
		return errors.New("only the last character may be an asterisk")
	}
	return nil
}

func parseID(text string) (string, error) {
	id, err := ParseID(text)
	return IDText(id), err
}

// ParseID also takes the form of JMS. A short identifier is padded with zeros.
func ParseID(text string) (id mqi.ID, err error) {
	b, err := hex.DecodeString(strings.TrimPrefix(text, "ID:"))
	copy(id[:], b)
	if err != nil || len(b) > len(id) || id.IsZero() {
		return mqi.ID{}, errors.New("use up to 48 hexadecimal digits, two per byte and not all zero")
	}
	return id, nil
}

func (f *Filter) matches(e *Event) bool {
	isQueue := func(name string) bool { return name != "" && objdef.Generic(f.queue, name) }
	return (f.queue == "" || isQueue(e.Queue) || isQueue(e.Opened) || isQueue(e.Destination)) &&
		(f.application == "" || objdef.Generic(f.application, e.Application)) &&
		(f.msgID == "" || f.msgID == e.MsgID) &&
		(f.correlID == "" || f.correlID == e.CorrelID) &&
		(f.topic == nil || e.Topic != "" && f.topic.Match(e.Topic))
}
