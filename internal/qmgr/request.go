package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/command"
)

// Request is a command in execution, as a handler in another package sees it.
type Request struct{ x *exec }

// Command returns the parsed command.
func (r *Request) Command() *attr.Command { return r.x.c }

// Manager returns the queue manager that runs the command.
func (r *Request) Manager() *Manager { return r.x.m }

// Context ends when the caller stops waiting.
func (r *Request) Context() context.Context { return r.x.ctx }

// Identity returns the user who issued the command.
func (r *Request) Identity() auth.Identity { return r.x.id }

// List is Manager.List without the objects that the user may not display.
func (r *Request) List(pattern string, classes ...Class) []*Object {
	return r.x.list(pattern, classes...)
}

// Find returns an object once any change to it is complete, or the reply for a missing object.
func (r *Request) Find(c Class, name string) (*Object, *attr.Reply) { return r.x.find(c, name) }

// Require returns a refusal if the user lacks an authority over an object, otherwise nil.
func (r *Request) Require(objType, name string, a auth.Auth) *attr.Reply {
	if r.x.id.Admin {
		return nil
	}
	return r.x.requireNeed(&access.Need{Type: objType, Name: name, Auth: a})
}

// SubName returns the subscription that the command identifies by name or by SUBID.
func (r *Request) SubName() (string, *attr.Reply) { return r.x.subName() }

// Success returns the command's own success message.
func (r *Request) Success(inserts ...string) *attr.Reply { return r.x.success(inserts...) }

// RaiseRefresh raises the Refresh Object event of a definition in the name of the command's user.
func (r *Request) RaiseRefresh(c Class, d *Def) {
	r.x.m.events.Refreshed(r.x.eventSource(), c, d)
}

// Builtin runs the core's handler for the command. The caller must return the result, which is nil if a change was
// submitted.
func (r *Request) Builtin() *attr.Reply { return r.x.builtin() }

// Key names an object, which need not exist.
type Key struct {
	Class Class
	Name  string
}

// Keys returns the keys of a class that begin with a prefix, including those whose DEFINE is not yet durable.
func (r *Request) Keys(c Class, prefix string) []Key {
	var keys []Key
	for _, k := range r.x.m.keysOf(c, prefix) {
		keys = append(keys, Key{k.class, k.name})
	}
	return keys
}

// Change is an atomic change of definitions. It is discarded unless the handler calls Submit.
type Change struct {
	x       *exec
	u       *unit
	objects []*Object
}

// Change latches objects until the command completes. ok is the reply once the change is durable. A handler calls it at
// most once.
func (r *Request) Change(ok *attr.Reply, keys ...Key) (*Change, *attr.Reply) {
	list := make([]key, len(keys))
	for i, k := range keys {
		list[i] = key{k.Class, k.Name}
	}
	objects, err := r.x.m.latch(r.x.ctx, r.x.p, list...)
	if err != nil {
		return nil, command.Interrupted(err)
	}
	return &Change{r.x, r.x.p.newUnit(ok), objects}, nil
}

// Objects returns the latched objects in the order of their keys. One that does not exist has a nil Def.
func (c *Change) Objects() []*Object { return c.objects }

// Put stores a definition.
func (c *Change) Put(o *Object, d *Def) { c.x.m.putObject(c.u, o, d) }

// Drop deletes an object.
func (c *Change) Drop(o *Object) { c.x.m.dropObject(c.u, o) }

// SetAuthority adds authorities to an authority record and removes others. It returns nil or a refusal.
func (c *Change) SetAuthority(o *Object, add, remove map[string]bool) *attr.Reply {
	return c.x.changeAuthrec(c.u, o, add, remove)
}

// Empty reports whether nothing has been put or dropped.
func (c *Change) Empty() bool { return len(c.u.swap) == 0 }

// Submit passes the change to the store. The handler must return the result.
func (c *Change) Submit() *attr.Reply { return c.x.submit(c.u) }
