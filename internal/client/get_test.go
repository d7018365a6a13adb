package client_test

import (
	"bytes"
	"testing"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq/mqtest"
)

func TestGetExtensions(t *testing.T) {
	server := mqtest.Start(t, "DEFINE QLOCAL(Q)")
	c, err := client.Connect(t.Context(), client.Options{Addr: server.Addr, Channel: mqtest.Channel, NewReceiver: func() client.Receiver { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	queue := &client.Handle{}
	call := func(typ wire.Type, b wire.Body, reason int32) client.Reply {
		t.Helper()
		r, err := c.Call(t.Context(), typ.String(), "Q", typ, queue, b)
		if r.API.Reason != reason || client.IsFailed(err) {
			t.Fatalf("got %v, want reason %d", err, reason)
		}
		return r
	}
	od := mqi.DefaultOD()
	od.ObjectName = "Q"
	queue.Hobj = call(wire.MQOPEN, &wire.Open{OD: od, Options: mqi.MQOO_INPUT_SHARED | mqi.MQOO_OUTPUT}, 0).API.Hobj
	props := []mqi.Property{{Name: "colour", Value: mqi.PropString("red"), PD: mqi.DefaultPD()}}
	for _, size := range []int{0, 5, 3 << 20} {
		body := bytes.Repeat([]byte("x"), size)
		put := &wire.Put{MD: mqi.DefaultMD(), PMO: mqi.DefaultPMO()}
		if put.Data, err = mqi.JoinProps(&put.MD, body, props); err != nil {
			t.Fatal(err)
		}
		call(wire.MQPUT, put, 0)

		get := &wire.Get{MD: mqi.DefaultMD(), MaxLength: int32(size),
			GMO: mqi.GMO{Version: 4, Options: mqi.GetProbe | mqi.MQGMO_ACCEPT_TRUNCATED_MSG, MsgHandle: mqi.HandleInReply}}
		if got := call(wire.MQGET, get, mqi.MQRC_TRUNCATED_MSG_FAILED).Body.(*wire.GetReply); len(got.Data) != 0 {
			t.Errorf("a probe returned %d bytes", len(got.Data))
		}
		get.GMO.Options = mqi.MQGMO_PROPERTIES_IN_HANDLE
		got := call(wire.MQGET, get, 0).Body.(*wire.GetReply)
		if !bytes.Equal(got.Data, body) || got.GMO.Properties != string(mqi.EncodeProps(props)) {
			t.Errorf("got %d of %d bytes, and the properties %q", len(got.Data), size, got.GMO.Properties)
		}
	}
}
