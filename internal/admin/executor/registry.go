package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Command is a handler that another package supplies. It takes precedence over the executor's own handler, which
// Request.Builtin still reaches.
type Command struct {
	Verb, Object string
	// Types restricts the handler: for CHANNEL to channels of these types, otherwise to these values of TYPE.
	Types []string
	// Run is called with no lock held, once the command's row in access.Commands allows it.
	// It returns the reply, or the result of Request.Submit.
	Run func(*Request) *attr.Reply
	// SelfContained promises that Run reads and changes only the objects that it latches, unless it first calls Request.RunAlone.
	// A Script may then overlap the command with others.
	SelfContained bool
}

// Check examines DEFINE, ALTER and DELETE for one class. old is nil for a new object, and next for a deleted one. The
// functions are optional. They run with the object latched, so they must not run commands.
type Check struct {
	Class objdef.Class
	// Validate returns a refusal, or nil. It sees the effect of all earlier commands of a script.
	Validate func(r *Request, old, next *objdef.Def) *attr.Reply
	// Concerns limits Validate to some changes, which lets the others overlap. It must read only its arguments.
	Concerns func(old, next *objdef.Def) bool
	// SelfContained promises that Validate reads only the object and its status, so that the command can still overlap others.
	SelfContained bool
	// Warn returns security warnings for the reply and the log. It must read only its arguments.
	Warn func(old, next *objdef.Def) []string
	// Remark returns other warnings for a successful reply. It must read only its arguments.
	Remark func(old, next *objdef.Def) []attr.Message
}

// Group is the part of a queue-sharing group that handles commands.
type Group interface {
	// Intercept answers the authorized commands that the group handles, and returns nil for others. It must call Request.RunAlone
	// before it reads or changes anything but the command's own private object.
	Intercept(r *Request) *attr.Reply
	// Try is Intercept for a command on a Scratch. It changes nothing in the group.
	Try(r *Request) *attr.Reply
	// Validate applies the group's rules to a new or changed definition.
	Validate(old, next *objdef.Def) *attr.Reply
}

// Registry holds what features add to the executor. It must not change once the queue manager is open.
type Registry struct {
	Commands []Command
	Checks   []Check
	Group    Group // nil outside a queue-sharing group
	// Inserts are the values of +WORD+ in names and addresses, by upper-case word. +QMNAME+ needs no entry.
	Inserts map[string]string

	scratch *Scratch // nil unless the queue manager is a copy

	once      sync.Once
	handlers  map[handlerKey]*Command
	duplicate error
}

type handlerKey struct{ verb, object, typ string }

// With returns the components of a queue manager that needs only some handlers.
func With(commands []Command) []qmgr.Component {
	return []qmgr.Component{&Registry{Commands: commands}}
}

// In returns the registry among the components of o. It adds one if there is none.
func In(o *qmgr.Options) *Registry {
	r := registryAmong(o.Components)
	if r == nil {
		r = &Registry{}
		o.Components = slices.Insert(slices.Clip(o.Components), 0, qmgr.Component(r))
	}
	return r
}

func registryAmong(components []qmgr.Component) *Registry {
	for _, c := range components {
		if r, ok := c.(*Registry); ok {
			return r
		}
	}
	return nil
}

// Add registers handlers.
func (r *Registry) Add(commands ...Command) { r.Commands = append(r.Commands, commands...) }

// AddChecks registers checks.
func (r *Registry) AddChecks(checks ...Check) { r.Checks = append(r.Checks, checks...) }

// Start implements qmgr.Component. It fails if two handlers claim the same command.
func (r *Registry) Start(context.Context, *qmgr.Manager) error {
	r.once.Do(r.index)
	return r.duplicate
}

// Stop implements qmgr.Component.
func (r *Registry) Stop(context.Context, store.StopMode) {}

func (r *Registry) index() {
	r.handlers = make(map[handlerKey]*Command, len(r.Commands))
	for i := range r.Commands {
		c := &r.Commands[i]
		types := c.Types
		if len(types) == 0 {
			types = []string{""}
		}
		for _, t := range types {
			k := handlerKey{c.Verb, c.Object, t}
			if r.handlers[k] != nil {
				r.duplicate = fmt.Errorf("two handlers for %s", strings.TrimSpace(c.Verb+" "+c.Object+" "+t))
			}
			r.handlers[k] = c
		}
	}
}

// handler returns the handler for a type, else the one for all types, else nil.
func (r *Registry) handler(verb, object, typ string) *Command {
	r.once.Do(r.index)
	return cmp.Or(r.handlers[handlerKey{verb, object, typ}], r.handlers[handlerKey{verb, object, ""}])
}
