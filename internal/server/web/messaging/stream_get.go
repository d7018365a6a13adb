package messaging

import (
	"errors"
	"maps"
	"math"
	"net/http"
	"net/url"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postGet gets or browses messages until none is there, or count have been sent. Messages are got under syncpoint and
// committed when the reader has acknowledged them (ack.go): a reader that goes away loses nothing.
func (s *Service) postGet(w http.ResponseWriter, r *http.Request) error {
	duplex(w, r)
	q := r.URL.Query()
	g, err := s.newGetter(r)
	if err != nil {
		return err
	}
	count, err := countOf(q)
	if err != nil {
		return err
	}
	ack, err := wantsAcks(q, g.browse, true)
	if err != nil {
		return err
	}
	open := int32(mqi.MQOO_INPUT_SHARED)
	if g.filter, err = parseFilter(q.Get("filter")); err != nil {
		return err
	}
	g.filter.narrow(&g.md, &g.gmo)
	if g.filter.Filter != (api.Filter{}) || g.gmo.MatchOptions != mqi.MQMO_NONE {
		g.segments = &segmentWalk{shown: map[qmgr.LogicalMessage]bool{}}
	}
	if g.browse {
		open = mqi.MQOO_BROWSE
	} else if g.filter.ReadsData() {
		open |= mqi.MQOO_BROWSE
	}
	g.x, err = s.newSession(r, applName(q))
	if err != nil {
		return err
	}
	defer g.x.close()
	g.x.queue = q.Get("queue")
	if err := g.x.open(r.Context(), g.filter.Selector, open); err != nil {
		return err
	}
	g.out, err = exchange.NewLines(w)
	if err != nil {
		return err
	}
	defer g.listen(w, ack)()
	for int64(g.n) < count || g.inMessage() {
		g.reachedCount = int64(g.n) >= count
		more, err := g.one()
		if err != nil {
			return g.out.End(g.n, g.failed(err))
		}
		if !more {
			break
		}
	}
	return g.close()
}

// countOf returns the most messages that a request takes.
func countOf(q url.Values) (int64, error) {
	if q.Get("count") == "" {
		return math.MaxInt64, nil
	}
	return exchange.ParseInt("count", q.Get("count"), 0, math.MaxInt32)
}

// newGetter reads from the query which messages to get, and how. The caller sets x and out.
func (s *Service) newGetter(r *http.Request) (*getter, error) {
	q := r.URL.Query()
	browse := q.Get("browse") == "yes"
	options := int32(mqi.MQGMO_SYNCPOINT)
	if browse {
		options = mqi.MQGMO_BROWSE_NEXT
	}
	props, err := exchange.YesNoOf("properties", q)
	if err != nil {
		return nil, err
	}
	if props {
		options |= mqi.MQGMO_PROPERTIES_FORCE_MQRFH2
	}
	md, gmo, err := selection(r, options)
	if err != nil {
		return nil, err
	}
	if err := asSample(q, md, gmo); err != nil {
		return nil, err
	}
	wait := time.Duration(max(0, gmo.WaitInterval)) * time.Millisecond
	if q.Get("wait") == "" {
		wait = 0
	}
	return &getter{s: s, r: r, md: *md, gmo: *gmo, browse: browse, wait: wait, props: props}, nil
}

// asSample applies sample=yes, which gets as IBM's amqsget and amqssub do: with conversion, and a version 1 MQMD.
func asSample(q url.Values, md *mqi.MD, gmo *mqi.GMO) error {
	sample, err := exchange.YesNoOf("sample", q)
	if sample {
		md.Version = 1
		gmo.Options |= mqi.MQGMO_CONVERT
	}
	return err
}

// getter runs one get stream.
type getter struct {
	s      *Service
	x      *session
	r      *http.Request
	md     mqi.MD
	gmo    mqi.GMO
	filter filter
	browse bool
	wait   time.Duration
	props  bool // show properties beside the body
	out    *exchange.Lines
	open   int // in the open unit of work, or written and not flushed
	n      int

	segments     *segmentWalk // nil if the stream takes segments singly
	reachedCount bool         // only the rest of a segmented message may follow

	acks  *acks       // nil: what was flushed counts as read
	taken int         // acknowledged and committed
	marks []qmgr.Mark // ends of the messages behind those, from the stream's beginning
	base  qmgr.Mark   // end of what is committed

	progress bool // report each commit
	widens   bool // see window
}

// listen begins to follow the reader's acknowledgements. The caller must call the result.
func (g *getter) listen(w http.ResponseWriter, ack bool) (stop func()) {
	if !ack {
		return func() {}
	}
	g.acks, g.progress = readAcks(g.r), g.r.URL.Query().Get("progress") == "yes"
	g.widens = g.progress && exchange.Audited(g.r)
	over := make(chan struct{})
	broken := exchange.EndReads(w, over)
	return func() {
		close(over)
		<-g.acks.ended
		broken()
	}
}

// one sends one message; false when none came. What was sent is committed before a wait, so that nothing stands
// uncommitted while the queue is empty.
func (g *getter) one() (bool, error) {
	body, md, err := g.try(0)
	if exchange.IsReason(err, mqi.MQRC_SYNCPOINT_LIMIT_REACHED) && g.open+len(g.marks) > 0 { // MAXUMSGS is less than a batch
		if err := g.commit(); err != nil {
			return false, err
		}
		body, md, err = g.try(0)
	}
	if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) && g.wait > 0 {
		if err := g.commit(); err != nil {
			return false, err
		}
		body, md, err = g.try(g.wait)
	}
	if exchange.IsReason(err, mqi.MQRC_NO_MSG_AVAILABLE) {
		return false, nil
	}
	if errors.Is(err, errSplit) {
		return false, err
	}
	if err != nil {
		return false, g.stopped(err)
	}
	if err := g.s.writeLine(g.out, g.x, md, body, g.props); err != nil {
		return false, err
	}
	g.n++
	if g.open++; g.acks != nil {
		g.sent()
		return true, g.window()
	}
	if g.open >= batch {
		return true, g.commit()
	}
	return true, nil
}

