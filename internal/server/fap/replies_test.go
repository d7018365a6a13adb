package fap_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

func TestHandshakeReplyFlags(t *testing.T) {
	s := start(t, faptest.New(t, "Q1"), nil, nil)
	for _, c := range []struct {
		product string
		process int32
		want    byte
	}{{"MQJB09040400", 0, 0}, {"MQCC09040100", 4711, 0}, {"MQCC09040100", 0, 0}} {
		p, id := s.dial(t), firstID()
		id.Product, id.ProcessID, id.HeartbeatIv, id.MaxMsgLength = c.product, c.process, 999, 1<<20
		p.sendH(p.header(wire.InitialData, 0, 0, wire.FlagConfirm), wire.API{}, id)
		if h, _, b := p.want(wire.InitialData); h.Flags != c.want || b.(*wire.ID).EFLLength != 0 {
			t.Errorf("%+v: flags %#x, %+v", c, h.Flags, b)
		}
	}
}

func TestRepliesHaveIBMsLayout(t *testing.T) {
	p := start(t, faptest.New(t, "Q1"), nil, nil).dial(t)
	qmid := p.negotiate(firstID()).QMgrID
	_, b := p.call(wire.MQCONN, 1, 0, &wire.Conn{ApplName: "till", Version: 4})
	conn := b.(*wire.Conn)
	if want := fmt.Sprintf("MQCT%X%still\x00", conn.ConnTag[16:24], qmid); !bytes.HasPrefix(conn.RetConnTag[:], []byte(want)) {
		t.Errorf("connection tag %q", conn.RetConnTag)
	}

	put := newPut("hello", 0)
	put.MD.Version = 1
	a, b := p.call(wire.MQPUT, 1, p.open(1, "Q1"), put)
	if a.Length != 532-8 || b.(*wire.PutReply).DataLength != 5 {
		t.Errorf("MQPUT: %+v, data length %d", a, b.(*wire.PutReply).DataLength)
	}

	od := mqi.DefaultOD()
	od.Version, od.ObjectType = 2, mqi.MQOT_Q_MGR
	_, b = p.call(wire.MQOPEN, 1, 0, &wire.Open{OD: od, Options: mqi.MQOO_INQUIRE, HasFOPA: true})
	if o := b.(*wire.Open); o.OD.KnownDestCount != 1 || fmt.Sprint(o.Defaults) != "{-1 -1 -1 -1}" {
		t.Errorf("MQOPEN: %+v", o)
	}
}

func TestLaterStructureVersionsAreAccepted(t *testing.T) {
	p := start(t, faptest.New(t, "Q1"), nil, nil).dial(t)
	p.negotiate(firstID())
	later := wire.Extension{Version: 2, Fields: append(bytes.Repeat([]byte(" "), 48), make([]byte, 8)...)}
	if a, _ := p.call(wire.MQCONN, 1, 0, &wire.Conn{Version: 5, Later: later.Fields}); a.Reason != 0 {
		t.Fatalf("MQCONN: %+v", a)
	}
	od := mqi.DefaultOD()
	od.ObjectName = "Q1"
	a, b := p.call(wire.MQOPEN, 1, 0, &wire.Open{OD: od, Options: mqi.MQOO_OUTPUT, HasFOPA: true, Later: later})
	if got := b.(*wire.Open).Later; got.Version != 2 || !bytes.Equal(got.Fields, later.Fields) {
		t.Errorf("FOPA: %+v", got)
	}
	p.put(1, a.Hobj, "one", 0)
	a, _ = p.call(wire.SPI, 1, -1, &wire.SPIBody{Verb: wire.SPIOpen, OutVersion: 2, InOut: later, Last: wire.Extension{Version: 2},
		Part: &wire.SPIOpenPart{Options: mqi.MQOO_OUTPUT, Later: later, OD: od}})
	p.put(1, a.Hobj, "two", 0)
}

func TestCompressionIsNegotiatedAway(t *testing.T) {
	s := start(t, faptest.New(t, "Q1"), nil, nil)
	const system, zlibFast, end = 8, 2, 0xFF
	for _, c := range []struct{ header, message, want byte }{
		{0, 0, 0}, {system, 0, wire.Err2HdrComp}, {0, zlibFast, wire.Err2MsgComp}, {system, zlibFast, wire.Err2HdrComp | wire.Err2MsgComp},
	} {
		p, id := s.dial(t), firstID()
		id.HeartbeatIv, id.MaxMsgLength, id.HdrComp, id.MsgComp = 999, 1<<20, [2]byte{c.header, end}, [16]byte{c.message, 0, end}
		p.sendH(p.header(wire.InitialData, 0, 0, wire.FlagConfirm), wire.API{}, id)
		h, _, b := p.want(wire.InitialData)
		answer := b.(*wire.ID)
		if answer.Err1 != 0 || answer.Err2 != c.want || (h.Flags&wire.FlagError != 0) != (c.want != 0) || answer.MsgComp[0] != 0 {
			t.Fatalf("%+v: flags %#x, %+v", c, h.Flags, answer)
		}
		if p.magic = wire.TSHM; c.want != 0 {
			id.HdrComp, id.MsgComp = answer.HdrComp, answer.MsgComp
			p.sendH(p.header(wire.InitialData, 1, 0, wire.FlagConfirm), wire.API{}, id)
			p.want(wire.InitialData)
		}
		p.connect(1)
	}
}
