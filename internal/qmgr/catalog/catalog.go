package catalog

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Key names an object, which need not exist.
type Key struct {
	Class objdef.Class
	Name  string
}

// Entry is the catalog's part of an object.
type Entry struct {
	Class objdef.Class
	Name  string

	def     atomic.Pointer[objdef.Def]
	queueID store.QID // of a local queue
	latch   latch     // nil unless a change is in progress
}

// latch is the change that holds an object.
type latch interface{ await(context.Context) error }

// Def returns the definition in effect. It is nil until a new object is durable, and stays after a deletion.
func (e *Entry) Def() *objdef.Def { return e.def.Load() }

// Key returns the object's class and name.
func (e *Entry) Key() Key { return Key{e.Class, e.Name} }

// InitDetached sets up an entry that belongs to no catalog.
func (e *Entry) InitDetached(d *objdef.Def) {
	e.Class, e.Name = objdef.ClassOf(d.Kind), d.Name
	e.def.Store(d)
}

func (e *Entry) entry() *Entry { return e }

// Object is a pointer to a struct that embeds Entry. Lookups return nil for an object that does not exist.
type Object interface {
	comparable
	entry() *Entry
}

// Host is the queue manager of a catalog.
type Host[O Object] interface {
	// NewObject allocates an object. It is called under the catalog's lock.
	NewObject() O
	// AttachQueue gives a new local queue its message state. It is called under the catalog's lock.
	AttachQueue(o O, id store.QID)
	// Dropping adds to tx what else is deleted with an object, and returns the number of messages that are discarded.
	Dropping(o O, tx *store.Tx) (messages int)
	// Publish may refuse a change just before Submit passes it to the store. If it returns a function, Submit waits for the
	// change and then calls that.
	Publish(change *Change[O]) (then func(context.Context), err error)
	// Applied makes running objects follow a definition that has taken effect. The object is latched.
	Applied(o O, old, next *objdef.Def)
	// Completed is called for each change, with its outcome, after its latches are released.
	Completed(change *Change[O], err error)
}

// Options configure a Catalog.
type Options struct {
	Store store.Store
	Dir   string         // the data directory
	Log   *changelog.Log // may be nil
	// Go starts a goroutine that the owner waits for after Close.
	Go func(func())
}

// Catalog holds the objects of one queue manager. It is safe for concurrent use.
type Catalog[O Object] struct {
	host Host[O]
	opt  Options

	mu        invariants.RankedRW[invariants.Registry]
	byName    map[objdef.Class]map[string]O
	byQueueID map[store.QID]O
	byTopic   map[string]O  // topic objects by TOPICSTR, except for the empty one
	bySubID   map[string]O  // in upper case
	byManaged map[string]O  // subscriptions, by the name of their managed queue
	byOwner   objectSets[O] // by ownerPrefix
	byMention objectSets[O]

	localQueues atomic.Pointer[[]O] // the values of byQueueID; nil after a change of that map

	nextQueueID atomic.Uint32
	completer   completer
}

// New returns an empty catalog.
func New[O Object](host Host[O], o Options) *Catalog[O] {
	c := &Catalog[O]{host: host, opt: o, byName: map[objdef.Class]map[string]O{}, byQueueID: map[store.QID]O{},
		byTopic: map[string]O{}, bySubID: map[string]O{}, byManaged: map[string]O{}, byOwner: objectSets[O]{}, byMention: objectSets[O]{}}
	c.nextQueueID.Store(1)
	c.completer.start = o.Go
	return c
}

// Close must follow the close of the store. No goroutine is started afterwards.
func (c *Catalog[O]) Close() { c.completer.close() }

// Lookup returns an object whose definition is in effect.
func (c *Catalog[O]) Lookup(class objdef.Class, name string) (none O) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if o, found := c.byName[class][name]; found && o.entry().Def() != nil {
		return o
	}
	return none
}

// Await is Lookup after any change of the object has completed. The error is that of ctx.
func (c *Catalog[O]) Await(ctx context.Context, class objdef.Class, name string) (none O, err error) {
	for {
		busy := c.latchOf(Key{class, name})
		if busy == nil {
			return c.Lookup(class, name), nil
		}
		if err := busy.await(ctx); err != nil {
			return none, err
		}
	}
}

func (c *Catalog[O]) latchOf(k Key) latch {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if o, found := c.byName[k.Class][k.Name]; found {
		return o.entry().latch
	}
	return nil
}

// Latched returns the keys of the objects that are being changed.
func (c *Catalog[O]) Latched() (keys []Key) {
	c.each(func(e *Entry) {
		if e.latch != nil {
			keys = append(keys, e.Key())
		}
	})
	return keys
}

