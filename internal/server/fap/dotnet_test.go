package fap_test

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// dotnetUserID is the header of the USERID frame of IBM's .NET client. It has the confirm flag, but expects no reply,
// and has neither segment flag.
const dotnetUserID = "5453484d000000a8000000010000000002080100000000000000000022020000e4040000"

func TestTheDotnetClientsUserID(t *testing.T) {
	p, id := start(t, faptest.New(t, "Q1"), nil, nil).dial(t), firstID()
	p.order, p.ccsid = wire.Little, 1252
	id.CCSID, id.HeartbeatIv, id.MaxMsgLength = 1252, 300, 4<<20
	p.sendH(p.header(wire.InitialData, 0, 0, wire.FlagConfirm), wire.API{}, id)
	p.want(wire.InitialData)
	p.magic = wire.TSHM
	frame, err := hex.DecodeString(dotnetUserID)
	if err != nil {
		t.Fatal(err)
	}
	frame = fmt.Appendf(frame, "UID %-24s%-64s%s", "DOTNET", "dotnet", make([]byte, 40))
	if _, err := p.nc.Write(frame); err != nil {
		t.Fatal(err)
	}
	p.connect(1)
	_, reply := p.call(wire.MQPUT, 1, p.open(1, "Q1"), newPut("hello", 0))
	if user := reply.(*wire.PutReply).MD.UserIdentifier; user != "dotnet" {
		t.Errorf("the message is from %q", user)
	}
}

func TestControlFramesNeedNoSegmentFlags(t *testing.T) {
	p := start(t, faptest.New(t, "Q1"), nil, nil).dial(t)
	p.negotiate(firstID())
	exchange := func(typ wire.Type, body wire.Body, reply wire.Type) {
		t.Helper()
		h := p.header(typ, 1, 0, wire.FlagConfirm)
		h.Unsegmented = true
		codec, _ := h.Codec()
		if _, err := p.nc.Write(wire.AppendMessage(nil, h, wire.API{}, body, codec, wire.DefaultTransmission)); err != nil {
			t.Fatal(err)
		}
		p.want(reply)
	}
	exchange(wire.ConAuthInfo, &wire.ConAuth{AuthType: mqi.MQCSP_AUTH_USER_ID_AND_PWD, User: "app", Password: "secret"}, wire.StatusData)
	p.connect(1)
	exchange(wire.Heartbeat, &wire.Empty{}, wire.Heartbeat)
	exchange(wire.Notification, &wire.Notify{Hobj: -1, Code: wire.NoteConnState}, wire.Notification)
}
