package group_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// outage is a fault of one of three members.
type outage struct {
	*testing.T
	net             *network
	victim, witness *member
	pause           time.Duration
	long            bool // it lasts until the other two have dropped the victim and carried on
	progress        func()
}

var outages = []func(outage){outage.kill, outage.freeze, outage.partition, outage.fullDisk, outage.damagedCopy}

func (o outage) last() {
	if time.Sleep(o.pause); o.long {
		o.witness.WaitFor("DISPLAY GROUP", "STATUS(INACTIVE)")
		o.progress()
	}
}

func (o outage) kill() {
	o.victim.Kill()
	o.last()
	o.victim.Start()
}

func (o outage) freeze() {
	for _, pid := range []int{o.victim.etcdPID(o.T), pidOf(o.T, o.victim.Node)} {
		check(o, syscall.Kill(pid, syscall.SIGSTOP))
		defer syscall.Kill(pid, syscall.SIGCONT)
	}
	o.last()
}

func (o outage) partition() {
	o.net.isolated.Store(o.victim)
	defer o.net.isolated.Store(nil)
	o.last()
}

// fullDisk also makes etcd's next write fail, which its preallocated log would otherwise put off.
func (o outage) fullDisk() {
	pid := o.victim.etcdPID(o.T)
	if canMount() {
		defer o.victim.fillDisk(o.T)()
		o.victim.warns(o, "etcd is not running|disk is nearly full")
		defer o.victim.fillDisk(o.T)() // the reserve too
	}
	_ = unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{}, nil) // it may have failed already
	testnet.Eventually(o, "the failure of etcd", func() bool { return processField(pid, "VmRSS") == 0 })
	time.Sleep(o.pause)
}

func (o outage) damagedCopy() {
	pid := o.victim.etcdPID(o.T)
	o.victim.Kill()
	testnet.Eventually(o, "the end of etcd", func() bool { return processField(pid, "VmRSS") == 0 })
	check(o, os.RemoveAll(o.victim.config.Path("etcd.damaged")))
	if o.long {
		o.victim.alterCopy(o, "PAY-0100", "PAY-0900")
	} else {
		check(o, os.Truncate(o.victim.database(), 20000))
	}
	o.victim.Start()
	o.victim.waitForFile(o, "etcd.damaged")
}

// Leases really expire here, so the test runs alone.
func TestHistoriesUnderOutages(t *testing.T) {
	testtier.Long(t)
	if ranWithMounts(t) {
		return
	}
	t.Log("members have their own file systems:", canMount())
	seeds := testnet.Rand(t)
	for i := range testnet.Rounds(t, 1, 4) {
		random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		t.Run(fmt.Sprint("group", i), func(t *testing.T) {
			t.Parallel()
			runOutages(t, random)
		})
	}
}

func runOutages(t *testing.T, random *rand.Rand) {
	var net network
	var members []*member
	for n, name := range []string{"QMG1", "QMG2", "QMG3"} {
		c := node.Config{LeaseSeconds: testnet.Rounds(t, 5, 2), Advertise: testnet.FreeAddr(t)}
		members = append(members, newMember(t, name, c, onOwnDisk(t, name), members...))
		net.serve(t, members[n])
		members[n].Start()
	}
	waitVoting(t, members...)
	members[0].MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	defineWork(members[0])
	defineTraffic(members...)
	members[0].share("KEPT", "")
	members[0].Put("KEPT", "PAY-0100")
	runs, messages := testnet.Rounds(t, len(outages), 25), 0
	for run := range runs {
		victim, modelled := random.IntN(3), 0
		o := outage{t, &net, members[victim], members[(victim+1)%3], time.Duration(random.IntN(1500)) * time.Millisecond, run%4 != 3, nil}
		others := withTraffic(t, members, func() {
			modelled = runHistory(t, members, func(progress func()) {
				o.progress = progress
				outages[run%len(outages)](o)
				waitVoting(t, members...)
			})
		})
		t.Logf("run %d: %d and %d messages", run, modelled, others)
		messages += modelled + others
	}
	wantTexts(t, members[0].Drain("KEPT"), "PAY-0100")
	t.Logf("%d histories with %d messages are correct", runs, messages)
}
