package amqp

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// originProperty marks a publication with its client and its connection, in that order. The no-local filter is a selector on it.
const originProperty = "mq_amqp.Origin"

const noLocalStart = "(" + originProperty + " IS NULL OR " + originProperty + " NOT LIKE '"

var noLocalSelector = lazy.Regexp(`(?s)^` + regexp.QuoteMeta(noLocalStart) + `\w+%'\)(?: AND \((.*)\))?$`)

// clientOrigin is the same for all connections of one user with one client id.
func (c *conn) clientOrigin() string {
	sum := sha256.Sum256([]byte(c.User.User + "\x00" + c.ClientID))
	return hex.EncodeToString(sum[:12])
}

// subscriptionSelector combines a source's filters. As in JMS, no-local excludes the connection's own publications, and
// for a durable subscription those of every connection with the client id.
func (c *conn) subscriptionSelector(source *codec.Terminus, durable bool) (string, error) {
	text := selector.ForAMQP(source.Selector)
	if !source.NoLocal {
		return text, nil
	}
	origin := c.origin
	if durable {
		origin = c.clientOrigin()
	}
	foreign := noLocalStart + origin + "%')"
	if strings.TrimSpace(text) == "" {
		return foreign, nil
	}
	if _, err := selector.Parse(text); err != nil { // parentheses could make it valid
		return "", reasonError(mqi.MQRC_SELECTOR_SYNTAX_ERROR)
	}
	return foreign + " AND (" + text + ")", nil
}

// setFilters reverses subscriptionSelector.
func setFilters(source *codec.Terminus, stored string) {
	var filters []codec.Value
	if parts := noLocalSelector().FindStringSubmatch(stored); parts != nil {
		source.NoLocal, stored = true, parts[1]
		filters = append(filters, codec.Symbol("no-local"), codec.Composite(codec.DescNoLocal))
	}
	if source.Selector = selector.FromAMQP(stored); source.Selector != "" {
		filters = append(filters, codec.Symbol("jms-selector"), codec.Describe(codec.DescSelector, codec.String(source.Selector)))
	}
	if filters != nil {
		source.Filter = codec.Map(filters...)
	}
}