// Len returns the number of objects.
func (c *Catalog[O]) Len() (n int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, objects := range c.byName {
		n += len(objects)
	}
	return n
}

// Count returns the number of objects of a class.
func (c *Catalog[O]) Count(class objdef.Class) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.byName[class])
}

// Definitions returns all definitions that are in effect.
func (c *Catalog[O]) Definitions() map[Key]*objdef.Def {
	type pair struct {
		entry *Entry
		def   *objdef.Def
	}
	list := make([]pair, 0, c.Len()) // building the map under the lock would delay changes, and the lookups behind them
	c.each(func(e *Entry) { list = append(list, pair{e, e.Def()}) })
	all := make(map[Key]*objdef.Def, len(list))
	for _, p := range list {
		if p.def != nil {
			all[p.entry.Key()] = p.def
		}
	}
	return all
}

func (c *Catalog[O]) each(visit func(*Entry)) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, objects := range c.byName {
		for _, o := range objects {
			visit(o.entry())
		}
	}
}

// ByQueueID returns the local queue with an id.
func (c *Catalog[O]) ByQueueID(id store.QID) O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byQueueID[id]
}

// ByTopic returns the topic object that has a topic string. Its definition is nil if it has only claimed the string.
func (c *Catalog[O]) ByTopic(topic string) O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byTopic[topic]
}

// BySubID returns the subscription with a SUBID.
func (c *Catalog[O]) BySubID(id string) O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.bySubID[strings.ToUpper(id)]
}

// ByManagedQueue returns the subscription whose managed queue has a name.
func (c *Catalog[O]) ByManagedQueue(queue string) O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byManaged[queue]
}

// List returns the objects that match a name, which may end in an asterisk. Each class is in name order.
func (c *Catalog[O]) List(pattern string, classes ...objdef.Class) (list []O) {
	var none O
	prefix, generic := strings.CutSuffix(pattern, "*")
	for _, class := range classes {
		if generic {
			from := len(list)
			list = c.AppendMatching(list, class, prefix)
			SortByName(list[from:])
		} else if o := c.Lookup(class, pattern); o != none {
			list = append(list, o)
		}
	}
	return list
}

// SortByName sorts objects of one class.
func SortByName[O Object](list []O) {
	slices.SortFunc(list, func(a, b O) int { return strings.Compare(a.entry().Name, b.entry().Name) })
}

// AppendMatching appends, in no order, the objects of a class whose names begin with a prefix.
func (c *Catalog[O]) AppendMatching(list []O, class objdef.Class, prefix string) []O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if isOwnerPrefix(class, prefix) {
		for o := range c.byOwner[Key{class, prefix}] {
			if o.entry().Def() != nil {
				list = append(list, o)
			}
		}
		return list
	}
	if prefix == "" { // growing step by step would leave several times the list as garbage
		list = slices.Grow(list, len(c.byName[class]))
	}
	for name, o := range c.byName[class] {
		if strings.HasPrefix(name, prefix) && o.entry().Def() != nil {
			list = append(list, o)
		}
	}
	return list
}

// LocalQueues returns all local queues, in no order. The list is shared, so the caller must not change it.
func (c *Catalog[O]) LocalQueues() []O {
	c.mu.RLock()
	defer c.mu.RUnlock()
	list := c.localQueues.Load()
	if list == nil {
		list = new(slices.AppendSeq(make([]O, 0, len(c.byQueueID)), maps.Values(c.byQueueID)))
		c.localQueues.Store(list)
	}
	return *list
}

// Keys returns, in name order, the keys of a class that begin with a prefix. It includes objects that are being created.
func (c *Catalog[O]) Keys(class objdef.Class, prefix string) []Key {
	keys := c.unsortedKeys(class, prefix)
	slices.SortFunc(keys, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	return keys
}

func (c *Catalog[O]) unsortedKeys(class objdef.Class, prefix string) (keys []Key) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if isOwnerPrefix(class, prefix) {
		for o := range c.byOwner[Key{class, prefix}] {
			keys = append(keys, o.entry().Key())
		}
		return keys
	}
	for name := range c.byName[class] {
		if strings.HasPrefix(name, prefix) {
			keys = append(keys, Key{class, name})
		}
	}
	return keys
}

// AuthorityKeys returns the keys of the authority records whose profile is exactly the name of an object.
func (c *Catalog[O]) AuthorityKeys(k Key) []Key {
	objectType := objdef.AuthTypeOf(k.Class)
	if objectType == "" {
		return nil
	}
	return c.Keys(objdef.ClassAuthrec, objectType+objdef.KeySep+k.Name+objdef.KeySep)
}

