package crashtest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// countedWork puts and gets messages, and knows what each queue must hold. Those on HIGH and NORMAL are nonpersistent.
type countedWork struct {
	*site
	queued      map[string][][]byte
	subscribers []string
	serial      int
}

// topic stands for the queues of all subscribers.
const topic = "topic"

var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 5<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

func newCountedWork(t *testing.T, instances int, size int64, subscribers int, o store.Options) *countedWork {
	return countWorkOn(newSite(t, instances, size, o), subscribers)
}

func countWorkOn(s *site, subscribers int) *countedWork {
	w := &countedWork{site: s, queued: map[string][][]byte{}}
	for i := range subscribers {
		w.subscribers = append(w.subscribers, fmt.Sprint("S", i))
	}
	for _, q := range append([]string{"A", "B", "REPLY", "HIGH", "NORMAL"}, w.subscribers...) {
		w.mqsc("DEFINE QLOCAL(%s) MAXDEPTH(9999999)", q)
		w.queued[q] = nil
	}
	for _, q := range w.subscribers {
		w.mqsc("DEFINE SUB(%s) TOPICSTR('%s') DEST(%[1]s) PSPROP(NONE)", q, topic)
	}
	w.mqsc("ALTER QLOCAL(HIGH) NPMCLASS(HIGH)")
	return w
}

func (w *countedWork) queues() []string { return slices.Sorted(maps.Keys(w.queued)) }

// work is one unit of work.
type work struct {
	from  string
	gets  int
	to    string
	sizes []int
	xa    bool
}

// try reports false if the unit of work is refused for lack of space, or if the active instance has stepped down.
func (w *countedWork) try(u work) bool {
	w.t.Helper()
	var bodies [][]byte
	for _, size := range u.sizes {
		w.serial++
		bodies = append(bodies, noise()[w.serial%(1<<20):][:size])
	}
	err := w.perform(u, bodies)
	switch _, rc := mqi.Reason(err); {
	case err == nil:
	case w.followStepDown():
		return false
	case errors.Is(err, store.ErrFull), rc == mqi.MQRC_STORAGE_MEDIUM_FULL:
		w.note("%d from %s, %d to %s: %v", u.gets, u.from, len(u.sizes), u.to, err)
		return false
	default:
		w.t.Fatalf("%+v: %v", u, err)
	}
	if u.gets > 0 {
		w.queued[u.from] = w.queued[u.from][u.gets:]
	}
	for q := range w.queued {
		if q == u.to || u.to == topic && q[0] == 'S' {
			w.queued[q] = append(w.queued[q], bodies...)
		}
	}
	return true
}

func (w *countedWork) perform(u work, bodies [][]byte) error {
	if !u.xa {
		if err := w.calls(u, bodies); err != nil {
			_ = w.c.Backout(bg) // verify notices if it fails
			return err
		}
		return w.c.Commit(bg)
	}
	w.serial++
	id := qmgr.XID{Format: 1, Global: fmt.Sprint(w.serial), Branch: "1"}
	w.c.XAOpen(bg, "")
	defer w.c.XAClose(bg)
	if result := w.c.XAStart(bg, id, 0); result != qmgr.XAOK {
		return fmt.Errorf("xa_start: %d", result)
	}
	err := w.calls(u, bodies)
	if w.c.XAEnd(bg, id, qmgr.TMSuccess); err != nil {
		w.c.XARollback(bg, id)
		return err
	}
	switch result := w.c.XAPrepare(bg, id); {
	case result != qmgr.XAOK && w.m.DiskFull():
		return fmt.Errorf("xa_prepare: %d: %w", result, store.ErrFull)
	case result != qmgr.XAOK:
		return fmt.Errorf("xa_prepare: %d", result)
	}
	if result := w.c.XACommit(bg, id, 0); result != qmgr.XAOK {
		return fmt.Errorf("xa_commit: %d", result)
	}
	return nil
}

func (w *countedWork) calls(u work, bodies [][]byte) error {
	for _, want := range w.queued[u.from][:u.gets] {
		h, err := w.handle(u.from)
		if err != nil {
			return err
		}
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		gmo.Options = mqi.MQGMO_SYNCPOINT | mqi.MQGMO_NO_PROPERTIES
		got, _, err := w.c.Get(bg, h, &md, &gmo, 4<<20)
		if err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			w.t.Fatalf("%s has a message of %d bytes instead of one of %d", u.from, len(got), len(want))
		}
	}
	for _, body := range bodies {
		md, pmo, od := mqi.DefaultMD(), mqi.DefaultPMO(), mqi.DefaultOD()
		md.Persistence, pmo.Options, od.ObjectName = mqi.MQPER_PERSISTENT, mqi.MQPMO_SYNCPOINT, u.to
		switch u.to {
		case topic:
			od.Version, od.ObjectType, od.ObjectName, od.ObjectString = 4, mqi.MQOT_TOPIC, "", topic
		case "HIGH", "NORMAL":
			md.Persistence = mqi.MQPER_NOT_PERSISTENT
		}
		if err := w.c.Put1(bg, &od, &md, &pmo, bytes.Clone(body)); err != nil {
			return err
		}
	}
	return nil
}

// followStepDown goes on with the successor of an instance that alone had a full disk. That must not cost a HIGH message.
func (w *countedWork) followStepDown() bool {
	if !w.replicated() || !w.failed() {
		return false
	}
	w.kill(0)
	w.resume()
	return true
}

// do requires that a unit of work is accepted. Replicas get time to reclaim and report their space.
func (w *countedWork) do(u work) {
	w.t.Helper()
	for tries := 1; !w.try(u); tries++ {
		if !w.replicated() || tries == 5 {
			w.t.Fatalf("%+v is refused", u)
		}
		time.Sleep(time.Second)
		u.gets = min(u.gets, len(w.queued[u.from]))
	}
}

func (w *countedWork) putMany(to string, n, size int) {
	w.t.Helper()
	for range n {
		w.do(work{to: to, sizes: []int{size}})
	}
}

// fillWith puts until puts stay refused, and returns their bytes.
func (w *countedWork) fillWith(to string, size int) (total int64) {
	for refusals := 0; refusals < 2; {
		if w.try(work{to: to, sizes: []int{size}}) {
			total, refusals = total+int64(size), 0
		} else {
			refusals++
			time.Sleep(2 * time.Second)
		}
	}
	return total
}

func (w *countedWork) empty(queues ...string) {
	w.t.Helper()
	for _, q := range queues {
		for len(w.queued[q]) > 0 {
			w.do(work{from: q, gets: min(len(w.queued[q]), 10)})
		}
	}
}

func (w *countedWork) restart() {
	w.t.Helper()
	w.followStepDown()
	w.stop()
	w.resume()
}

func (w *countedWork) resume() {
	w.t.Helper()
	w.queued["NORMAL"] = nil
	w.start()
	w.verifyDepths()
}

func (w *countedWork) verifyDepths() {
	w.t.Helper()
	for q, want := range w.queued {
		rows, err := w.command("DISPLAY QLOCAL(" + q + ") CURDEPTH")
		if must(w.t, err); rows[0]["CURDEPTH"] != fmt.Sprint(len(want)) {
			w.t.Fatalf("%s has %s messages instead of %d", q, rows[0]["CURDEPTH"], len(want))
		}
	}
}
