package flowrun

import (
	"fmt"
	"hash/fnv"

	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// thread implements flow.Watcher.
type thread struct {
	*runner
	flow, owner string
	busy        bool
	isTimer     bool // its owner is a TIMER node
	hasRun      bool
	lines       map[esql.Line]int64 // how often it has run each
	account
}

// Watch implements flow.Spy.
func (r *runner) Watch(flow, owner string) flow.Watcher {
	t := &thread{runner: r, flow: flow, owner: owner, lines: map[esql.Line]int64{}}
	t.isTimer = r.nodeOf(flow, owner).Type == "TIMER"
	r.mu.Lock()
	defer r.mu.Unlock()
	r.threads = append(r.threads, t)
	return t
}

// Begin lets a TIMER node fire only before the end of Spec.For, or only once without that, because the run would otherwise never end.
func (t *thread) Begin() {
	if t.isTimer && t.hasRun && t.clock.elapsed() >= t.For {
		<-t.ctx.Done()
	}
	t.awaitTurn(t.flow+" "+t.owner, true)
	t.busy, t.hasRun, t.account = true, true, account{frames: []*frame{{node: t.owner}}}
	if t.isTimer {
		t.add(&entry{head: t.flow + " " + t.owner + " fires"})
	}
}

func (t *thread) Resume() { t.awaitTurn(t.flow+" "+t.owner, false) }

func (t *thread) Finish() { t.busy = false }

func (t *thread) Endless(node string, err error) {
	t.fail(fmt.Errorf("flow %s does not end: node %s: %w", t.flow, node, err))
}

func (t *thread) Published(topic string, md *mqi.MD, data []byte) {
	t.addMessage("topic "+topic, *md, data)
}

func (t *thread) BackedOut() {
	if t.Steps != NoSteps {
		t.add(&entry{head: t.flow + " backs out"})
	}
}

// Prepare gives each run of a node a seed that depends on no other node.
func (t *thread) Prepare(node string, run *esql.Invocation) {
	key, seed := t.flow+" "+node, fnv.New64a()
	t.mu.Lock()
	t.seeds[key]++
	fmt.Fprint(seed, key, t.seeds[key])
	t.mu.Unlock()
	run.Seed, run.ProcessID, run.Spy = seed.Sum64(), 1, &module{thread: t, node: node, run: run, missed: map[esql.Miss]bool{}}
}

// module implements esql.Spy.
type module struct {
	*thread
	node   string
	run    *esql.Invocation
	missed map[esql.Miss]bool
	output []esql.Field // after the last statement
}

func (m *module) Prefix(uri string) string { return m.prefixes[uri] }

func (m *module) Ran(at esql.Line) {
	m.lines[at]++
	if m.Steps == ESQLSteps {
		m.accountStatement(at)
	}
}

// Missed warns once in a run for each place in the source. The account has the other paths that find nothing.
func (m *module) Missed(miss esql.Miss) {
	if m.missed[miss] {
		return
	}
	m.missed[miss] = true
	if !miss.Warning {
		m.accountMiss(miss)
		return
	}
	place := fmt.Sprintf("%s:%d:%d", miss.File, miss.Number, miss.Column)
	if miss.File == "" {
		place = "TRTEXT of " + m.node + place
	}
	m.mu.Lock()
	warned := m.warned[place]
	m.warned[place] = true
	m.mu.Unlock()
	if !warned {
		m.Note(m.flow, m.node, "path warning", place+": "+miss.Text)
	}
}
