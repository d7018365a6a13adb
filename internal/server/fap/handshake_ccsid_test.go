package fap_test

import (
	"net"
	"testing"

	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

func TestOnlyAClientIsOfferedAnotherCodePage(t *testing.T) {
	serve := func(_ net.Conn, id *wire.ID) { t.Errorf("a message channel started with CCSID %d", id.CCSID) }
	s := startWith(t, faptest.New(t, "Q1"), fap.Options{MessageChannel: serve}, nil)
	proposeThai := func(id *wire.ID) *peer {
		p := s.dial(t)
		h := p.header(wire.InitialData, 0, 0, wire.FlagConfirm)
		h.CCSID, id.CCSID = 874, 874
		p.sendH(h, wire.API{}, id)
		return p
	}
	_, _, b := proposeThai(firstID()).want(wire.InitialData)
	if answer := b.(*wire.ID); answer.Err1&wire.ErrCCSID == 0 || answer.CCSID != 819 {
		t.Errorf("flags %#x, CCSID %d", answer.Err1, answer.CCSID)
	}
	id := firstID()
	id.Cap1 &^= wire.Cap1MQRequest
	proposeThai(id).status(wire.CodeCCSID)
}
