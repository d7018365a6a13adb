package mq

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// EndWait ends the get that waits on another connection, as the vendor's clients do from another thread.
func (c *Conn) EndWait(ctx context.Context, other *Conn, reason Reason) error {
	if err := c.core.Lock(ctx, "NOTIFY", ""); err != nil {
		return err
	}
	defer c.core.Unlock()
	c.core.BeginRead()
	defer c.core.EndRead()
	c.core.Req++
	h := c.core.Header(wire.SPI, c.core.Req)
	h.Flags = wire.FlagConfirm
	if err := c.core.SendH(h, wire.API{}, &wire.SPIBody{Verb: wire.SPINotify, OutVersion: 1, OutLength: 12,
		Part: &wire.SPINotifyIn{Options: 1, Reason: int32(reason), Connection: other.core.ID()}}); err != nil {
		return err
	}
	s, err := c.core.Answer(ctx)
	if err != nil {
		return err
	}
	a, _, err := s.Decode()
	if err != nil {
		return err
	}
	return publicError(client.Codes(a, "NOTIFY", ""))
}
