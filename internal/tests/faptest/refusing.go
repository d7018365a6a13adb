package faptest

import (
	"io"
	"net"
	"sync"

	"github.com/qmgrd/qmgrd/internal/wire"
)

// RefuseSyncGet is a proxy for the server at target that negotiates as IBM MQ does: it refuses MULTIPLEX_SYNCGET, and here
// also XA, and needs terminated compression lists. It returns when l is closed and its clients have gone.
func RefuseSyncGet(l net.Listener, target string) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer client.Close()
			if proposal := negotiate(client); proposal != nil {
				forward(client, target, proposal)
			}
		})
	}
}

// negotiate returns the first acceptable proposal, or nil.
func negotiate(client net.Conn) []byte {
	for {
		h, body, err := wire.ReadSegment(client, wire.DefaultTransmission)
		if err != nil {
			return nil
		}
		codec, _ := h.Codec()
		_, decoded, _ := wire.Decode(h.Type, body, codec)
		id, ok := decoded.(*wire.ID)
		if !ok || id.HdrComp[1] != 0xFF || id.MsgComp[1] != 0xFF {
			return nil
		}
		id.ECap2, id.ECap3 = id.Cap2&wire.Cap2XA, id.Cap3&wire.Cap3SyncGet
		if id.ECap2 == 0 && id.ECap3 == 0 {
			if id.Convs > 0 { // a plain MQGET would be a protocol error
				return nil
			}
			return wire.AppendMessage(nil, h, wire.API{}, id, codec, wire.DefaultTransmission)
		}
		h.Flags = wire.FlagError
		if _, err := client.Write(wire.AppendMessage(nil, h, wire.API{}, id, codec, wire.DefaultTransmission)); err != nil {
			return nil
		}
	}
}

func forward(client net.Conn, target string, first []byte) {
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer server.Close()
	wg.Go(func() {
		_, _ = io.Copy(client, server)
		client.Close()
	})
	if _, err := server.Write(first); err == nil {
		_, _ = io.Copy(server, client)
	}
}
