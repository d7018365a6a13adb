package qmgr

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The retained publications of an inbox's subscription. They follow the messages that were queued before it, and precede later ones.
//
// A durable inbox gets them in one unit of work, because a crash must not lose a part. A temporary one gets only the first page then.
// Each further page is put when the client has read up to it, and with a priority that takes it past the later messages.

// pagePriority is the delivery priority of those pages.
const pagePriority = index.Priorities - 1

// A page has at most maxPage messages, and takes at most one part in pageShare of its inbox.
const maxPage, pageShare = 256, 4

func pageDepth(cfg *queueCfg) int { return min(max(cfg.maxDepth/pageShare, 1), maxPage) }

// needsSpaceForPage reports whether a walk needs the rest of an inbox. Later publications wait behind the pages, and would otherwise
// fill it, so that every further page was discarded.
func (q *Queue) needsSpaceForPage(length int) (needs bool) {
	if !q.walking.Load() {
		return false
	}
	cfg := q.cfg.Load()
	q.under(func() {
		needs = q.depthLocked() >= cfg.maxDepth-pageDepth(cfg) || q.freeBytes(cfg)-int64(length) < cfg.maxBytes/pageShare
	})
	return needs
}

// retainedWalk is a subscription's place among the retained publications.
type retainedWalk struct {
	sub   *pubsub.Sub
	page  pubsub.Page
	upTo  uint64    // see sendRetained
	later store.Seq // the first message of the inbox that follows the pages
}

// retainedSender is sendRetained, or a function that stands in for it.
type retainedSender func(u *uow, s *pubsub.Sub, upTo uint64) (n int, rc mqi.RC)

// begin is a retainedSender that puts the first page.
func (w *retainedWalk) begin(u *uow, s *pubsub.Sub, upTo uint64) (n int, rc mqi.RC) {
	q := cfgOf(s).queue
	subs := &q.m.subs
	n, more := subs.beginRetained(u, s, upTo)
	if !more {
		return n, 0
	}
	w.sub, w.upTo = s, upTo
	sent, rc := w.putPage(subs.copier(u, retainedCopy))
	q.under(func() { w.later = q.nextSeq })
	return n + sent, rc
}

func (w *retainedWalk) putPage(copies copier) (n int, rc mqi.RC) {
	subs, batch := &copies.m.subs, &retain.Batch{}
	w.page.Limit = min(subs.retain.BatchSize(), pageDepth(cfgOf(w.sub).queue.cfg.Load()))
	batch.At, w.page = subs.tree.RetainedForSub(w.sub.Filter(), w.page)
	subs.retain.Read(batch)
	return copies.putRetained(w.sub, batch, w.upTo)
}

func (w *retainedWalk) over() bool { return w.page.Done() || hasEnded(w.sub) }

// keepWalk leaves the rest of a walk to SendRetained. It replaces an earlier one of the same subscription. ctx ends with the client.
func (t *TopicClient) keepWalk(ctx context.Context, w *retainedWalk) {
	if w.sub == nil {
		return
	}
	t.walks = slices.DeleteFunc(t.walks, func(old *retainedWalk) bool { return old.sub.Owner == w.sub.Owner })
	if !w.over() {
		t.walks = append(t.walks, w)
	}
	if len(t.walks) == 0 {
		t.releasePageSpace()
	} else if t.freePageSpace == nil {
		q := cfgOf(w.sub).queue
		q.walking.Store(true)
		stop := context.AfterFunc(ctx, func() { q.walking.Store(false) })
		t.freePageSpace = func() { stop(); q.walking.Store(false) }
	}
}

// releasePageSpace follows the end of the last walk.
func (t *TopicClient) releasePageSpace() {
	if t.freePageSpace != nil {
		t.freePageSpace()
		t.freePageSpace = nil
	}
}

// HasRetained reports whether a subscription has pages left. SendRetained must then precede each get from the inbox.
func (t *TopicClient) HasRetained() bool { return len(t.walks) > 0 }

// SendRetained puts the next page on the inbox, if that is its turn. No get may be waiting there. It reports whether the caller may get a
// message; otherwise the caller must call it again first.
func (t *TopicClient) SendRetained() (mayGet bool, err error) {
	const op = "MQSUBRQ"
	if err := t.begin(op, ""); err != nil {
		return false, err
	}
	defer t.verb.Unlock()
	w := t.walks[0]
	if w.over() {
		t.walks = slices.Delete(t.walks, 0, 1)
		if len(t.walks) == 0 {
			t.releasePageSpace()
		}
		return false, nil
	}
	next, expired := cfgOf(w.sub).queue.peek()
	switch {
	case len(expired) > 0:
		return false, storeReason(op, w.sub.Name, t.m.discard(cfgOf(w.sub).queue, expired))
	case next.Seq != 0 && (next.Seq < w.later || next.Priority == pagePriority):
		return true, nil
	}
	u := &uow{}
	defer t.m.leftover(u)
	copies := t.m.subs.copier(u, retainedCopy)
	copies.ahead = true
	n, rc := w.putPage(copies)
	if rc != 0 {
		return false, mqi.E(op, w.sub.Name, rc)
	}
	return n > 0, storeReason(op, w.sub.Name, t.m.commit(u))
}

// peek returns the message that a get would find, or a zero Entry. The caller must discard the expired messages before it.
func (q *Queue) peek() (next index.Entry, expired []index.Expired) {
	s := index.Search{Reader: &index.Reader{}, Match: &index.Match{}, Now: q.m.opt.Clock.Now().UnixMilli()}
	q.under(func() {
		if slot := q.msgs.Find(&s); slot != 0 {
			next = q.msgs.At(slot)
		}
	})
	return next, s.Expired
}

// A publisher can queue its copy just before a new subscription queues the value that it replaces, and commit afterwards. So the CorrelId
// of a retained publication's copy has the number of that publication, and the reader can tell that it is out of date.

func retainedNumber(id *mqi.ID) []byte { return id[RetainedMark-8 : RetainedMark] }

// IsNumbered reports whether the CorrelId of a session's copy has such a number. Releases up to 0.8.0 gave none.
func IsNumbered(correlID *mqi.ID) bool { return binary.BigEndian.Uint64(retainedNumber(correlID)) != 0 }

// Outdated reports whether the retained publication of a numbered copy has been replaced or removed.
func (t *TopicClient) Outdated(topic string, correlID *mqi.ID) bool {
	current, found := t.m.subs.tree.RetainedRefOf(topic)
	return !found || retain.Number(current) != binary.BigEndian.Uint64(retainedNumber(correlID))
}

// revealing has the units of work that change retained publications, until their copies are visible. A session may have such copies
// by an earlier subscription. If a new one did not wait for them, it could send a unit's last value before its first.
type revealing struct {
	mu    invariants.Mutex
	units map[chan struct{}]bool
}

func (r *revealing) add() (done func()) {
	unit := make(chan struct{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.units == nil {
		r.units = map[chan struct{}]bool{}
	}
	r.units[unit] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.units, unit)
		close(unit)
	}
}

func (r *revealing) await() {
	for _, unit := range r.current() {
		invariants.Blocking("waiting for the copies of retained publications")
		<-unit
	}
}

func (r *revealing) current() []chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Keys(r.units))
}
