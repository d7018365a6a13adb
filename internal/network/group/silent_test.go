package group_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestGroupServesAfterEvictingASilentMember(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var links network
	var members []*member
	for i, name := range []string{"QMG1", "QMG2", "QMG3"} {
		members = append(members, newMember(t, name, node.Config{Advertise: testnet.FreeAddr(t)}, testnet.Options{}, members...))
		links.serve(t, members[i])
		members[i].Start()
	}
	waitVoting(t, members...)
	a, b, silent := members[0], members[1], members[2]
	a.MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	a.share("BULK", "")
	a.share("Q", "")
	writer := a.open(t, "BULK", mq.Output)

	links.isolated.Store(silent)
	for range 24 { // more than the sockets hold
		check(t, writer.put(500_000))
	}
	_, err := a.faults.etcd(t).Delete(t.Context(), "qsg/QSG1/v/active/"+silent.Name) // as when its lease ends
	check(t, err)
	if _, err := node.Evict(t.Context(), a.config, silent.Name); err != nil {
		t.Fatal(err)
	}
	testnet.Eventually(t, "one voter and a learner", func() bool {
		roles := a.faults.Roles()
		return len(roles) == 2 && roles[a.config.Instance].Votes && !roles[b.config.Instance].Votes
	})
	waitJoined(t, a, b)
	a.Put("Q", "served")
	equal(t, string(b.Get("Q").Body), "served")
}
