package group_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/mq"
)

func TestSharedGets(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a, b := startPair(t, node.Config{})
	for name, test := range map[string]func(*testing.T, *member, *member){
		"browse lock": browseLock, "clear of a deep queue": clearDeepQueue, "claims ahead hide nothing": claimsAheadHideNothing,
		"lost race with a lost reply": lostRace, "proposals": proposalsOfGets, "selector on headers": selectorOnHeaders,
		"delivered messages do not count": deliveredMessagesDoNotCount, "CMDSCOPE authority": authorityAtTheTarget,
		"own puts": getOwnPuts, "detached gets": detachedGets,
	} {
		t.Run(name, func(t *testing.T) { test(t, a, b) })
	}
}

func browseLock(t *testing.T, a, b *member) {
	a.share("LOCKED", "")
	for _, end := range []int32{mqi.MQGMO_MSG_UNDER_CURSOR, mqi.MQGMO_MSG_UNDER_CURSOR | mqi.MQGMO_SYNCPOINT, mqi.MQGMO_UNLOCK, mqi.MQGMO_BROWSE_NEXT, 0} {
		a.Put("LOCKED", "one")
		c, h, _ := a.openDirect(t, "LOCKED", mqi.MQOO_INPUT_SHARED|mqi.MQOO_BROWSE)
		get := func(options int32) error {
			md := mqi.DefaultMD()
			_, _, err := c.Get(t.Context(), h, &md, &mqi.GMO{Version: 1, Options: options}, 100)
			return err
		}
		check(t, get(mqi.MQGMO_BROWSE_FIRST|mqi.MQGMO_LOCK))
		check(t, get(mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR|mqi.MQGMO_LOCK))
		wantTexts(t, append(a.Drain("LOCKED"), b.Drain("LOCKED")...))
		if end == 0 {
			check(t, c.Close(t.Context(), h, mqi.MQCO_NONE))
		} else {
			equal(t, get(end) != nil, end == mqi.MQGMO_BROWSE_NEXT)
		}
		if check(t, c.Commit(t.Context())); end&mqi.MQGMO_MSG_UNDER_CURSOR == 0 {
			equal(t, b.open(t, "LOCKED", mq.InputShared).get(mq.GetOptions{}).BackoutCount, 0)
		}
		equal(t, b.Depth("LOCKED"), 0)
	}
}

func getOwnPuts(t *testing.T, a, b *member) {
	a.share("OWN", "")
	c := a.open(t, "OWN", mq.InputShared|mq.Output)
	for _, commit := range []bool{true, false} {
		(*a.faults.endWatch.Load())() // a learns of the next put late
		b.Put("OWN", "committed")
		for _, text := range []string{"own", "left"} {
			check(t, c.q.Put(t.Context(), mq.NewMessage([]byte(text)), mq.PutOptions{Syncpoint: true}))
		}
		got := []string{string(c.get(mq.GetOptions{Syncpoint: true}).Body), string(c.get(mq.GetOptions{Syncpoint: true}).Body)}
		wantTexts(t, got, "committed", "own")
		wantTexts(t, b.Drain("OWN"))
		if commit {
			check(t, c.Commit(t.Context()))
			wantTexts(t, b.Drain("OWN"), "left")
		} else {
			check(t, c.Backout(t.Context()))
			wantTexts(t, b.Drain("OWN"), "committed")
		}
	}
}

func detachedGets(t *testing.T, a, b *member) {
	a.share("DETACHED", "")
	a.Put("DETACHED", "one", "two", "three")
	c, h, _ := a.openDirect(t, "DETACHED", mqi.MQOO_INPUT_SHARED)
	var units []*qmgr.Detached
	for range 3 {
		md := mqi.DefaultMD()
		_, _, err := c.Get(t.Context(), h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_SYNCPOINT}, 100)
		check(t, err)
		d, err := c.Detach()
		check(t, err)
		units = append(units, d)
	}
	check(t, c.CommitDetached(units[2], units[0]))
	wantTexts(t, b.Drain("DETACHED"))
	check(t, c.BackoutDetached(units[1]))
	wantTexts(t, b.Drain("DETACHED"), "two")
}

func clearDeepQueue(t *testing.T, a, b *member) {
	a.share("DEEP", "MAXDEPTH(20000)")
	for range 2 {
		a.Put("DEEP", numbered(5250)...)
	}
	a.MQSC("CLEAR QLOCAL(DEEP)")
	equal(t, b.Depth("DEEP"), 0)
	equal(t, a.service.Manager().Discards().Count(discard.Cleared), 10500)
	a.Put("DEEP", "purged")
	a.MQSC("DELETE QLOCAL(DEEP) PURGE")
	equal(t, a.service.Manager().Discards().Count(discard.QueueDeleted), 1)
}

func claimsAheadHideNothing(t *testing.T, a, b *member) {
	for i, other := range []*member{a, b} {
		queue := fmt.Sprint("AHEAD", i)
		a.share(queue, "")
		a.Put(queue, numbered(30)...)
		batcher, reader := a.open(t, queue, mq.InputShared), other.open(t, queue, mq.InputShared)
		for range 6 {
			batcher.get(mq.GetOptions{Syncpoint: true})
		}
		for _, want := range numbered(30)[6:] {
			m := reader.get(mq.GetOptions{})
			equal(t, fmt.Sprint(string(m.Body), "/", m.BackoutCount), want+"/0")
		}
		check(t, batcher.Backout(t.Context()))
		wantTexts(t, other.Drain(queue), numbered(6)...)
	}
}

