package mqtt

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// flight is a message with QoS 1 or 2 that has been sent to a client. When the connection ends, the message returns to its queue,
// but the flight stays, so that the message gets the same packet id again.
type flight struct {
	id    uint16
	qos   byte
	order uint64
	group string // blank for the session's own queue
	key   messageKey

	released bool // the message is gone, and PUBREL awaits its reply

	// These apply to the current connection.
	unit  *qmgr.Detached
	stage packet.Type // the reply that it awaits; 0 if the client has not been sent anything, or has replied
	ended bool        // it is among round.finished
}

// messageKey identifies a message on its queue. The number alone could be used again after a restart.
type messageKey struct {
	number uint64
	id     mqi.ID
}

// inFlight counts the messages that the client's receive maximum limits.
func (d *deliverer) inFlight() (n int) {
	for _, f := range d.s.flights {
		if f.stage != 0 {
			n++
		}
	}
	return n
}

// launch gives a packet its id.
func (d *deliverer) launch(src *source, p *packet.Publish, key messageKey, unit *qmgr.Detached) {
	s := d.s
	f := d.dropStale(src, &key)
	if p.Dup = f != nil; f == nil {
		f = &flight{id: s.newPacketID(p.QoS), qos: p.QoS, group: src.group, key: key}
		if len(s.flights) > 0 {
			f.order = s.flights[len(s.flights)-1].order + 1
		}
		s.flights = append(s.flights, f)
	}
	if f.qos == 2 && s.Durable { // also for a duplicate, whose first commit may have failed
		d.round.entries, d.round.syncFirst = append(d.round.entries, s.flightEntry(f, false)), true
	}
	p.ID, p.QoS, f.unit, f.stage = f.id, f.qos, unit, replyType(f.qos)
}

func (s *session) newPacketID(qos byte) uint16 {
	if qos == 2 && s.Restored {
		s.lastReleased = s.freeReleasedID()
		if s.lastReleased != 0 {
			return s.lastReleased
		}
	}
	for {
		if s.lastID++; s.lastID != 0 && s.flightOf(s.lastID) == nil {
			return s.lastID
		}
	}
}

func (s *session) flightOf(id uint16) *flight {
	for _, f := range s.flights {
		if f.id == id {
			return f
		}
	}
	return nil
}

// dropStale returns the earlier flight of a source's next message, if it has one. next is nil if the queue is empty. Flights of
// messages before it are over: those have expired, or been removed by an administrator or another member.
func (d *deliverer) dropStale(src *source, next *messageKey) (same *flight) {
	for _, f := range d.s.flights {
		switch {
		case f.stage != 0 || f.ended || f.released || f.group != src.group:
		case next != nil && f.key == *next:
			same = f
		case next != nil && f.key.number > next.number:
		case f.qos == 2: // the client may hold its id until PUBREL
			d.releaseFlight(f)
		default:
			d.finish(f)
		}
	}
	return same
}

// acknowledged applies a client's reply. One that matches no flight is ignored, because it may be meant for an earlier connection.
func (d *deliverer) acknowledged(ack packet.Ack) {
	d.release.answer(ack)
	f := d.s.flightOf(ack.ID)
	if f == nil || f.stage != ack.Type {
		return
	}
	if f.unit != nil {
		d.round.done, f.unit = append(d.round.done, f.unit), nil
	}
	if ack.Type == packet.PUBREC && ack.Code < packet.Unspecified {
		d.releaseFlight(f)
	} else {
		d.finish(f)
	}
}

// releaseFlight sends PUBREL, once the message is gone for good.
func (d *deliverer) releaseFlight(f *flight) {
	r := &d.round
	if r.released = append(r.released, f); d.s.Durable {
		r.entries, r.syncFirst = append(r.entries, d.s.flightEntry(f, true)), true
	}
	d.sendRelease(f)
}

func (d *deliverer) sendRelease(f *flight) {
	f.stage = packet.PUBCOMP
	d.round.packets = packet.Ack{Type: packet.PUBREL, ID: f.id}.Append(d.round.packets, d.c.version, "")
}

// finish ends a flight with the round.
func (d *deliverer) finish(f *flight) {
	r := &d.round
	if f.stage, f.ended, r.finished = 0, true, append(r.finished, f); f.qos == 2 && d.s.Durable {
		r.entries = append(r.entries, d.s.packetEntry(flightKind, f.id, nil))
	}
}

// resendReleases begins a connection's deliveries with the PUBRELs that had no reply.
func (d *deliverer) resendReleases() {
	for _, f := range d.s.flights {
		if !d.resumed && f.released && !f.ended && f.stage == 0 {
			d.sendRelease(f)
		}
	}
	d.resumed = true
}

// returnFlights puts the unacknowledged messages back on their queues, where they keep their places.
func (d *deliverer) returnFlights() {
	var units []*qmgr.Detached
	for _, f := range d.s.flights {
		if f.unit != nil {
			units = append(units, f.unit)
		}
		f.unit, f.stage, f.ended = nil, 0, false
	}
	d.s.flights = slices.DeleteFunc(d.s.flights, func(f *flight) bool {
		_, member := d.s.Shares[f.group]
		return f.group != "" && !member
	})
	d.s.showFlights()
	if len(units) > 0 {
		_ = d.mq.WithdrawDetached(units...) // it fails only if the connection has ended, which returns them too
	}
}
