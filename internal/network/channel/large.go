package channel

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/store/spool"
)

// A large message is in memory in one piece only during its get or put, under the session's reservation. While a channel
// waits for its partner or for a queue, the message is in a spool.

// queueMessage adds a message to the output. A large one is left to sendSpooled.
func (s *sender) queueMessage(f *frame.Frame) error {
	if len(f.Data) <= membudget.Large() {
		s.memory.Release()
		return s.link.queue(f)
	}
	s.spooled = spool.New(s.e.opt.Spiller)
	s.link.encoder.Stream(nil, f, func(b []byte) []byte {
		s.spooled.Append(b)
		return b[:0]
	})
	return nil
}

// sendSpooled releases the memory of the last message, and writes it if it was large.
func (s *sender) sendSpooled() error {
	defer s.memory.Release()
	if s.spooled.TakeOver(&s.memory); s.spooled == nil {
		return nil
	}
	encoded := s.spooled
	s.spooled = nil
	return s.link.sendEncoded(encoded)
}

// sendEncoded writes one encoded frame after everything that is queued, and frees it.
func (l *link) sendEncoded(encoded *spool.Spool) error {
	defer encoded.Free()
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.flushLocked(); l.broken == nil {
		l.framesOut.Add(1)
		l.bytesOut.Add(int64(encoded.Len()))
		if l.broken = encoded.Drain(l.nc); l.broken != nil {
			l.interrupt() // if the spool failed, the reader would not notice
		}
	}
	return l.broken
}

// awaitSpace waits until a message may arrive although the disk is full. The session keeps its turn until the message is
// delivered, because it stays in memory during message retry.
func (s *session) awaitSpace(ctx context.Context, arriving *spool.Spool) error {
	defer s.overflow.Keep()
	return s.overflow.Await(ctx, arriving)
}

// pauseWith is pause without the reservation, which the consumer of a full queue may need.
func (r *receiver) pauseWith(ctx context.Context, m *Message) (err error) {
	if len(m.Body) <= membudget.Large() {
		r.memory.Release()
		return r.pause(ctx)
	}
	body := spool.New(r.e.opt.Spiller)
	defer body.Free()
	body.Append(m.Body)
	m.Body = nil
	r.memory.Release()
	if err = r.pause(ctx); err == nil {
		m.Body, err = body.Load(ctx, &r.memory)
	}
	return err
}
