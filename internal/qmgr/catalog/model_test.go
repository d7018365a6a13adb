package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

type object struct {
	Entry
	queue store.QID
}

// rig is a host whose running state is a map, and a store that refuses some transactions.
type rig struct {
	store.Store
	t       *testing.T
	catalog *Catalog[*object]
	workers sync.WaitGroup

	mu       sync.Mutex
	running  map[Key]*objdef.Def
	refused  map[*store.Tx]bool
	queueIDs map[store.QID]bool // of queues that have been stored
}

type refusal struct{ store.Ticket }

func (refusal) Wait(context.Context) error { return store.ErrFull }

func (r *rig) Submit(tx *store.Tx) store.Ticket {
	r.mu.Lock()
	refused := r.refused[tx]
	r.mu.Unlock()
	if refused {
		return refusal{}
	}
	return r.Store.Submit(tx)
}

func (r *rig) NewObject() *object                  { return &object{} }
func (r *rig) Dropping(*object, *store.Tx) int     { return 0 }
func (r *rig) AttachQueue(o *object, id store.QID) { o.queue = id }
func (r *rig) Completed(ch *Change[*object], _ error) {
	if !ch.released.Load() {
		r.t.Error("Completed is called under the latches")
	}
}

var errGroup = errors.New("refused by the group")

func (r *rig) Publish(ch *Change[*object]) (func(context.Context), error) {
	if ch.Purge {
		return nil, errGroup
	}
	return nil, nil
}

func (r *rig) Applied(o *object, old, next *objdef.Def) {
	latched := r.catalog.latchOf(o.Key()) != nil
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running[o.Key()] != old || !latched {
		r.t.Errorf("%v is applied out of order, or without its latch", o.Key())
	}
	if r.running[o.Key()] = next; next == nil {
		delete(r.running, o.Key())
	}
}

func newRig(t *testing.T) *rig {
	r := &rig{Store: store.OpenMem(), t: t, refused: map[*store.Tx]bool{}, queueIDs: map[store.QID]bool{}}
	r.restart()
	t.Cleanup(r.workers.Wait)
	return r
}

func (r *rig) restart() {
	r.workers.Wait()
	r.catalog = New(r, Options{Store: r, Go: r.workers.Go})
	if err := r.catalog.Load(); err != nil {
		r.t.Fatal(err)
	}
	r.running = r.catalog.Definitions()
	for id := range r.queueIDs {
		if uint32(id) >= r.catalog.nextQueueID.Load() {
			r.t.Fatalf("queue id %d will be used again", id)
		}
	}
}

var kinds = []attr.Kind{"QLOCAL", "TOPIC", "SUB", "AUTHREC"}

func randomKey(random *rand.Rand) (Key, attr.Kind) {
	kind, name := kinds[random.IntN(len(kinds))], strconv.Itoa(random.IntN(4))
	if kind == "AUTHREC" {
		name = objdef.AuthrecKey("QUEUE", strconv.Itoa(random.IntN(2)), "GROUP", name)
	}
	return Key{objdef.ClassOf(kind), name}, kind
}

var serial atomic.Int64

// nextDef returns a definition that differs from all before it.
func nextDef(t *testing.T, random *rand.Rand, k Key, kind attr.Kind, old *objdef.Def) *objdef.Def {
	d, err := objdef.New(kind, k.Name)
	if err != nil {
		t.Fatal(err)
	}
	unique := strconv.FormatInt(serial.Add(1), 10)
	switch {
	case old != nil:
		d = old.Clone()
	case kind == "TOPIC":
		d.Set("TOPICSTR", "t"+strconv.Itoa(random.IntN(3)))
	case kind == "SUB":
		d.Set("SUBID", "AB"+unique)
		d.Set("DURABLE", objdef.YesNo(random.IntN(3) > 0))
	case kind == "QLOCAL" && random.IntN(3) == 0:
		d.Set("DEFTYPE", "TEMPDYN")
	}
	d.Extra = unique
	return d
}

// randomChange makes one change and, if that will succeed, passes its transitions to expect while they are latched.
// It returns what waits for the change and checks its outcome.
func (r *rig) randomChange(random *rand.Rand, expect func([]Transition[*object])) (wait func()) {
	ctx := context.Background()
	ch := r.catalog.Begin()
	defer ch.End()
	var keys []Key
	kindOf := map[Key]attr.Kind{}
	for range 1 + random.IntN(3) {
		if k, kind := randomKey(random); kindOf[k] == "" && (kind != "TOPIC" || len(keys) == 0) { // a change claims at most one topic string
			keys, kindOf[k] = append(keys, k), kind
		}
	}
	objects, _ := ch.Latch(ctx, keys...)
	var want error
	for _, o := range objects {
		if random.IntN(3) == 0 {
			ch.Drop(o)
			continue
		}
		d := nextDef(r.t, random, o.Key(), kindOf[o.Key()], o.Def())
		if d.Kind == "TOPIC" && o.Def() == nil {
			if owner, _ := ch.ClaimTopic(ctx, o, d.Get("TOPICSTR")); owner != nil {
				want = ErrAborted
				break
			}
		}
		if d.Kind == "QLOCAL" && o.Def() == nil && random.IntN(3) == 0 {
			ch.PutNow(o, d)
		} else {
			ch.Put(o, d)
		}
	}
	ending := random.IntN(10)
	switch {
	case want != nil, ending == 0:
		want = ErrAborted
	case ending == 1:
		want, ch.Purge = errGroup, true
	case ending == 2 && ch.Tx.Len() > 0:
		want = store.ErrFull
		r.mu.Lock()
		r.refused[&ch.Tx] = true
		r.mu.Unlock()
	default:
		expect(ch.Transitions())
	}
	switch {
	case want == ErrAborted:
	case want != errGroup && random.IntN(4) == 0:
		_ = ch.Apply() // Wait returns the same
	default:
		if random.IntN(4) == 0 {
			ch.Write = func(tx *store.Tx) error { return r.Submit(tx).Wait(ctx) }
		}
		ch.Submit(ctx)
	}
	return func() {
		if err := ch.Wait(ctx); err != want {
			r.t.Errorf("the outcome is %v, want %v", err, want)
		}
	}
}

