package qmgr

import (
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// Def is an object's definition.
type Def = objdef.Def

// Class is a name space of objects.
type Class = objdef.Class

// The classes.
const (
	ClassQueue    = objdef.ClassQueue
	ClassTopic    = objdef.ClassTopic
	ClassSub      = objdef.ClassSub
	ClassChannel  = objdef.ClassChannel
	ClassClntconn = objdef.ClassClntconn
	ClassProcess  = objdef.ClassProcess
	ClassNamelist = objdef.ClassNamelist
	ClassAuthinfo = objdef.ClassAuthinfo
	ClassComminfo = objdef.ClassComminfo
	ClassListener = objdef.ClassListener
	ClassService  = objdef.ClassService
	ClassCFStruct = objdef.ClassCFStruct
	ClassQmgr     = objdef.ClassQmgr
	ClassChlauth  = objdef.ClassChlauth
	ClassAuthrec  = objdef.ClassAuthrec
)

// Key names an object, which need not exist.
type Key = catalog.Key

// Change is an atomic change of definitions.
type Change = catalog.Change[*Object]

// Transition is what a Change does to one object.
type Transition = catalog.Transition[*Object]

// Object is a catalog entry with its run-time state.
type Object struct {
	catalog.Entry

	made     atomic.Pointer[maker] // of a dynamic queue: who made it
	deleting atomic.Bool           // a DELETE is under way: no new handle may be made
	making   atomic.Bool           // a managed queue whose subscription is not durable yet: only its MQSUB may open it
	stopped  atomic.Bool           // of a server-connection channel: STOP CHANNEL, until START CHANNEL, over restarts

	standIn bool // represents a queue on another queue manager for one routed handle; not registered

	// Queue is set for local queues (QLOCAL); it lives as long as the object.
	Queue *Queue

	sub atomic.Pointer[pubsub.Sub] // a subscription's place in the topic tree

	// run is what a listener or service does now; nil until it was first started.
	run atomic.Pointer[hosted.State]
}

// DetachedObject wraps a definition that is not in the catalog, so that it can be displayed. As a queue it is empty.
func (m *Manager) DetachedObject(d *Def) *Object {
	o := &Object{Queue: &Queue{m: m, queueRun: resting}}
	o.Queue.obj = o
	o.InitDetached(d)
	return o
}

// CreatedBy reports whether a user created this dynamic queue since the queue manager started.
func (o *Object) CreatedBy(user string) bool { return o.made.Load().by(user) }

// RefuseOpens keeps applications from opening a queue that a change deletes, unless the change is aborted.
func (o *Object) RefuseOpens(change *Change) {
	o.deleting.Store(true)
	change.OnAbort(func() { o.deleting.Store(false) })
}
