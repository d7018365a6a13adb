package amqp

import (
	"math"

	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// sessionWindow is announced in every flow frame. Link credit is what limits a sender.
const sessionWindow = math.MaxInt32

// session is an AMQP session. Replies use the client's numbers for channels and handles.
type session struct {
	c         *conn
	channel   uint16
	maxHandle uint32
	retired   map[uint32]*retirement // by delivery id, for all open transactions
	links     map[uint32]link        // belongs to the reading goroutine

	// Under conn.mu.
	nextIncomingID, nextOutgoingID uint32 // they count transfer frames
	peerWindow                     uint32
	nextDeliveryID                 uint32
	unsettled                      map[uint32]delivery
}

// link is a producer, a coordinator, a consumer or a refused link. It stays in its session until the client detaches it.
type link interface {
	flow(*codec.Flow)
	// stop ends the link's work and sends its detach frame, if that is wanted and has not been done.
	stop(how ending)
}

// ending says how a link ends.
type ending struct {
	detach  bool // a detach frame is due
	closed  bool // the client has closed the link, as opposed to suspending it
	orderly bool // the client has ended the link, its session or its connection
	err     *codec.Error
}

// refusedLink waits for the client's detach.
type refusedLink struct{}

func (refusedLink) flow(*codec.Flow) {}
func (refusedLink) stop(ending)      {}

func (c *conn) begin(channel uint16, b *codec.Begin) error {
	switch {
	case c.sessions[channel] != nil, b.IsReply:
		return codec.Errorf(codec.IllegalState, "channel %d cannot begin a session now", channel)
	case channel > c.maxChannel:
		return codec.Errorf(codec.FramingError, "channel %d exceeds the client's own channel-max", channel)
	}
	c.sessions[channel] = &session{c: c, channel: channel, maxHandle: b.HandleMax, links: map[uint32]link{},
		nextIncomingID: b.NextOutgoingID, peerWindow: b.IncomingWindow, unsettled: map[uint32]delivery{}}
	reply := codec.Begin{IsReply: true, RemoteChannel: channel, IncomingWindow: sessionWindow, OutgoingWindow: sessionWindow,
		HandleMax: b.HandleMax}
	c.send(channel, reply.Encode())
	return nil
}

// handle acts on one of the session's frames. An error ends the connection.
func (s *session) handle(performative any, payload []byte) error {
	switch p := performative.(type) {
	case *codec.Transfer:
		return s.transfer(p, payload)
	case *codec.Flow:
		if p.Acquires {
			return codec.Errorf(codec.NotImplemented, "transactional acquisition is not supported; accept messages in the transaction instead")
		}
		s.flow(p)
		return nil
	case *codec.Disposition:
		return s.disposition(p)
	}
	s.c.commitPuts()
	switch p := performative.(type) {
	case *codec.Attach:
		return s.attach(p)
	case *codec.Detach:
		l, err := s.link(p.Handle)
		if err != nil {
			return err
		}
		l.stop(ending{detach: true, closed: p.Closed, orderly: true})
		delete(s.links, p.Handle)
		s.c.links--
	case *codec.End:
		s.stopLinks(ending{orderly: true})
		delete(s.c.sessions, s.channel)
		s.c.send(s.channel, codec.Composite(codec.DescEnd))
	}
	return nil
}

func (s *session) link(handle uint32) (link, error) {
	if l := s.links[handle]; l != nil {
		return l, nil
	}
	return nil, codec.Errorf(codec.UnattachedHandle, "handle %d has no link", handle)
}

func (s *session) stopLinks(how ending) {
	s.c.locked(func() { // first all of them at once, so that none receives what another backs out
		for _, l := range s.links {
			if consumer, ok := l.(*consumer); ok {
				consumer.markStopping(how)
			}
		}
	})
	for _, l := range s.links {
		l.stop(how)
	}
	s.c.links -= len(s.links)
}

func (s *session) attach(a *codec.Attach) error {
	switch {
	case s.links[a.Handle] != nil:
		return codec.Errorf(codec.HandleInUse, "handle %d already has a link", a.Handle)
	case a.Handle > s.maxHandle:
		return codec.Errorf(codec.FramingError, "handle %d exceeds handle-max", a.Handle)
	case s.c.links >= maxLinks:
		return codec.Errorf(codec.ResourceLimitExceeded, "a connection can have %d links", maxLinks)
	}
	reply := &codec.Attach{Name: a.Name, Handle: a.Handle, IsReceiver: !a.IsReceiver, SendMode: a.SendMode, ReceiveMode: a.ReceiveMode}
	var l link
	var err error
	switch {
	case a.Resumes:
		err = codec.Errorf(codec.NotImplemented, "unsettled deliveries cannot be resumed")
	case a.IsReceiver:
		l, err = s.attachConsumer(a, reply)
	default:
		l, err = s.attachProducer(a, reply)
	}
	if err != nil {
		l = refusedLink{}
		s.c.send(s.channel, reply.Encode()) // without a terminus, which announces the detach
		s.sendDetach(a.Handle, ending{detach: true, err: protocolError(err)})
		s.c.Warn("AMQ9510E", "could not attach a link to %.200q: %v", addressOf(a), protocolError(err))
	}
	s.links[a.Handle] = l
	s.c.links++
	return nil
}

func (s *session) sendDetach(handle uint32, how ending) {
	if how.detach {
		detach := codec.Detach{Handle: handle, Closed: how.closed || how.err != nil, Error: how.err}
		s.c.send(s.channel, detach.Encode())
	}
}

// queueFlow adds the session's state to f and queues it. The caller holds conn.mu.
func (s *session) queueFlow(f codec.Flow) {
	f.NextIncomingID, f.IncomingWindow, f.NextOutgoingID, f.OutgoingWindow = s.nextIncomingID, sessionWindow, s.nextOutgoingID, sessionWindow
	s.c.queue(codec.Frame{Channel: s.channel, Body: f.Encode()})
}

// remaining returns what is left of a grant that the peer made when it had seen the counter at seen.
func remaining(grant, seen, counter uint32) uint32 { return grant - min(grant, counter-seen) }

// flow tolerates a handle without a link, because go-amqp can issue credit after its detach.
func (s *session) flow(f *codec.Flow) {
	s.c.locked(func() {
		s.nextIncomingID, s.peerWindow = f.NextOutgoingID, remaining(f.IncomingWindow, f.NextIncomingID, s.nextOutgoingID)
		s.c.wakeWaiters()
		if f.Echo && !f.HasLink {
			s.queueFlow(codec.Flow{})
		}
	})
	if l := s.links[f.Handle]; f.HasLink && l != nil {
		l.flow(f)
	}
}

func (s *session) transfer(t *codec.Transfer, payload []byte) error {
	s.c.locked(func() { s.nextIncomingID++ })
	l, err := s.link(t.Handle)
	switch l := l.(type) {
	case *producer:
		return l.transfer(t, payload)
	case *consumer:
		return codec.Errorf(codec.IllegalState, "handle %d is a receiver, and cannot send", t.Handle)
	}
	s.c.failTransaction(t.State, errLinkEnded)
	return err
}

// disposition passes outcomes to their consumers. A sender's disposition says nothing new, because puts are settled first.
func (s *session) disposition(d *codec.Disposition) error {
	if !d.IsReceiver {
		return nil
	}
	span := d.Last - d.First // delivery ids wrap around
	if span > math.MaxInt32 {
		return codec.Errorf(codec.InvalidField, "a disposition's range ends at %d, before its start at %d", d.Last, d.First)
	}
	if d.Settled {
		eachInRange(s.retired, d, func(_ uint32, r *retirement) { r.settled = true })
	}
	if id, state, ok := codec.TransactionalState(d.State); ok {
		return s.retire(id, state, d)
	}
	result, err := outcomeOf(d.State)
	if err != nil || result == noOutcome && !d.Settled {
		return err
	}
	s.takeUnsettled(d, func(id uint32, sent delivery) {
		sent.consumer.addSettlement(settlement{id, sent.unit, sent.effectOf(result), d.State, !d.Settled})
	})
	return nil
}

// takeUnsettled removes the deliveries in a disposition's range, and calls taken for each under conn.mu.
func (s *session) takeUnsettled(d *codec.Disposition, taken func(uint32, delivery)) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	eachInRange(s.unsettled, d, func(id uint32, sent delivery) {
		delete(s.unsettled, id)
		taken(id, sent)
	})
}

// eachInRange visits the entries whose delivery id is in a disposition's range.
func eachInRange[V any](deliveries map[uint32]V, d *codec.Disposition, visit func(uint32, V)) {
	span := d.Last - d.First
	if uint64(span) < uint64(len(deliveries)) {
		for i := range span + 1 {
			if v, ok := deliveries[d.First+i]; ok {
				visit(d.First+i, v)
			}
		}
		return
	}
	for id, v := range deliveries {
		if id-d.First <= span {
			visit(id, v)
		}
	}
}

// sendSettled settles deliveries, with one frame for each run of consecutive ids.
func (s *session) sendSettled(asReceiver bool, state codec.Value, ids ...uint32) {
	for len(ids) > 0 {
		n := 1
		for n < len(ids) && ids[n] == ids[n-1]+1 {
			n++
		}
		d := codec.Disposition{IsReceiver: asReceiver, First: ids[0], Last: ids[n-1], Settled: true, State: state}
		s.c.send(s.channel, d.Encode())
		ids = ids[n:]
	}
}
