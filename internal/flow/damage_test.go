package flow_test

import (
	"fmt"
	"regexp"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

type messageKey struct {
	queue store.QID
	seq   store.Seq
}

// damagedStore cannot read chosen messages until they are repaired.
type damagedStore struct {
	store.Store
	damaged sync.Map
	mu      sync.Mutex
	last    messageKey // that was read
	report  string     // how the store would name it
}

// checksumError passes store.IsDamage.
type checksumError struct{ error }

func (e checksumError) Unwrap() error    { return e.error }
func (checksumError) As(target any) bool { return fmt.Sprintf("%T", target) == "**store.corruption" }

func (s *damagedStore) AwaitsRepair(q store.QID, seq store.Seq) bool {
	_, damaged := s.damaged.Load(messageKey{q, seq})
	return damaged
}

func (s *damagedStore) Read(q store.QID, seq store.Seq) (store.Rec, error) {
	if s.AwaitsRepair(q, seq) {
		return store.Rec{}, checksumError{store.ErrCorrupt}
	}
	rec, err := s.Store.Read(q, seq)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last, s.report = messageKey{q, seq}, qmgr.StoreNames{}.Message(rec.Head)
	return rec, err
}

func (r *rig) useDamagedStore() *damagedStore {
	s := &damagedStore{Store: r.store}
	r.store = s
	r.restart()
	return s
}

// damage spoils the first record of a storage queue, and returns its description.
func (s *damagedStore) damage(r *rig, kind, when string) string {
	od := mqi.DefaultOD()
	od.ObjectName = "SYSTEM.BROKER.AGGR." + kind
	h, err := r.conn.Open(r.Context(), &od, mqi.MQOO_BROWSE|mqi.MQOO_INPUT_SHARED)
	r.check(err)
	request := mover.Request{Options: mqi.MQGMO_BROWSE_FIRST}
	if when == "discarded" { // as by --accept-loss
		request.Options = mqi.MQGMO_NO_SYNCPOINT
	}
	_, err = mover.Get(r.Context(), r.conn, h, request)
	r.check(err)
	s.mu.Lock()
	key, report := s.last, s.report
	s.mu.Unlock()
	if when != "discarded" {
		s.damaged.Store(key, true)
	}
	switch when {
	case "browsed":
		_, err = mover.Get(r.Context(), r.conn, h, request)
		r.equal("reason", int(mover.Reason(err)), mqi.MQRC_OBJECT_DAMAGED)
	case "stopped", "discarded":
		r.restart()
	}
	return report
}

func (s *damagedStore) repair(r *rig) {
	s.damaged.Clear()
	r.pass(2)
}

func TestDamagedState(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"running", "browsed", "stopped", "discarded"} {
		for _, mode := range []string{"YES", "NO"} {
			testDamagedState(t, when, mode)
		}
		scenario(t, when+"/an unknown reply outlives its timer", func(r *rig) {
			disk := r.useDamagedStore()
			r.pair(0, 30)
			stray := r.stray()
			disk.damage(r, "TIMEOUT", when)
			r.pass(31)
			r.want("O.UNK", stray.body)
			disk.repair(r)
			r.finished()
		})
		scenario(t, when+"/replies are kept without a control record or a deadline", func(r *rig) {
			disk := r.useDamagedStore()
			r.pair(0, 0)
			r.start()
			disk.damage(r, "CONTROL", when)
			r.reply("ABC")
			r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)", "FORCED(1)")
			r.want("O.TMO", "A=a B=b C=c")
			r.logged("BIP4430")
		})
	}
}

func testDamagedState(t *testing.T, when, mode string) {
	run := func(kind, name string, test func(*rig, *damagedStore)) {
		scenario(t, fmt.Sprintf("%s/TRANMODE %s/%s/%s", when, mode, kind, name), func(r *rig) {
			disk := r.useDamagedStore()
			r.pair(60, 0, "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) TRANMODE("+mode+")")
			r.start()
			r.reply("AB")
			id := regexp.MustCompile(`[0-9A-F]{48}`).FindString(r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)"))
			r.contains(disk.damage(r, kind, when), id+")")
			test(r, disk)
		})
	}
	for kind, intact := range map[string]string{"REPLY": "B=b C=c", "CONTROL": "A=a B=b C=c", "REQUEST": "A=a B=b", "TIMEOUT": "A=a B=b"} {
		run(kind, "times out with the intact replies", func(r *rig, disk *damagedStore) {
			if kind == "TIMEOUT" {
				r.drain("R.C")
			} else {
				r.reply("C")
			}
			r.start()
			r.reply("CBA")
			r.want("O.OUT", "C=c B=b A=a")
			r.want("O.TMO")
			r.pass(61)
			r.want("O.TMO", intact)
			if kind == "REQUEST" {
				r.want("O.UNK", replyBody("C"))
			}
			r.mqsc("DISPLAY AGGRSTATUS(T) ALL", "OPEN(0)", "TIMEDOUT(1)", "TMOQDEPTH(0)")
			disk.repair(r)
			r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(DISCARD)")
			r.finished()
		})
		if when == "discarded" {
			continue
		}
		run(kind, "is repaired before the last reply", func(r *rig, disk *damagedStore) {
			disk.repair(r)
			r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN) ALL", "STATE(OPEN)", "RECVD(2)", "LOST(0)")
			r.reply("C")
			r.want("O.OUT", "A=a B=b C=c")
			r.finished()
		})
		if kind == "REQUEST" {
			continue
		}
		for _, restart := range []bool{false, true} {
			run(kind, fmt.Sprint("is repaired after it, restart ", restart), func(r *rig, disk *damagedStore) {
				r.reply("C")
				disk.damaged.Clear()
				if restart {
					r.restart()
				}
				r.pass(2)
				r.want("O.OUT", "A=a B=b C=c")
				r.pass(61)
				r.finished()
			})
		}
	}
}

func TestFailedStartNeedsAttention(t *testing.T) {
	scenario(t, "until the flow starts", func(r *rig) {
		r.pair(0, 0)
		r.put("SYSTEM.BROKER.AGGR.CONTROL", "\x02", func(md *mqi.MD) { md.Format = "QMGDAGGR" })
		r.restart()
		r.contains(r.findings(), "{flow FI Failed to start")
		r.equal("severe", r.examine()[0].Severe, true)
		r.mqsc("CLEAR QLOCAL(SYSTEM.BROKER.AGGR.CONTROL); START FLOW(FI); START FLOW(FO); STOP FLOW(FO)")
		r.equal("findings", r.findings(), "")
	})
}
