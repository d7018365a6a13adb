package fap

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// noHandle stands for the topics of MQPUT1.
const noHandle = -1

// publishNow serves an MQPUT1 to a topic in the reader, which has no other conversation and so may wait.
func (c *conv) publishNow(m call) (served bool, err error) {
	codec, ok := m.h.Codec()
	if !ok || !c.blocks || !c.conn.Put1HandsOff() || !wire.NamesTopic(m.body, codec) {
		return false, nil
	}
	if c.puts1 == nil {
		c.puts1 = &wire.Put1Decoder{}
	}
	b, repeats, err := c.puts1.Decode(m.body, codec)
	defer func() { b.Data = nil }()
	if err != nil {
		c.repeats = 0
		return true, c.badStructure(m, err)
	}
	od := &b.OD
	plain := od.Version == 4 && od.RecsPresent == 0 && od.ObjectName == "" && od.ObjectQMgrName == "" && od.SelectionString == ""
	if repeats && plain && c.repeats == wire.MQPUT1 && c.tooLong("MQPUT1", len(b.Data)) == nil && c.repeat(noHandle, od.ObjectString, b.Data) {
		return true, nil
	}
	b.Data = bytes.Clone(b.Data)
	if b.MD.Persistence != mqi.MQPER_NOT_PERSISTENT {
		c.turn.flush()
	}
	async := b.PMO.Options&mqi.MQPMO_ASYNC_RESPONSE != 0
	c.taker = nil
	c.waitDisk(func() { err = c.put1(m, b, c) })
	c.noteRepeats(wire.MQPUT1, plain && c.tooLong("MQPUT1", len(b.Data)) == nil) // otherwise the connection has not seen it
	if async {
		c.overtaken(noHandle, 1)
	}
	return true, err
}
