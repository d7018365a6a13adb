package mqtt

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/websocket"
)

func (e *Engine) admitsWebSockets(d *objdef.Def) bool {
	return hasProtocol(d, webSockets) && len(e.origins) > 0
}

// neverAsksBrowsers is false without WebSockets, because a device can offer HTTP in its TLS hello too, and rely on its certificate.
func (e *Engine) neverAsksBrowsers(d *objdef.Def) bool {
	return e.admitsWebSockets(d) && d.Get("SSLCAUTH") == "NEVER"
}

// acceptWebSocket answers the handshake of a client that begins with one. Its packets then pass through c.ws.
func (c *conn) acceptWebSocket() error {
	first, err := c.Peek()
	if err != nil || !websocket.Begins(first) {
		return err
	}
	c.ReadBy = c.e.clock.Now().Add(handshakeTimeout)
	err = c.RenewReadDeadline()
	if c.ReadBy = (time.Time{}); err != nil {
		return err
	}
	c.ws, err = websocket.Accept(belowFrames{c}, c.e.maxPacketSize(), c.admitOrigin)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return packet.Errorf(packet.ProtocolError, "its WebSocket handshake took more than %v", handshakeTimeout)
	case err != nil:
		return err
	}
	c.in.Source = aboveFrames{c}
	return nil
}

func (c *conn) admitOrigin(origin string) error {
	client := "a WebSocket client"
	if origin != "" {
		client = fmt.Sprintf("the origin %.200q", origin)
	}
	switch {
	case !hasProtocol(c.Def, webSockets):
		return c.reject(packet.NotAuthorized, "the channel's PROTOCOL lacks HTTP, so it does not allow WebSockets")
	case len(c.e.origins) == 0:
		return c.reject(packet.NotAuthorized, "%s cannot connect until WebSocketOrigins is set in the stanza MQTT of qm.ini", client)
	case !c.e.origins.Admit(origin):
		return c.reject(packet.NotAuthorized, "%s is not among the WebSocketOrigins in the stanza MQTT of qm.ini", client)
	}
	return nil
}

// aboveFrames reads the packets' bytes. Only these renew the deadline, so that pings and empty frames do not replace the keep-alive.
type aboveFrames struct{ c *conn }

func (a aboveFrames) Read(p []byte) (int, error) {
	if err := a.c.RenewReadDeadline(); err != nil {
		return 0, err
	}
	return a.c.ws.Read(p)
}

// belowFrames is the socket of a WebSocket.
type belowFrames struct{ c *conn }

func (b belowFrames) Read(p []byte) (int, error)  { return b.c.ReadByDeadline(p) }
func (b belowFrames) Write(p []byte) (int, error) { return b.c.WriteWithin(minWriteTimeout, p) }
func (b belowFrames) Close() error                { return b.c.Close() }

// endWebSocket sends the close frame once the output has been written. It returns a channel that is closed then.
func (c *conn) endWebSocket(written <-chan struct{}) <-chan struct{} {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer c.RecoverPanic()
		if written != nil {
			<-written
		}
		c.ws.End()
	}()
	return ended
}
