package executor

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A subscription needs several times the memory of its definition once it has its place in the topic tree and its managed queue.
// So a Scratch works in parts: it loads a subscription when a command names it, and unloads all when a part is full.

// DefaultPartSize is how many subscriptions a Scratch keeps loaded.
const DefaultPartSize = 1000

// classSubID is the class of a key that holds a SUBID.
const classSubID objdef.Class = "SUBID"

// unloadedSub is a subscription with its managed queue, which may be nil.
type unloadedSub struct{ sub, queue *objdef.Def }

// parts holds the subscriptions that are not in the Scratch's catalog.
type parts struct {
	unloaded map[qmgr.Key]*unloadedSub // by each of its keys
	loaded   []string                  // names; some may have been deleted since
}

func subKey(name string) qmgr.Key   { return qmgr.Key{Class: objdef.ClassSub, Name: name} }
func queueKey(name string) qmgr.Key { return qmgr.Key{Class: objdef.ClassQueue, Name: name} }
func subIDKey(id string) qmgr.Key   { return qmgr.Key{Class: classSubID, Name: strings.ToUpper(id)} }

// objects returns the keys of the subscription and its queue, with their definitions.
func (u *unloadedSub) objects() ([]qmgr.Key, []*objdef.Def) {
	if u.queue == nil {
		return []qmgr.Key{subKey(u.sub.Name)}, []*objdef.Def{u.sub}
	}
	return []qmgr.Key{queueKey(u.queue.Name), subKey(u.sub.Name)}, []*objdef.Def{u.queue, u.sub}
}

func (p *parts) add(u *unloadedSub) {
	keys, _ := u.objects()
	for _, k := range append(keys, subIDKey(u.sub.Get("SUBID"))) {
		p.unloaded[k] = u
	}
}

// split keeps the subscriptions among the definitions, and returns the others.
func (p *parts) split(definitions map[qmgr.Key]*objdef.Def) map[qmgr.Key]*objdef.Def {
	p.unloaded = map[qmgr.Key]*unloadedSub{}
	for k, d := range definitions {
		if k.Class == objdef.ClassSub && k.Name != qmgr.TemplateSub {
			p.add(&unloadedSub{d, definitions[queueKey(objdef.ManagedQueue(d))]})
		}
	}
	others := map[qmgr.Key]*objdef.Def{}
	for k, d := range definitions {
		if p.unloaded[k] == nil {
			others[k] = d
		}
	}
	return others
}

// definitions returns the unloaded definitions of a class.
func (p *parts) definitions(class objdef.Class) (defs []*objdef.Def) {
	for k, u := range p.unloaded {
		switch {
		case k.Class != class:
		case class == objdef.ClassSub:
			defs = append(defs, u.sub)
		default:
			defs = append(defs, u.queue)
		}
	}
	return defs
}

// loadFor makes room, and loads every subscription whose name, SUBID or managed queue occurs in a command.
func (s *Scratch) loadFor(ctx context.Context, c *attr.Command) error {
	if len(s.parts.loaded) >= s.PartSize {
		for _, name := range s.parts.loaded {
			if err := s.unload(ctx, name); err != nil {
				return err
			}
		}
		s.parts.loaded = nil
	}
	words := []string{c.Name}
	for _, p := range c.Params {
		words = append(words, p.Val)
	}
	if template := s.m.Lookup(objdef.ClassSub, qmgr.TemplateSub); template != nil {
		words = append(words, template.Def().Get("DEST"))
	}
	for i := 0; i < len(words); i++ {
		for _, k := range []qmgr.Key{subKey(words[i]), queueKey(words[i]), subIDKey(words[i])} {
			if u := s.parts.unloaded[k]; u != nil {
				if err := s.load(ctx, u); err != nil {
					return err
				}
				words = append(words, u.sub.Get("DEST")) // it can be the managed queue of another
			}
		}
	}
	return nil
}

func (s *Scratch) load(ctx context.Context, u *unloadedSub) error {
	keys, defs := u.objects()
	for _, k := range append(slices.Clip(keys), subIDKey(u.sub.Get("SUBID"))) {
		delete(s.parts.unloaded, k)
	}
	s.parts.loaded = append(s.parts.loaded, u.sub.Name)
	change := s.m.Catalog().Begin()
	defer change.End()
	objects, err := change.Latch(ctx, keys...)
	if err != nil {
		return err
	}
	for i, o := range objects {
		change.Put(o, defs[i])
	}
	return change.Commit(ctx)
}

func (s *Scratch) unload(ctx context.Context, name string) error {
	sub := s.m.Lookup(objdef.ClassSub, name)
	if sub == nil || name == qmgr.TemplateSub {
		return nil
	}
	u := &unloadedSub{sub: sub.Def()}
	if queue := s.m.Lookup(objdef.ClassQueue, objdef.ManagedQueue(u.sub)); queue != nil {
		u.queue = queue.Def()
	}
	keys, _ := u.objects()
	change := s.m.Catalog().Begin()
	defer change.End()
	objects, err := change.Latch(ctx, keys...)
	if err != nil {
		return err
	}
	for _, o := range slices.Backward(objects) {
		change.Drop(o)
	}
	s.parts.add(u)
	return change.Commit(ctx)
}
