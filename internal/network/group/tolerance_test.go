package group_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// waitUsable waits until the member can write to the group, which an open for input does.
func (m *member) waitUsable(t testing.TB, queue string) {
	t.Helper()
	testnet.Eventually(t, "an open on "+m.Name, func() bool { return m.tryOpen(t, queue, mq.InputShared) == nil })
}

// startsDespiteASharedDefinition runs a stopped member until it is ready, with a start-up script that needs the group.
func (m *member) startsDespiteASharedDefinition(t *testing.T) {
	t.Helper()
	stops := make(chan daemon.StopRequest, 1)
	check(t, daemon.Run(t.Context(), daemon.Options{Name: m.Name, DataDir: m.DataDir, Listen: m.Addr, Log: io.Discard, OpenGroup: group.Open,
		Scripts: []string{writeFile(t, "DEFINE QLOCAL(SCRIPTED) QSGDISP(SHARED) CFSTRUCT(APP) REPLACE\n")},
		Stops:   stops, Ready: func() { stops <- daemon.StopRequest{Mode: store.Immediate} }}))
}

func TestMemberWithoutAVoteLeavesAVoterThatHangs(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var net network
	var members []*member
	for n := range 4 {
		members = append(members, newMember(t, fmt.Sprint("QMG", n+1), node.Config{Advertise: testnet.FreeAddr(t)}, testnet.Options{}, members...))
		net.serve(t, members[n])
		members[n].Start()
	}
	waitVoting(t, members...)
	replica := members[slices.IndexFunc(members, func(m *member) bool { return !m.faults.Roles()[m.config.Instance].Votes })]
	replica.MQSC("DEFINE CFSTRUCT(APP) RECOVER(YES)")
	replica.share("Q", "")
	inUse := func() *member {
		endpoint := replica.faults.etcd(t).Endpoints()[0]
		return members[slices.IndexFunc(members, func(m *member) bool { return strings.HasSuffix(endpoint, m.config.Advertise) })]
	}
	hanging := inUse()
	net.isolated.Store(hanging)
	defer net.isolated.Store(nil)
	testnet.Eventually(t, "another voter", func() bool { return inUse() != hanging })
	replica.waitUsable(t, "Q")
}

func TestMembersDefragmentInTurn(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	var began [2]atomic.Bool
	end := make(chan struct{})
	finish := sync.OnceFunc(func() { close(end) })
	defer finish()
	a.faults.onShrink.Store(new(func() { began[0].Store(true); <-end }))
	testnet.Eventually(t, "the first member's turn", began[0].Load)
	before := a.faults.etcd(t)
	before.Close() // as a failover does, when the node stops answering
	testnet.Eventually(t, "a new client", func() bool { c, err := a.faults.Store.Client(); return err == nil && c != before })
	b.faults.onShrink.Store(new(func() { began[1].Store(true) }))
	goal := b.faults.measured.Load() + 3
	testnet.Eventually(t, "further measurements", func() bool { return b.faults.measured.Load() >= goal })
	equal(t, began[1].Load(), false)
	finish()
	testnet.Eventually(t, "the second member's turn", began[1].Load)
}
