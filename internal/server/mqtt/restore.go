package mqtt

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// With QoS 2, the receiver holds a packet id until PUBREL, and drops any other message with that id as a duplicate. After a
// restore the two ends disagree on which ids are held, and each could drop a new message.

const (
	// restoreBatch is how many entries AfterRestore writes in one transaction.
	restoreBatch = 1000
	// releaseBatch is how many packet ids are released at a time.
	releaseBatch = 16
	// releaseTimeout ends the wait for a client that ignores a PUBREL for an unknown id, as some do.
	releaseTimeout = 5 * time.Second
)

// AfterRestore marks the stored sessions of a queue manager whose data has gone back in time. It must precede the engine's Start.
// If nothing was lost, or it is repeated, no message is doubled.
func AfterRestore(ctx context.Context, m *qmgr.Manager) error {
	var entries []qmgr.StateEntry
	err := m.RangeState(store.TableChannels, []byte(keyPrefix), func(key, value []byte) error {
		_, rest, _ := strings.Cut(string(key[len(keyPrefix):]), "\x00")
		if rest != "" || len(value) == 0 || value[0] != recordVersion {
			return nil
		}
		var r record
		if err := json.Unmarshal(value[1:], &r); err != nil || r.Restored {
			return nil // load reports a damaged one
		}
		r.Restored = true
		marked, err := r.encode()
		entries = append(entries, qmgr.StateEntry{Table: store.TableChannels, Key: slices.Clone(key), Value: marked})
		return err
	})
	for part := range slices.Chunk(entries, restoreBatch) {
		if err == nil {
			err = m.SubmitState(part...).Wait(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot mark the MQTT sessions as restored: %w", err)
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendChecksum(to []byte, m *packet.Message) []byte {
	return binary.BigEndian.AppendUint32(to, crc32.Update(crc32.Checksum([]byte(m.Topic), castagnoli), castagnoli, m.Payload))
}

// loadReceived adds a stored id. checksum is empty if 0.8.0 has stored it.
func (s *session) loadReceived(id uint16, checksum string) {
	s.setReceived(id, true)
	if !s.Restored {
		return
	}
	if s.doubtful == nil {
		s.doubtful = map[uint16]string{}
	}
	s.doubtful[id] = checksum
}

// isRepeated reports whether a message with QoS 2 has been published before. After a restore its id alone does not prove that.
func (c *conn) isRepeated(p *packet.Publish, m *packet.Message) bool {
	checksum, doubtful := c.session.doubtful[p.ID]
	if _, changed := c.puts.ids[p.ID]; doubtful && !changed {
		return p.Dup && checksum == string(appendChecksum(nil, m))
	}
	return c.awaitsRelease(p.ID)
}

// idRelease is a batch of PUBRELs for ids that the client of a restored session may hold.
type idRelease struct {
	unanswered []uint16
	upTo       uint16
	deadline   time.Time
	timer      clock.Timer
}

// freeReleasedID returns an id of a restored session that neither end holds, or 0.
func (s *session) freeReleasedID() uint16 {
	for i := range s.released {
		if id := uint16((int(s.lastReleased)+int(i))%int(s.released)) + 1; s.flightOf(id) == nil {
			return id
		}
	}
	return 0
}

// lacksReleasedID reports whether a message with QoS 2 must wait for releaseIDs.
func (s *session) lacksReleasedID() bool {
	return s.Restored && s.released < math.MaxUint16-releaseBatch && s.freeReleasedID() == 0
}

// releaseIDs sends PUBREL for the next ids. One that a message with QoS 2 has is released with that message.
func (d *deliverer) releaseIDs() {
	s, c := d.s, d.c
	r := &idRelease{upTo: s.released + releaseBatch, deadline: c.e.clock.Now().Add(releaseTimeout)}
	for id := s.released + 1; id <= r.upTo; id++ {
		if f := s.flightOf(id); f == nil || f.qos != 2 {
			r.unanswered = append(r.unanswered, id)
			d.round.packets = packet.Ack{Type: packet.PUBREL, ID: id}.Append(d.round.packets, c.version, "")
		}
	}
	if len(r.unanswered) == 0 {
		s.released = r.upTo
		return
	}
	r.timer = c.e.clock.AfterFunc(releaseTimeout, d.wake)
	d.release = r
}

// answer applies a client's reply. r may be nil.
func (r *idRelease) answer(ack packet.Ack) {
	if r != nil && ack.Type == packet.PUBCOMP {
		r.unanswered = slices.DeleteFunc(r.unanswered, func(id uint16) bool { return id == ack.ID })
	}
}

// finishRelease lets the session use the released ids, once the client has answered or its time is up.
func (d *deliverer) finishRelease() {
	if r := d.release; r != nil && (len(r.unanswered) == 0 || !d.c.e.clock.Now().Before(r.deadline)) {
		d.s.released = r.upTo
		d.cancelRelease()
	}
}

func (d *deliverer) cancelRelease() {
	if d.release != nil {
		d.release.timer.Stop()
		d.release = nil
	}
}