// writeLine sends a message that x has got. A long one is spooled, so that a slow reader holds no room in the memory budget.
func (s *Service) writeLine(out *exchange.Lines, x *session, md *mqi.MD, body []byte, withProps bool) error {
	var props map[string]any
	if withProps {
		props, body = takeProps(md, body)
	}
	if len(body) <= spoolFrom {
		m := messageOf(md, body)
		maps.Copy(m.Properties, props)
		x.room.Release()
		return out.Encode(m)
	}
	m, line := messageOf(md, nil), s.newSpool()
	defer line.Free()
	maps.Copy(m.Properties, props)
	defer x.room.Release()
	if err := encodeInParts(line, m, body); err != nil {
		return err
	}
	line.TakeOver(&x.room)
	return line.Drain(out)
}

// close ends the stream in order.
func (g *getter) close() error {
	err := g.commit()
	if err != nil {
		err = g.failed(err)
	} else {
		g.x.end(g.r.Context())
	}
	return g.out.End(g.n, err)
}

// maxWindow is how many messages may be on their way to a remote reader that is told which of them are in doubt.
const maxWindow = 1000

// window commits what is acknowledged by half windows. A window is a batch, but grows for a remote reader that has taken many.
func (g *getter) window() error {
	half := batch / 2
	if g.widens {
		half = min(max(half, g.taken/20), maxWindow/2)
	}
	if g.open < half {
		return nil
	}
	if err := g.out.Flush(); err != nil {
		return err
	}
	g.open = 0
	return g.settle(max(g.taken, g.n-half))
}

// stopped ends the stream where a call was refused: what was got before it is the reader's, as when a queue is empty. Without
// this the last lines would be written, and their messages put back.
func (g *getter) stopped(err error) error {
	select {
	case <-g.x.c.Done(): // the messages have been put back already
		return err
	default:
		return errors.Join(err, g.commit())
	}
}

// tryMatching takes the next message that the filter accepts.
func (g *getter) tryMatching(wait time.Duration) ([]byte, *mqi.MD, error) {
	if g.filter.ReadsData() {
		return g.search(wait)
	}
	md, gmo := g.md, g.gmo
	gmo.Options &^= mqi.MQGMO_WAIT | mqi.MQGMO_NO_WAIT
	gmo.WaitInterval = int32(wait / time.Millisecond)
	if wait > 0 {
		gmo.Options |= mqi.MQGMO_WAIT
	} else {
		gmo.Options |= mqi.MQGMO_NO_WAIT
	}
	body, err := g.x.get(g.r.Context(), &md, &gmo)
	return body, &md, err
}

// commit hands what was written to the reader, then ends the unit of work.
func (g *getter) commit() error {
	if err := g.out.Flush(); err != nil {
		return err
	}
	if g.acks != nil {
		g.open = 0
		if err := g.settle(g.n); err != nil {
			return err
		}
		return g.out.Flush() // the progress
	}
	if g.open == 0 || g.browse {
		return nil
	}
	g.open = 0
	return g.x.c.Commit(g.r.Context())
}
