package fap_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// SPI NOTIFY is served at once, so it can overtake the request that it cancels.
func TestNotifyCancelsARequestThatIsStillQueued(t *testing.T) {
	s := start(t, faptest.New(t, "Q1"), nil, nil)
	p := s.client(t)
	p.startConv(3)
	conn := p.connect(3)
	q := p.open(3, "Q1")
	var release func()
	eventually(t, "the conversation is idle", func() (ok bool) {
		release, ok = s.Occupy(conn)
		return ok
	})
	p.request(3, q, wire.ReqSelection|wire.ReqSync, mqi.MQGMO_WAIT, 1, 0, false)
	p.sendH(p.header(wire.SPI, 1, 3, wire.FlagConfirm), wire.API{}, &wire.SPIBody{Verb: wire.SPINotify, OutVersion: 1,
		OutLength: 12, Part: &wire.SPINotifyIn{Options: 1, Reason: mqi.MQRC_XWAIT_CANCELED, Connection: conn}})
	p.want(wire.SPI.Reply())
	release()
	if _, _, b := p.want(wire.AsyncMsg); b.(*wire.Async).Reason != mqi.MQRC_XWAIT_CANCELED {
		t.Errorf("the get ended with %+v", b)
	}
	p.put(1, p.open(1, "Q1"), "not requested", 0)
	p.quiet()
}