func lostRace(t *testing.T, a, b *member) {
	a.share("RACED", "")
	slow, fast := a.open(t, "RACED", mq.InputShared), b.open(t, "RACED", mq.InputShared)
	a.Put("RACED", "lost", "next", "won")
	for _, want := range []string{"next", "won"} {
		a.faults.once("/lost/", func(tx *txn) (*clientv3.TxnResponse, error) {
			if want == "next" && fast.tryGet(mq.GetOptions{}) != nil {
				t.Error("the other member got nothing")
			}
			_, _ = tx.apply()
			return nil, errInjected
		})
		equal(t, string(slow.get(mq.GetOptions{}).Body), want)
	}
}

// proposals counts the members' etcd transactions during a call.
func proposals(members []*member, during func()) (n float64) {
	for _, m := range members {
		n -= float64(m.service.Stats().Proposals)
	}
	during()
	for _, m := range members {
		n += float64(m.service.Stats().Proposals)
	}
	return n
}

// getBatches gets n messages, outside syncpoint if batch is 1.
func (a *app) getBatches(n, batch int) {
	for i := 1; i <= n; i++ {
		if a.get(mq.GetOptions{Syncpoint: batch > 1}); batch > 1 && i%batch == 0 {
			check(a.t, a.Commit(a.t.Context()))
		}
	}
}

// The limits leave room for the blocks that expire on a slow machine.
func proposalsOfGets(t *testing.T, a, _ *member) {
	a.share("COUNTED", "")
	reader := a.open(t, "COUNTED", mq.InputShared)
	for batch, limit := range map[int]float64{1: 1.1, 50: 0.5} {
		a.Put("COUNTED", numbered(200)...)
		if each := proposals([]*member{a}, func() { reader.getBatches(200, batch) }) / 200; each > limit {
			t.Errorf("%.2f proposals per get in batches of %d", each, batch)
		}
	}
}

// A body is read only if it holds properties, and then without a quorum.
func selectorOnHeaders(t *testing.T, a, _ *member) {
	a.share("SELECTED", "")
	a.Put("SELECTED", slices.Repeat([]string{strings.Repeat("x", 8000)}, 20)...)
	for _, color := range []string{"blue", "red"} {
		m := persistent(strings.Repeat("x", 8000))
		check(t, m.Properties.Set("color", color))
		a.PutMessage("SELECTED", m)
	}
	a.faults.bodyReads.Store(0)
	a.openWith(t, "SELECTED", mq.InputShared, mq.OpenOptions{Selector: "color = 'red'"}).get(mq.GetOptions{})
	if reads, quorum := a.faults.bodyReads.Load(), a.faults.quorumReads.Load(); reads > 5 || quorum > 0 {
		t.Fatalf("%d bodies were read, %d of them from a quorum", reads, quorum)
	}
}

func deliveredMessagesDoNotCount(t *testing.T, a, b *member) {
	defineTraffic(a, b)
	a.MQSC("ALTER QLOCAL(%s) MAXDEPTH(1)", sharedXmitQ)
	for _, text := range numbered(3) {
		a.Put("NEXT", text)
		equal(t, string(b.Get("INBOX").Body), text)
	}
	for _, text := range numbered(3) { // each member replies to a message that it has not deleted yet
		b.Put("NEXT", text)
		a.Put("NEXT", string(a.Get("INBOX").Body))
		equal(t, string(b.Get("INBOX").Body), text)
	}
	wantTexts(t, a.Drain(sharedXmitQ))
}

func authorityAtTheTarget(t *testing.T, a, b *member) {
	a.MQSC("DEFINE QLOCAL(SCOPED) CMDSCOPE(*)")
	for _, m := range []*member{a, b} {
		m.MQSC("SET AUTHREC PROFILE(SCOPED) OBJTYPE(QUEUE) GROUP('ops') AUTHADD(CLR)")
	}
	clearAs := func(id auth.Identity) mqi.RC {
		c, _ := mqsc.ParseSource(&mqsc.Source{Text: "CLEAR QLOCAL(SCOPED) CMDSCOPE(QMG2)"})
		return mqi.RC(executor.For(a.service.Manager()).Execute(t.Context(), c, id).RC)
	}
	operator := auth.Identity{User: "op", Groups: []string{"ops"}}
	equal(t, clearAs(operator), mqi.MQRC_NOT_AUTHORIZED)
	equal(t, clearAs(auth.Identity{User: "op", Groups: []string{"mqm"}, Admin: true}), mqi.MQRC_NOT_AUTHORIZED)
	equal(t, clearAs(auth.System(a.Name)), 0)
	b.MQSC("SET AUTHREC PROFILE(SCOPED) OBJTYPE(QUEUE) PRINCIPAL('op') AUTHADD(CLR)")
	equal(t, clearAs(operator), 0)
}