// ownerPrefix returns the start of a name that says to what the object belongs: the object type and profile of an authority
// record, the profile of a channel authentication record, or the flow of a node or wire. It is "" for other objects.
func ownerPrefix(class objdef.Class, name string) string {
	var count int
	switch class {
	case objdef.ClassAuthrec:
		count = 2
	case objdef.ClassChlauth, "FNODE", "FWIRE":
		count = 1
	default:
		return ""
	}
	if parts := strings.SplitN(name, objdef.KeySep, count+1); len(parts) > count {
		return strings.TrimSuffix(name, parts[count])
	}
	return ""
}

func isOwnerPrefix(class objdef.Class, prefix string) bool {
	return prefix != "" && prefix == ownerPrefix(class, prefix)
}

func subID(d *objdef.Def) string { return strings.ToUpper(d.Get("SUBID")) }

// insertLocked adds an object that has no definition yet.
func (c *Catalog[O]) insertLocked(k Key) O {
	o := c.host.NewObject()
	o.entry().Class, o.entry().Name = k.Class, k.Name
	if c.byName[k.Class] == nil {
		c.byName[k.Class] = map[string]O{}
	}
	c.byName[k.Class][k.Name] = o
	if owner := (Key{k.Class, ownerPrefix(k.Class, k.Name)}); owner.Name != "" {
		c.byOwner.add(owner, o)
	}
	return o
}

// defineLocked gives an object a definition. queueID is 0 unless it is a local queue.
func (c *Catalog[O]) defineLocked(o O, d *objdef.Def, queueID store.QID) {
	e := o.entry()
	old := e.def.Swap(d)
	if k, ok := Mention(old); ok {
		c.byMention.remove(k, o)
	}
	if k, ok := Mention(d); ok {
		c.byMention.add(k, o)
	}
	switch {
	case e.Class == objdef.ClassSub:
		if old != nil {
			c.unindexSubLocked(o, old)
		}
		c.bySubID[subID(d)] = o
		if queue := objdef.ManagedQueue(d); queue != "" {
			c.byManaged[queue] = o
		}
	case e.Class == objdef.ClassTopic && d.Get("TOPICSTR") != "":
		if old != nil { // see Change.Create
			deleteIf(c.byTopic, old.Get("TOPICSTR"), o)
		}
		c.byTopic[d.Get("TOPICSTR")] = o
	case queueID != 0 && e.queueID == 0:
		c.host.AttachQueue(o, queueID) // first, so that after a panic the next change attaches a queue
		e.queueID, c.byQueueID[queueID] = queueID, o
		c.localQueues.Store(nil)
	}
}

// removeLocked takes an object out of every map but byTopic.
func (c *Catalog[O]) removeLocked(o O) {
	e := o.entry()
	deleteIf(c.byName[e.Class], e.Name, o)
	deleteIf(c.byQueueID, e.queueID, o)
	if e.queueID != 0 {
		c.localQueues.Store(nil)
	}
	if d := e.Def(); e.Class == objdef.ClassSub && d != nil {
		c.unindexSubLocked(o, d)
	}
	if owner := (Key{e.Class, ownerPrefix(e.Class, e.Name)}); owner.Name != "" {
		c.byOwner.remove(owner, o)
	}
	if k, ok := Mention(e.Def()); ok {
		c.byMention.remove(k, o)
	}
}

func (c *Catalog[O]) unindexSubLocked(o O, d *objdef.Def) {
	deleteIf(c.bySubID, subID(d), o)
	deleteIf(c.byManaged, objdef.ManagedQueue(d), o)
}

// deleteIf deletes a key unless it now belongs to another object.
func deleteIf[K, O comparable](objects map[K]O, key K, o O) {
	if objects[key] == o {
		delete(objects, key)
	}
}

func (c *Catalog[O]) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

// apply puts a definition into effect.
func (c *Catalog[O]) apply(o O, d *objdef.Def, queueID store.QID) {
	old := o.entry().Def()
	c.locked(func() { c.defineLocked(o, d, queueID) })
	c.host.Applied(o, old, d)
}

// remove puts a deletion into effect. An empty entry keeps the name latched until the change is complete.
func (ch *Change[O]) remove(o O) {
	c, d := ch.catalog, o.entry().Def()
	if o.entry().Class == objdef.ClassTopic { // last, because the topic tree refuses a second object on the string
		defer c.releaseTopic(d.Get("TOPICSTR"), o)
	}
	c.locked(func() {
		c.removeLocked(o)
		ch.holdLocked(c.insertLocked(o.entry().Key()))
	})
	c.host.Applied(o, d, nil)
}

func (c *Catalog[O]) releaseTopic(topic string, o O) {
	c.locked(func() { deleteIf(c.byTopic, topic, o) })
}