func describe(definitions map[Key]*objdef.Def) map[Key]string {
	texts := map[Key]string{}
	for k, d := range definitions {
		texts[k] = string(d.Encode(0))
	}
	return texts
}

// check compares the idle catalog, its indexes and the host with the model.
func (r *rig) check(model map[Key]*objdef.Def) {
	r.t.Helper()
	c := r.catalog
	if want := describe(model); !maps.Equal(describe(c.Definitions()), want) || !maps.Equal(describe(r.running), want) {
		r.t.Fatalf("catalog %q\nhost %q\nmodel %q", describe(c.Definitions()), describe(r.running), want)
	}
	count := map[objdef.Class]int{}
	for k, d := range model {
		count[k.Class]++
		o := c.Lookup(k.Class, k.Name)
		switch {
		case d.Kind == "QLOCAL" && c.ByQueueID(o.queue) != o, d.Kind == "TOPIC" && c.ByTopic(d.Get("TOPICSTR")) != o,
			d.Kind == "SUB" && c.BySubID(d.Get("SUBID")) != o:
			r.t.Fatalf("%v is missing from its index", k)
		case d.Kind == "QLOCAL" && IsStored(d):
			r.queueIDs[o.queue] = true
		}
	}
	entries := 0
	c.each(func(*Entry) { entries++ })
	records := len(c.AuthorityKeys(Key{objdef.ClassQueue, "0"})) + len(c.AuthorityKeys(Key{objdef.ClassQueue, "1"}))
	got := fmt.Sprint(entries, len(c.byQueueID), len(c.byTopic), len(c.bySubID), records, len(c.Latched()))
	want := fmt.Sprint(len(model), count[objdef.ClassQueue], count[objdef.ClassTopic], count[objdef.ClassSub], count[objdef.ClassAuthrec], 0)
	if got != want {
		r.t.Fatalf("entries, queue ids, topic strings, SUBIDs, authority records and latches: %s, want %s", got, want)
	}
}

// Several goroutines keep changes in flight, as scripts do. Each must see the model's definitions once it has the latches.
func TestHistoriesMatchAMap(t *testing.T) {
	for seed := range uint64(testtier.Rounds(40, 2000)) {
		r, model := newRig(t), map[Key]*objdef.Def{}
		var modelMu sync.Mutex
		expect := func(transitions []Transition[*object]) {
			modelMu.Lock()
			defer modelMu.Unlock()
			for _, step := range transitions {
				k := step.Object.Key()
				if old := model[k]; (old == nil) != (step.Old == nil) || old != nil && old.Extra != step.Old.Extra {
					t.Errorf("seed %d: a change of %v has missed the one before it", seed, k)
				}
				if model[k] = step.New; step.New == nil {
					delete(model, k)
				}
			}
		}
		for round := range uint64(4) {
			var callers sync.WaitGroup
			for caller := range 1 + seed%3 {
				callers.Go(func() {
					random := rand.New(rand.NewPCG(seed, round<<8|caller))
					var waits []func()
					for range 30 {
						waits = append(waits, r.randomChange(random, expect))
					}
					for _, wait := range waits[:random.IntN(len(waits))] { // the others must complete by themselves
						wait()
					}
				})
			}
			callers.Wait()
			r.workers.Wait()
			r.check(model)
			if round%2 == 1 {
				r.restart()
				maps.DeleteFunc(model, func(_ Key, d *objdef.Def) bool { return !IsStored(d) })
				r.check(model)
			}
		}
	}
}

func TestPanicLeavesNoLatch(t *testing.T) {
	for name, fail := range map[string]func(*Change[*object]){
		"while open":     func(*Change[*object]) { panic("test") },
		"while writing":  func(ch *Change[*object]) { ch.Write = func(*store.Tx) error { panic("test") }; ch.Submit(t.Context()) },
		"while applying": func(ch *Change[*object]) { ch.OnCommit(func() { panic("test") }); _ = ch.Apply() },
	} {
		r := newRig(t)
		func() {
			defer func() { _ = recover() }()
			ch := r.catalog.Begin()
			defer ch.End()
			if _, err := ch.Latch(t.Context(), Key{objdef.ClassQueue, "Q"}); err == nil {
				fail(ch)
			}
			t.Errorf("%s: no panic", name)
		}()
		r.check(nil)
	}
}

func TestRecordsKeepTheirReleasedForm(t *testing.T) {
	for k, want := range map[Key]string{
		{objdef.ClassQueue, "Q"}:   fmt.Sprint(store.TableObjects, "QUEUE\x00Q"),
		{objdef.ClassSub, "S"}:     fmt.Sprint(store.TableSubs, "SUB\x00S"),
		{objdef.ClassAuthrec, "A"}: fmt.Sprint(store.TableAuthority, "AUTHREC\x00A"),
	} {
		if table, key := locate(k); fmt.Sprint(table, string(key)) != want {
			t.Errorf("%v is stored as %v %q", k, table, key)
		}
	}
}
