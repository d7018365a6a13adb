package igq

import (
	"context"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// keptBuffer is the largest buffer that an idle link holds.
const keptBuffer = 256 << 10

type outcome int

const (
	notSent outcome = iota
	delivered
	inDoubt
	leads // the caller is to send the next frame
)

// unit is a unit of work that waits for its frame.
type unit struct {
	messages   []direct.Message
	bytes      int
	persistent bool
	turn       chan outcome
	doubt      *doubt // set with the outcome inDoubt
}

// doubt is a frame that was cut. It ends when each of its callers has tried to store a copy.
type doubt struct {
	frame      *sharing.Outgoing
	persistent bool
	callers    atomic.Int32
}

func (d *doubt) release() {
	if d.callers.Add(-1) == 0 {
		d.frame.End()
	}
}

// link carries one frame at a time to one member.
type link struct {
	sender   *Sender
	counters *counters
	failed   sharing.Signal

	mu      invariants.Mutex
	health  direct.Health
	waiting []*unit
	busy    bool // a caller leads

	// These belong to the caller that leads while the link is up, and otherwise to restore.
	conn      net.Conn
	run       string // the target's process at the other end
	stopWatch func() bool
	buffer    []byte
}

func (l *link) now() time.Time { return l.sender.now() }

func (l *link) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *link) bypassed() {
	commitTime := l.sender.member.CommitTime()
	l.locked(func() { l.health.Bypassed(l.now(), commitTime) })
}

// send passes a unit on. The first caller sends a frame with the units of all that wait.
func (l *link) send(u *unit) outcome {
	result := notSent
	l.mu.Lock()
	usable, follows := l.health.Usable(l.now()), l.busy
	if usable {
		l.waiting, l.busy, result = append(l.waiting, u), true, leads
	}
	if l.mu.Unlock(); usable && follows {
		result = <-u.turn
	}
	if result != leads {
		return result
	}
	units := l.nextUnits()
	result, healthy := l.deliver(units)
	for _, other := range units[1:] {
		other.turn <- result
	}
	l.passLead(healthy)
	return result
}

// nextUnits takes the waiting units that fit a frame. The first is the leader's.
func (l *link) nextUnits() []*unit {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for size := 0; n < len(l.waiting) && size+l.waiting[n].bytes <= direct.MaxFrame; n++ {
		size += l.waiting[n].bytes
	}
	units := l.waiting[:n]
	l.waiting = slices.Clone(l.waiting[n:])
	return units
}

func (l *link) passLead(healthy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !healthy {
		for _, u := range l.waiting {
			u.turn <- notSent
		}
		l.waiting = nil
		l.health.Failed()
		l.failed.Raise()
	}
	if l.busy = len(l.waiting) > 0; l.busy {
		l.waiting[0].turn <- leads
	}
}

func (l *link) deliver(units []*unit) (result outcome, healthy bool) {
	out := l.sender.member.BeginFrame(l.counters.member)
	if out == nil {
		return notSent, false
	}
	if out.Run != l.run {
		out.End()
		return notSent, false
	}
	frame, bytes, persistent := direct.Frame{Header: out.Header}, 0, false
	for _, u := range units {
		frame.Messages, bytes, persistent = append(frame.Messages, u.messages...), bytes+u.bytes, persistent || u.persistent
	}
	limit := direct.Limit(l.sender.member.CommitTime(), len(frame.Messages), bytes)
	answer, err, began := direct.Busy, error(nil), l.now()
	for attempt := 0; attempt < direct.Attempts && answer == direct.Busy && err == nil; attempt++ {
		answer, err = l.exchange(&frame, bytes, limit)
	}
	if err != nil {
		out.Cut()
		d := &doubt{frame: out, persistent: persistent}
		d.callers.Store(int32(len(units)))
		for _, u := range units {
			u.doubt = d
		}
		return inDoubt, false
	}
	out.End()
	if answer == direct.Busy {
		l.locked(l.health.StayedBusy)
	}
	if answer != direct.Delivered {
		return notSent, false
	}
	took := l.now().Sub(began)
	if !direct.Quick(took) {
		l.sender.member.RefreshCommitTime()
	}
	l.locked(func() { healthy = l.health.Delivered(took, limit) })
	return delivered, healthy
}

// exchange sends a frame and reads its answer. It closes the connection if there is none in time.
func (l *link) exchange(frame *direct.Frame, bytes int, limit time.Duration) (direct.Answer, error) {
	frame.Hold = limit / 2
	data := frame.Append(slices.Grow(l.buffer[:0], bytes))
	if cap(data) <= keptBuffer {
		l.buffer = data
	}
	invariants.Blocking("sending a frame to another member")
	_ = l.conn.SetDeadline(l.now().Add(limit)) // the write reports a closed connection
	_, err := l.conn.Write(data)
	if err == nil {
		_, err = io.ReadFull(l.conn, data[:1])
	}
	if err != nil {
		l.disconnect()
	}
	return direct.Answer(data[0]), err
}

func (l *link) disconnect() {
	if l.conn != nil {
		l.stopWatch()
		l.conn.Close()
		l.conn, l.run = nil, ""
	}
}

// restore probes the target whenever the link is down, so that no caller waits for a target that is not well.
func (l *link) restore() {
	for ctx := l.sender.ctx; ctx.Err() == nil; {
		var health direct.Health
		if l.locked(func() { health = l.health }); health.Up() {
			l.failed.Wait(ctx, time.Hour)
			continue
		}
		if sharing.Sleep(ctx, health.Rest()) {
			answer := l.probe(ctx)
			l.locked(func() { l.health.Probed(answer) })
		}
	}
}

func (l *link) probe(ctx context.Context) direct.Answer {
	out := l.sender.member.BeginFrame(l.counters.member)
	if out == nil {
		return direct.Refused
	}
	out.End() // a probe delivers nothing
	if out.Run != l.run {
		l.disconnect()
		conn, err := l.sender.network.DialLink(ctx, out.Address)
		if err != nil {
			return direct.Refused
		}
		l.conn, l.run, l.stopWatch = conn, out.Run, context.AfterFunc(ctx, func() { conn.Close() })
	}
	answer, err := l.exchange(&direct.Frame{Header: out.Header}, 0, direct.Limit(l.sender.member.CommitTime(), 0, 0))
	if err != nil {
		return direct.Refused
	}
	return answer
}
