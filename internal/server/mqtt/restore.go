package mqtt

import (
	"context"
	"encoding/json"
	"fmt"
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

// AfterRestore prepares the stored sessions of a queue manager whose data has gone back in time. It deletes the ids that they
// hold, which can repeat a message, and notes that their clients may hold unknown ones. It must precede the engine's Start.
func AfterRestore(ctx context.Context, m *qmgr.Manager) error {
	var entries []qmgr.StateEntry
	received := 0
	err := m.RangeState(store.TableChannels, []byte(keyPrefix), func(key, value []byte) (err error) {
		var r record
		entry := qmgr.StateEntry{Table: store.TableChannels, Key: slices.Clone(key)}
		switch _, rest, _ := strings.Cut(string(key[len(keyPrefix):]), "\x00"); {
		case len(value) == 0 || value[0] != recordVersion: // load reports it
		case len(rest) == 3 && rest[0] == receivedKind:
			entries = append(entries, entry)
			received++
		case rest == "" && json.Unmarshal(value[1:], &r) == nil && !r.Restored:
			r.Restored = true
			entry.Value, err = r.encode()
			entries = append(entries, entry)
		}
		return err
	})
	for part := range slices.Chunk(entries, restoreBatch) {
		if err == nil {
			err = m.SubmitState(part...).Wait(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot prepare the MQTT sessions after a restore: %w", err)
	}
	if received > 0 {
		m.Log().Warn().Int("messages", received).
			Msg("MQTT messages with QoS 2 were unfinished in the restored data; if their clients send them again, they are published twice")
	}
	return nil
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
