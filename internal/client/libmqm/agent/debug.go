package agent

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/client"
)

// debugVariable makes MQCONN report its outcome on standard error.
const debugVariable = "QMGRD_MQI_DEBUG"

// describeConnect returns the line that debugVariable asks for.
func describeConnect(c *connection, err error) string {
	if failed(err) {
		return err.Error()
	}
	if c.local {
		return fmt.Sprintf("connected to %s locally: no channel, no TLS", c.core.QueueManager())
	}
	channel, addr, state := c.core.Route()
	security := "no TLS"
	if state.HandshakeComplete {
		security = tls.VersionName(state.Version) + " with " + tls.CipherSuiteName(state.CipherSuite)
	}
	return fmt.Sprintf("connected to %s as a client: channel %s at %s, %s", c.core.QueueManager(), channel, addr, security)
}

// withAdvice adds the likely cause to an error of client.Connect. table is nil for a local connection.
func withAdvice(err error, table *client.CCDT) error {
	e, ok := err.(*client.Error)
	if !ok || !failed(e) {
		return err
	}
	switch text := advice(e, table); {
	case text == "":
		return err
	case e.Err == nil:
		return client.Fail(e.Op, e.Object, e.Reason, errors.New(text))
	default:
		return client.Fail(e.Op, e.Object, e.Reason, fmt.Errorf("%w; %s", e.Err, text))
	}
}

func advice(e *client.Error, table *client.CCDT) string {
	const seeLog = "see the queue manager's errors/AMQERR01.LOG"
	hasCipher := func(c client.Channel) bool { return c.CipherSpec != "" }
	var lookup *net.DNSError
	switch {
	case e.Reason == client.NotAuthorized:
		return "the password, a CHLAUTH rule or missing authority may be the cause: " + seeLog
	case table == nil:
		return ""
	case errors.As(e, &lookup) && strings.Contains(lookup.Name, ":"):
		return `a port is written as host(port), or as "port" in a channel table`
	case e.Reason == client.QMgrNameError && e.Err == nil:
		return "the queue manager at that address has another name"
	case e.Reason == client.SSLInitialization && !slices.ContainsFunc(table.Channels, hasCipher):
		return "the program connected without TLS: set a cipher specification in a channel table, or in an MQCD of version 7 or later"
	case e.Reason == client.QMgrNotAvailable, e.Reason == client.ChannelNotAvailable:
		return seeLog
	}
	return ""
}
