package agent

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/client/libmqm/abi"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// putting is one MQPUT or MQPUT1.
type putting struct {
	wire.Put
	md                                abi.MQMD
	pmo                               abi.MQPMO
	mdOut, pmoOut, records, responses argument
	context                           *object // whose context the put passes on
	unwrapped                         mqi.MD  // before an MQRFH2 was added for properties
}

func (p *putting) asks(options int32) bool { return p.PMO.Options&options != 0 }

// put serves MQPUT.
func (c *connection) put(r *request) error {
	o := c.objects[r.int()]
	if o == nil {
		return failure(mqi.MQRC_HOBJ_ERROR)
	}
	p, err := c.readPut(r, o.list)
	if err != nil {
		return err
	}
	if o.options&mqi.MQOO_OUTPUT == 0 {
		p.PMO.Options &^= mqi.MQPMO_ASYNC_RESPONSE // so that the program gets the refusal
	}
	reply, err := sendPut[*wire.PutReply](c, r, p, wire.MQPUT, &o.Handle, &p.Put, &p.PMO)
	p.finish(c, reply, err)
	return err
}

// put1 serves MQPUT1.
func (c *connection) put1(r *request) error {
	d := readOD(r)
	p, err := c.readPut(r, d.RecsPresent > 0)
	if err != nil {
		return err
	}
	body := &wire.Put1{OD: d.OD, Put: p.Put}
	reply, err := sendPut[*wire.Put1Reply](c, r, p, wire.MQPUT1, client.None, body, &body.PMO)
	if reply == nil {
		p.finish(c, nil, err)
		return err
	}
	d.finish(&reply.OD, err)
	p.finish(c, &reply.PutReply, err)
	return err
}

func (c *connection) readPut(r *request, list bool) (*putting, error) {
	p := &putting{md: fullMD(), pmo: abi.DefaultMQPMO()}
	pmo := &p.pmo
	p.mdOut, p.pmoOut, p.records, p.responses, p.Data = r.structure(&p.md), r.structure(pmo), r.next(), r.next(), r.next().data
	p.PMO = mqi.PMO{Version: pmo.Version, Options: pmo.Options &^ mqi.MQPMO_MD_FOR_OUTPUT_ONLY, Timeout: pmo.Timeout,
		RecsPresent: pmo.RecsPresent, PutMsgRecFields: pmo.PutMsgRecFields, Action: pmo.Action, PubLevel: pmo.PubLevel,
		PutMsgRecords: decodePutRecords(p.records.data, pmo.PutMsgRecFields), ResponseRecords: emptyResponses(r, p.responses, pmo.RecsPresent)}
	if p.asks(mqi.MQPMO_PASS_IDENTITY_CONTEXT | mqi.MQPMO_PASS_ALL_CONTEXT) {
		p.context = c.objects[pmo.Context]
	}
	if several(pmo.Options & (mqi.MQPMO_ASYNC_RESPONSE | mqi.MQPMO_SYNC_RESPONSE)) {
		r.refuse(mqi.MQRC_OPTIONS_ERROR)
	}
	if err := cmp.Or(r.invalid, c.checkUnit(p.asks(mqi.MQPMO_SYNCPOINT), p.asks(mqi.MQPMO_LOGICAL_ORDER))); err != nil {
		return nil, err
	}
	if err := c.agent.messages.compose(c.hconn, c.charsets, p); err != nil {
		return nil, err
	}
	if list || pmo.RecsPresent > 0 { // its records are output
		p.PMO.Options &^= mqi.MQPMO_ASYNC_RESPONSE
	}
	if p.asks(mqi.MQPMO_ASYNC_RESPONSE) {
		c.assignIDs(p)
	}
	return p, nil
}

// assignIDs generates the identifiers of a put that gets no reply, so that the program learns them all the same.
func (c *connection) assignIDs(p *putting) {
	if p.asks(mqi.MQPMO_NEW_MSG_ID) || p.MD.MsgID.IsZero() {
		p.MD.MsgID = c.newID()
	}
	if p.asks(mqi.MQPMO_NEW_CORREL_ID) {
		p.MD.CorrelID = c.newID()
	}
	p.PMO.Options &^= mqi.MQPMO_NEW_MSG_ID | mqi.MQPMO_NEW_CORREL_ID
}

// newID counts from a random start where the queue manager's identifiers have a time and a count.
func (c *connection) newID() (id mqi.ID) {
	c.lastID = cmp.Or(c.lastID, rand.Uint64()) + 1
	setText(id[:16], "AMQ "+c.core.QueueManager())
	binary.BigEndian.PutUint64(id[16:], c.lastID)
	return id
}

// sendPut sends body, of which pmo is a part. An asynchronous put has no reply. A put under syncpoint is repeatable,
// because the loss of the link backs it out.
func sendPut[T wire.Body](c *connection, r *request, p *putting, t wire.Type, to *client.Handle, body wire.Body, pmo *mqi.PMO) (reply T, err error) {
	syncpoint := p.asks(mqi.MQPMO_SYNCPOINT)
	err = c.attempt(r, syncpoint, func() (err error) {
		if len(p.Data) > c.core.MaxMsg {
			return failure(mqi.MQRC_DATA_LENGTH_ERROR)
		}
		if p.context != nil {
			pmo.Context = p.context.Hobj
		}
		if !p.asks(mqi.MQPMO_ASYNC_RESPONSE) {
			reply, _, err = roundTrip[T](r.ctx, c, t, to.Hobj, body)
			return err
		}
		c.core.NoteAsyncPut()
		c.core.Req++
		return c.send(t, to.Hobj, body)
	})
	if syncpoint && !failed(err) {
		c.joinUnit()
	}
	return reply, err
}

// finish returns the output fields. reply is nil if none came.
func (p *putting) finish(c *connection, reply *wire.PutReply, result error) {
	if reply != nil {
		from, to := &reply.PMO, &p.pmo
		to.KnownDestCount, to.UnknownDestCount, to.InvalidDestCount = from.KnownDestCount, from.UnknownDestCount, from.InvalidDestCount
		setText(to.ResolvedQName[:], from.ResolvedQName)
		setText(to.ResolvedQMgrName[:], from.ResolvedQMgrName)
		p.pmoOut.write(to.Bytes())
		writePutRecords(p.records, from.PutMsgRecords, to.PutMsgRecFields)
		writeResponses(p.responses, from.ResponseRecords)
	}
	switch {
	case failed(result):
		return
	case reply == nil:
		p.md.MsgId, p.md.CorrelId = p.MD.MsgID, p.MD.CorrelID
	default:
		setPutOutput(&p.md, &reply.MD)
	}
	p.mdOut.write(p.md.Bytes())
	c.agent.messages.notePut(c.hconn, p, reply)
}
