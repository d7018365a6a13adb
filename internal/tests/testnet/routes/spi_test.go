package routes

import (
	"cmp"
	"fmt"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/mq"
)

// spiClient sends with a delivery delay, by the call that IBM's JMS client uses. Package mq does not have it.
type spiClient struct{ goClient }

// spiConn is a connection that makes no further calls after an error.
type spiConn struct {
	net.Conn
	queue int32 // handle
	err   error
}

func (c *spiConn) call(t wire.Type, hobj int32, body wire.Body) wire.API {
	if c.err != nil {
		return wire.API{}
	}
	h := wire.Header{Order: wire.Big, Encoding: wire.EncodingBig, CCSID: 1208, Type: t}
	codec, _ := h.Codec()
	if c.err = wire.WriteMessage(c, h, wire.Encode(nil, t, wire.API{Hobj: hobj}, body, codec, h.Size()), wire.DefaultTransmission); c.err != nil {
		return wire.API{}
	}
	h, reply, err := wire.ReadSegment(c, wire.DefaultTransmission)
	if c.err = err; err == nil && h.Flags&(wire.FlagError|wire.FlagClose) != 0 {
		c.err = fmt.Errorf("%v was refused", t)
	}
	if c.err != nil || t == wire.InitialData {
		return wire.API{}
	}
	a, err := wire.DecodeAPI(reply, codec)
	if c.err = err; a.CompCode == int32(mqi.CCFailed) {
		c.err = fmt.Errorf("%v: %w", t, mq.Reason(a.Reason))
	}
	return a
}

func (spiClient) send(s *site, queue string, m *message) error {
	c := dialSPI(s, queue)
	c.put(m, mqi.MQPMO_NO_SYNCPOINT)
	return c.disconnect()
}

// dialSPI connects and opens a queue.
func dialSPI(s *site, queue string) *spiConn {
	nc, err := net.Dial("tcp", s.Addr)
	if err != nil {
		return &spiConn{err: err}
	}
	c := &spiConn{Conn: nc, err: nc.SetDeadline(time.Now().Add(testnet.Timeout))}
	c.call(wire.InitialData, 0, &wire.ID{Size: wire.IDSize(10), FAP: 10, Cap1: wire.Cap1MQRequest, MaxTransmission: wire.DefaultTransmission,
		MaxMsgLength: 1 << 20, Channel: testnet.ClientChannel, CCSID: 1208, HeartbeatIv: 300})
	c.call(wire.MQCONN, 0, &wire.Conn{ApplName: "routes", Version: 1})
	od := mqi.DefaultOD()
	od.ObjectName = queue
	opened := c.call(wire.MQOPEN, 0, &wire.Open{OD: od, Options: mqi.MQOO_OUTPUT | mqi.MQOO_SET_ALL_CONTEXT})
	c.queue = opened.Hobj
	return c
}

func (c *spiConn) put(m *message, syncpoint int32) {
	put, err := delayedPut(m)
	c.err = cmp.Or(c.err, err)
	put.PMO.Options = syncpoint | mqi.MQPMO_SET_ALL_CONTEXT
	c.call(wire.SPI, c.queue, &wire.SPIBody{Verb: wire.SPIPut, OutVersion: 1, Part: put})
}

// disconnect commits, and returns the connection's first error.
func (c *spiConn) disconnect() error {
	c.call(wire.MQDISC, 0, &wire.Empty{})
	if c.Conn != nil {
		c.Close()
	}
	return c.err
}

func delayedPut(m *message) (put *wire.SPIPutIn, err error) {
	put = &wire.SPIPutIn{MD: mqi.DefaultMD(), PMO: mqi.DefaultPMO()}
	md := &put.MD
	md.Version, md.MsgType, md.Report, md.Feedback, md.Priority = 2, m.Type, m.Report, m.Feedback, int32(m.Priority)
	md.Format, md.CodedCharSetID, md.Encoding, md.MsgID, md.CorrelID = m.Format, m.CCSID, m.Encoding, mqi.ID(m.MsgID), mqi.ID(m.CorrelID)
	md.ReplyToQ, md.UserIdentifier, md.AccountingToken, md.ApplIdentityData = m.ReplyTo, m.User, m.AccountingToken, m.ApplIdentity
	md.PutApplType, md.PutApplName, md.ApplOriginData, md.PutDate, md.PutTime = m.ApplType, m.Appl, m.ApplOrigin, "20260203", "04050607"
	if md.Persistence = mqi.MQPER_NOT_PERSISTENT; m.Persistence == mq.Persistent {
		md.Persistence = mqi.MQPER_PERSISTENT
	}
	if m.Expiry > 0 {
		md.Expiry = int32(m.Expiry.Milliseconds() / 100)
	}
	properties := []mqi.Property{{Name: "mqext.Dly", Value: mqi.PropInt(mqi.MQTYPE_INT64, m.delay.Milliseconds()), PD: mqi.DefaultPD()}}
	for _, p := range m.properties {
		properties = append(properties, mqi.Property{Name: p.name, Value: mqi.PropString(fmt.Sprint(p.value)), PD: mqi.DefaultPD()})
	}
	put.Data, err = mqi.JoinProps(md, m.Body, properties)
	return put, err
}
