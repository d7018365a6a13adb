package channels_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestKillAtEachStepOfABatch(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	p := newPairWith(t, testnet.Options{Process: true}, "SHORTTMR(0) BATCHSZ(2) BATCHINT(999999)")
	steps := []func() (rest []string){
		func() []string { // sent, not yet in doubt
			p.a.Put("R", "one")
			p.b.WaitFor(chstatus, "CURMSGS(1)")
			return []string{"two"}
		},
		func() []string { p.enterDoubt(false, "one", "two"); return nil },
		func() []string { p.enterDoubt(true, "one", "two"); return nil },
		func() []string { // committed at both ends
			p.a.Put("R", "one", "two")
			p.a.WaitDepth("B", 0)
			return nil
		},
	}
	for _, reach := range steps {
		for _, victims := range [][]*testnet.Node{{p.a}, {p.b}, {p.a, p.b}} {
			rest := reach()
			for _, n := range victims {
				n.Kill()
			}
			p.reconnect()
			p.b.Start()
			p.a.Start()
			p.a.Put("R", rest...)
			p.delivered("one", "two")
			p.transfer("still", "running")
		}
	}
}

// Each round puts a backlog, waits until a random part of it has crossed the link, and kills A, B, both or the link.
func TestRandomKillsDeliverOnceAndInOrder(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("small batches", func(t *testing.T) { killAtRandom(t, "BATCHSZ(3)", 60, testtier.Rounds(24, 1000)) })
	t.Run("default batches", func(t *testing.T) { killAtRandom(t, "", 2500, testtier.Rounds(4, 100)) })
}

func killAtRandom(t *testing.T, senderAttrs string, perRound, rounds int) {
	const wireSize = 480
	random := testnet.Rand(t)
	p := newPairWith(t, testnet.Options{Process: true}, "SHORTTMR(0) "+senderAttrs)
	all := numbered(rounds * perRound)
	for backlog := range slices.Chunk(all, perRound) {
		target := p.link.Bytes() + 1 + random.Int64N(int64(perRound*wireSize))
		p.a.Put("R", backlog...)
		for deadline := time.Now().Add(testnet.Timeout); p.link.Bytes() < target; time.Sleep(100 * time.Microsecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the channel did not recover before message %s", backlog[0])
			}
		}
		for _, n := range [][]*testnet.Node{{}, {p.a}, {p.b}, {p.a, p.b}}[random.IntN(4)] {
			n.Kill()
		}
		if p.a.Running() && p.b.Running() {
			p.link.Drop()
		}
		p.b.Start()
		p.a.Start()
	}
	p.delivered(all...)
	t.Logf("%d kills, %d messages; in-doubt batches: %d committed, %d backed out", rounds, len(all),
		strings.Count(p.a.Log(), "committed in-doubt"), strings.Count(p.a.Log(), "backed out in-doubt"))
}
