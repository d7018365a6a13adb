package replica

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
)

// fault disturbs a group under load. It leaves all instances started and connected, but not necessarily in sync.
type fault func(l *load, rnd *rand.Rand)

// victim is the active instance half of the time.
func (g *group) victim(rnd *rand.Rand) *instance {
	if m := g.awaitActive(); rnd.IntN(4) == 0 {
		return m.in
	}
	return g.all[rnd.IntN(groupSize)]
}

func (in *instance) cutPowerRandomly(rnd *rand.Rand) {
	in.cutPower([]crashfs.Keep{crashfs.None, crashfs.Random, crashfs.Random}[rnd.IntN(3)], rnd.Uint64())
}

// cutAllPower takes the disks away before any instance can react.
func (g *group) cutAllPower(rnd *rand.Rand) {
	for _, in := range g.all {
		in.disk.CrashAt(1)
	}
	for _, in := range g.all {
		in.cutPowerRandomly(rnd)
	}
}

func killOne(l *load, rnd *rand.Rand) {
	in := l.g.victim(rnd)
	in.kill()
	in.start()
}

// cutPowerAtAWrite hits appends and checkpoints, since segments are small.
func cutPowerAtAWrite(l *load, rnd *rand.Rand) {
	in := l.g.victim(rnd)
	in.disk.CrashAt(1 + rnd.IntN(150))
	l.g.await("the power cut", in.disk.Dead)
	in.cutPowerRandomly(rnd)
	in.start()
}

func cutPowerOnAll(l *load, rnd *rand.Rand) {
	l.g.cutAllPower(rnd)
	l.g.start()
}

// cutPowerInASnapshot lets an instance fall behind the retained log, and cuts its power while it catches up.
func cutPowerInASnapshot(l *load, rnd *rand.Rand) {
	g := l.g
	g.awaitQuorum()
	in := g.victim(rnd)
	in.kill()
	l.awaitCommits(250)
	in.disk.CrashAt(1 + rnd.IntN(50))
	in.start()
	g.await("the power cut", in.disk.Dead)
	in.cutPowerRandomly(rnd)
	in.start()
}

func loseADisk(l *load, rnd *rand.Rand) {
	l.g.awaitQuorum()
	in := l.g.victim(rnd)
	in.loseDisk()
	in.start()
}

func damageAFile(l *load, rnd *rand.Rand) {
	l.g.awaitQuorum()
	in := l.g.victim(rnd)
	in.kill()
	files := in.files()
	in.damage(files[rnd.IntN(len(files))], damages[rnd.IntN(len(damages))], rnd)
	in.start()
}

// partition cuts an instance off until the others have committed without it.
func (l *load) partition(in *instance, outbound, inbound bool) {
	l.g.awaitQuorum()
	l.g.isolate(in, outbound, inbound)
	l.awaitCommits(30)
	l.g.net.heal()
}

func partitionOne(l *load, rnd *rand.Rand) {
	direction := rnd.IntN(3)
	l.partition(l.g.victim(rnd), direction != 0, direction != 1)
}

// cutOneLink leaves a third instance that both sides can reach.
func cutOneLink(l *load, rnd *rand.Rand) {
	g := l.g
	g.awaitQuorum()
	in := g.victim(rnd)
	other := g.others(in)[rnd.IntN(2)]
	g.note("%s and %s cannot reach each other", in.name, other.name)
	g.net.drop(in, other)
	g.net.drop(other, in)
	g.awaitTimeouts(other, 2)
	l.awaitCommits(10)
	g.net.heal()
}

// pauseActive stops the timers and the network of the active instance. Its clients go on, as they do after SIGCONT.
func pauseActive(l *load, _ *rand.Rand) {
	in := l.g.awaitQuorum().in
	in.clock.paused.Store(true)
	defer in.clock.paused.Store(false)
	l.g.isolate(in, true, true)
	l.awaitCommits(30)
	l.g.net.heal()
}

// skewClocks sets the clocks hours apart, and lets them run at different rates.
func (g *group) skewClocks() {
	g.alpha.clock.offset, g.alpha.clock.rate = -5*time.Hour, 0.96
	g.gamma.clock.offset, g.gamma.clock.rate = 30*time.Hour, 1.04
}

// runFaults applies count faults, each kind equally often. A group gets a limited number, which keeps its history small.
func runFaults(t *testing.T, count int, dataSurvives bool, kinds ...fault) {
	const perGroup = 20
	rnd := newRand(t)
	var plan []fault
	for len(plan) < count {
		for _, i := range rnd.Perm(len(kinds)) {
			plan = append(plan, kinds[i])
		}
	}
	for at := 0; at < count && !t.Failed(); at += perGroup {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGroup(t)
				g.skewClocks()
				g.start()
				l := g.startLoad(rnd.Uint64())
				for _, inject := range plan[at:min(at+perGroup, count)] {
					l.awaitCommits(10)
					inject(l, rnd)
				}
				l.awaitCommits(10)
				if dataSurvives && strings.Contains(g.log.String(), "AMQ3207W") {
					t.Error("a power cut was taken for a copy")
				}
				if l.check(); dataSurvives {
					g.requireIntact(g.all...)
				}
			})
		})
	}
}

func TestCrashRandomFaults(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	runFaults(t, rounds(9, 500), false, killOne, cutPowerAtAWrite, cutPowerOnAll, cutPowerInASnapshot, loseADisk, damageAFile,
		partitionOne, cutOneLink, pauseActive)
}

// A power cut must never look like damage: all three instances would discard their data.
func TestCrashPowerCuts(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	runFaults(t, rounds(6, 120), true, cutPowerAtAWrite, cutPowerOnAll, cutPowerInASnapshot)
}

// While alpha's store is converted and the others join.
func TestCrashWhileForming(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const writes = 130 // more than forming takes on any instance
	rnd, step := newRand(t), rounds(writes/3, 1)
	for _, victim := range []int{0, 1} {
		for at := 1 + rnd.IntN(step); at <= writes && !t.Failed(); at += step {
			t.Run(fmt.Sprintf("instance %d write %d", victim, at), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					g := newGroup(t)
					want, in := g.alpha.fillOrdinaryStore(100, 30_000), g.all[victim]
					in.disk.CrashAt(at)
					g.start()
					g.await("the power cut or the group", func() bool { return in.disk.Dead() || in.status().Quorum == groupSize })
					if rnd.IntN(2) == 0 {
						in.cutPowerRandomly(rnd)
					} else {
						g.cutAllPower(rnd)
					}
					g.start()
					g.requireQueued(want)
					g.requireEqualStores()
					g.requireIntact(g.all...)
				})
			})
		}
	}
}

func TestCrashPartitions(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.skewClocks()
		g.start()
		l := g.startLoad(newRand(t).Uint64())
		for range rounds(1, 3) {
			for _, direction := range [][2]bool{{true, true}, {true, false}, {false, true}} {
				active := g.awaitQuorum().in
				for _, in := range append(g.others(active), active) {
					l.partition(in, direction[0], direction[1])
				}
			}
		}
		l.check()
		g.requireIntact(g.all...)
	})
}
