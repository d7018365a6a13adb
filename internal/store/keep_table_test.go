package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// savingWay is one of the ways in which a stop saves NPMCLASS(HIGH) messages.
type savingWay struct {
	name                string
	memory              int64
	inPlace, replicated bool
}

var savingWays = []savingWay{
	{name: "copied from memory", memory: 8 << 20},
	{name: "copied from the spill file", memory: 20 << 10},
	{name: "in place", memory: 20 << 10, inPlace: true},
	{name: "in the table", memory: 8 << 20, replicated: true},
}

// savingRig has NPMCLASS(HIGH) messages on queue 1, and others on queue 2.
type savingRig struct {
	*spillQueue
	way    savingWay
	log    *handLog // nil unless the store is replicated
	served Store
}

func newSavingRig(t *testing.T, way savingWay) *savingRig {
	base := newSpillRig(t, Options{MemoryLimit: way.memory, Clock: clock.NewFake(time.Unix(0, 0))})
	r := &savingRig{spillQueue: base.queue(1, 1), way: way}
	r.ok(r.s.requireFormat(formatKeptSpill))
	r.ok(r.s.Close(Immediate, nil))
	if way.replicated {
		r.ok(r.convert())
	}
	r.start()
	r.setClasses()
	r.fill(60, 3000)
	r.get(7)
	r.backOut(40, 250)
	r.queue(2, 2).fill(5, 3000)
	r.s.reviewSpace()
	return r
}

func (r *savingRig) start() {
	if r.log == nil {
		r.open()
		r.served = r.s
	} else {
		r.served = r.log.activateWith(ampleReplicaSpace())
		r.s = r.log.s
		r.ok(r.log.RestoreSaved(r.Context()))
	}
	if r.way.inPlace {
		r.s.vol.inPlaceFrom = smallInPlace
	}
}

func (r *savingRig) setClasses() {
	r.s.SetClass(1, High)
	r.s.SetClass(2, Normal)
}

// end closes the store. Preempt stands for a kill, and a start that fails has set no classes.
func (r *savingRig) end(mode StopMode) {
	r.ok(r.served.Close(mode, func(q QID) bool { return q != 2 }))
	if r.log != nil {
		r.ok(r.log.Close())
		r.log = &handLog{t: r.T, term: r.log.term, format: formatStaged, opt: r.opt}
	}
}

// convert turns an ordinary store into a replicated one, or the reverse.
func (r *savingRig) convert() error {
	if r.log != nil {
		err := Unreplicate(r.opt)
		if err == nil {
			r.log = nil
		}
		return err
	}
	err := Replicate(r.opt, Applied{Index: 1, Term: 1})
	if err == nil {
		r.log = &handLog{t: r.T, term: 1, format: formatStaged, opt: r.opt}
	}
	return err
}

// checkLedger requires a promise for exactly the messages of queue 1, and no charge that is left over.
func (r *savingRig) checkLedger() {
	r.Helper()
	r.setClasses()
	l := r.s.disk.refresh()
	if c := l.InProgress(); c != (space.Cost{Longest: c.Longest}) {
		r.Errorf("the ledger has unsettled work: %+v", c)
	}
	promised, want := l.Disk().Stop.Needed+l.Disk().StopPages, int64(len(r.seqs))*keptHeaderLen
	if promised < want || want == 0 && promised > 0 || r.s.vol.toKeep.messages != int64(len(r.seqs)) || r.s.Unsaved() != (want > 0) {
		r.Errorf("%d bytes are promised to %d messages, and there are %d", promised, r.s.vol.toKeep.messages, len(r.seqs))
	}
}

func TestEachWayToSaveAgainstEachEnd(t *testing.T) {
	ends := map[string]func(r *savingRig, full bool){
		"stop": func(r *savingRig, _ bool) {
			r.end(Immediate)
			if inPlace, _ := exists(r.disk, keptSpillPath(r.opt.Dir)); inPlace != r.way.inPlace {
				r.Errorf("the messages have stayed in place: %t", inPlace)
			}
		},
		"failed start": func(r *savingRig, _ bool) {
			r.end(Immediate)
			r.start()
			r.end(Immediate)
		},
		"conversion": func(r *savingRig, full bool) {
			r.end(Immediate)
			if full {
				r.disk.SetRoom(0)
			}
			if err := r.convert(); errors.Is(err, ErrFull) != full || err != nil && !full {
				r.Fatalf("the conversion has ended with %v", err)
			}
		},
		"kill": func(r *savingRig, _ bool) {
			r.end(Preempt)
			r.seqs = nil
		},
		"kill after a start": func(r *savingRig, _ bool) {
			r.end(Immediate)
			r.start()
			r.end(Preempt)
			r.seqs = nil
		},
	}
	for _, way := range savingWays {
		for name, end := range ends {
			for _, full := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %s, full disk: %t", way.name, name, full), func(t *testing.T) {
					t.Parallel()
					r := newSavingRig(t, way)
					r.checkLedger()
					if l := r.s.disk.refresh(); full && way.replicated { // its promise is only withheld from the store's own writers
						r.disk.SetRoom(l.Disk().ForStop())
					} else if full {
						r.disk.SetRoom(0)
					}
					end(r, full)
					r.start()
					r.checkAll()
					r.queue(2, 2).checkAll()
					r.checkLedger()
				})
			}
		}
	}
}
