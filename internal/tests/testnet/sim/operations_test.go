package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// operation is a fault, or something that an operator does. It includes its repair.
type operation struct {
	name    string
	applies func(*node) bool // called with world.mu held; nil for every queue manager
	claim   string           // operations with the same claim do not overlap on a queue manager
	planned bool             // it starts on a settled network, which gets no messages for quietTime
	drill   bool             // the network settles before and after it, and only its parts are disturbances
	traffic []traffic        // what a plan needs for the operation to matter
	run     func(action)
}

// disturbance is the record of an operation. Its effects can last until the end of its period.
type disturbance struct {
	name, claim     string
	node, other     *node
	subtree         []*node // node and its descendants
	from, to        *node   // the parents of a move
	period          int
	began, repaired time.Time
	object          string          // the queue or topic, for some operations
	mustSpread      bool            // a global clear has succeeded
	offRoutes       bool            // node passed nothing on for others
	parents         map[*node]*node // of all children, when it began
	replacement
}

// action is an operation in progress.
type action struct {
	*disturbance
	w     *world
	rand  *rand.Rand
	lasts time.Duration
}

func operationNames(lists ...[]operation) (names []string) {
	for _, o := range slices.Concat(lists...) {
		names = append(names, o.name)
	}
	return names
}

func operationNamed(name string) operation {
	all := slices.Concat(hostFaults, queueOperations, systemOperations, topicOperations, flowOperations, clusterOperations,
		hierarchyOperations, drills)
	return all[slices.IndexFunc(all, func(o operation) bool { return o.name == name })]
}

// operate starts the operation of a step, if it applies to any queue manager.
func (w *world) operate(s step) {
	o, r := operationNamed(s.operation), newRand(s.seed)
	if o.planned || o.drill {
		w.settle()
	}
	for i := range w.nodes {
		n := w.nodes[(s.node+i)%len(w.nodes)]
		d := w.begin(o, n, pick(r, n.others()...))
		if d == nil {
			continue
		}
		w.trace("operation on %s: %s", n, o.name)
		a := action{d, w, r, s.lasts}
		if o.drill {
			o.run(a)
			w.settle()
			return
		}
		w.spawn(func() {
			o.run(a)
			a.end()
		})
		time.Sleep(time.Microsecond) // it begins before the next step's bursts
		if o.planned {
			time.Sleep(quietTime)
		}
		return
	}
}

// begin returns nil if the operation cannot run on n now.
func (w *world) begin(o operation, n, other *node) *disturbance {
	w.mu.Lock()
	defer w.mu.Unlock()
	claimed := slices.ContainsFunc(w.disturbances, func(d *disturbance) bool {
		return o.claim != "" && d.claim == o.claim && d.node == n && d.repaired.IsZero()
	})
	if claimed || o.applies != nil && !o.applies(n) {
		return nil
	}
	d := &disturbance{name: o.name, claim: o.claim, node: n, other: other, subtree: w.nodesWhere(n.isAbove), period: w.period}
	d.began, d.offRoutes, d.parents = time.Now(), n.isOffRoutes(), w.currentParents()
	if !o.drill {
		w.disturbances = append(w.disturbances, d)
	}
	return d
}

// part records that an operation includes another disturbance. The caller causes it, and calls end.
func (a action) part(name string, n *node) action {
	a.disturbance = a.w.begin(operation{name: name}, n, a.node)
	return a
}

func (a action) end() { a.w.locked(func() { a.repaired = time.Now() }) }

// once runs a command that needs no repair. The queue manager may be down, or refuse it.
func (a action) once(command string) { _ = a.node.try(command) }

// change runs a command, and undoes it later if it may have had an effect.
func (a action) change(command string, undo ...string) {
	err := a.node.try(command)
	if err == nil || err == errInterrupted {
		time.Sleep(a.lasts)
		a.node.insist(undo...)
	}
}

// define creates an object for a while.
func (a action) define(object, attrs string) {
	a.change("DEFINE "+object+" "+attrs, "DELETE "+object+" IGNSTATE(YES)")
}

// block makes a queue unavailable for a while.
func (a action) block(queue string) {
	ways := [][2]string{{"PUT(DISABLED)", "PUT(ENABLED)"}, {"GET(DISABLED)", "GET(ENABLED)"}, {"MAXDEPTH(3)", "MAXDEPTH(5000)"}}
	way := pick(a.rand, ways...)
	a.object = queue
	a.change("ALTER QLOCAL("+queue+") "+way[0], "ALTER QLOCAL("+queue+") "+way[1])
}
