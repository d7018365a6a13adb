package group_test

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// warns waits for a warning in the member's status that matches a pattern.
func (m *member) warns(t testing.TB, text string) {
	t.Helper()
	testnet.Eventually(t, "the warning "+text, func() bool {
		status, err := qmdir.StatusOf(t.Context(), m.DataDir, m.Name)
		return err == nil && slices.ContainsFunc(status.Warnings, regexp.MustCompile(text).MatchString)
	})
}

func putDuringDeletion(t *testing.T, a, b *member) {
	a.MQSC("DEFINE QMODEL(RACE) DEFTYPE(SHAREDYN) CFSTRUCT(APP)")
	owner := a.open(t, "RACE", mq.InputShared)
	name := owner.q.Name()
	writer := b.open(t, name, mq.Output)
	a.faults.once("/meta/queue", func(tx *txn) (*clientv3.TxnResponse, error) {
		if err := writer.send(persistent("late")); err != nil {
			t.Error(err)
		}
		return tx.apply()
	})
	wantReason(t, owner.q.Delete(t.Context(), false), mqi.MQRC_Q_NOT_EMPTY)
	wantTexts(t, a.Drain(name), "late")
	check(t, writer.put(1))
	check(t, a.open(t, name, mq.Output).q.Delete(t.Context(), true))
}

func nameClash(t *testing.T, a, b *member) {
	b.MQSC("DEFINE QLOCAL(CLASH)")
	b.Put("CLASH", "private")
	a.share("CLASH", "")
	b.warns(t, "queue CLASH cannot be opened")
	b.WaitLog("CLASH", "cannot have the same name")
	wantReason(t, b.tryOpen(t, "CLASH", mq.Output), mqi.MQRC_OBJECT_NOT_UNIQUE)
	a.MQSC("DELETE QLOCAL(CLASH)")
	wantTexts(t, b.Drain("CLASH"), "private")
}

func exportGroupObjects(t *testing.T, a, b *member) {
	a.MQSC("DEFINE QLOCAL(EXPORTED) QSGDISP(GROUP) MAXDEPTH(7)")
	a.MQSC("ALTER QLOCAL(EXPORTED) QSGDISP(COPY) MAXDEPTH(5000)")
	for _, all := range []bool{false, true} {
		var script strings.Builder
		check(t, export.Write(t.Context(), a.service.Manager(), &script, export.Options{All: all, Export: "object", Name: "EXPORTED"}))
		a.MQSC("DELETE QLOCAL(EXPORTED) QSGDISP(GROUP)")
		a.MQSC("%s", script.String())
		a.WaitFor("DISPLAY QLOCAL(EXPORTED) MAXDEPTH", "MAXDEPTH(5000)")
		b.WaitFor("DISPLAY QLOCAL(EXPORTED) MAXDEPTH", "MAXDEPTH(7)")
	}
}

func authorityToReplace(t *testing.T, a, _ *member) {
	a.MQSC("SET AUTHREC PROFILE(UNRELATED) OBJTYPE(QUEUE) PRINCIPAL('nobody') AUTHADD(CRT)")
	define := func(name string) mqi.RC {
		spec, _ := attr.LookupVerb("DEFINE", "QLOCAL")
		c := attr.Command{Verb: "DEFINE", Object: "QLOCAL", Kind: "QLOCAL", Name: name, Spec: spec,
			Params: []attr.Param{{Key: "QSGDISP", Val: "GROUP", HasValue: true}, {Key: "REPLACE", Val: "YES", HasValue: true}}}
		return mqi.RC(executor.For(a.service.Manager()).Execute(t.Context(), &c, auth.Identity{User: "nobody"}).RC)
	}
	equal(t, define("OWN"), 0)
	a.MQSC("DEFINE QLOCAL(GUARDED) QSGDISP(GROUP)\nDELETE QLOCAL(GUARDED) QSGDISP(COPY)")
	equal(t, define("GUARDED"), mqi.MQRC_NOT_AUTHORIZED)
}

func authorityToDisplay(t *testing.T, a, _ *member) {
	for _, want := range []mqi.RC{mqi.MQRC_NOT_AUTHORIZED, 0} {
		for _, text := range []string{"DISPLAY CFSTRUCT(*)", "DISPLAY CFSTRUCT(APP)", "DISPLAY CFSTATUS(*)", "DISPLAY GROUP"} {
			c, err := mqsc.ParseCommand(text)
			if err != nil {
				t.Fatal(err)
			}
			if got := mqi.RC(executor.For(a.service.Manager()).Execute(t.Context(), c, auth.Identity{User: "monitor"}).RC); got != want {
				t.Errorf("%s: reason %d, want %d", text, got, want)
			}
		}
		a.MQSC("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('monitor') AUTHADD(CONNECT,DSP)")
	}
}

// The second member is active but has no etcd node, as while it gives up its vote.
func TestLeaveKeepsTheOnlyCopyOfTheStore(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	etcd := a.faults.etcd(t)
	check(t, sharing.Enroll(t.Context(), etcd, sharing.Identity{Group: "QSG1", Name: "QMG2", Instance: "second"}))
	_, err := etcd.Put(t.Context(), "qsg/QSG1/v/active/QMG2", "process")
	check(t, err)
	a.WaitFor("DISPLAY GROUP", "QMNAME(QMG2)")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	a.faults.onReplicas = cancel
	if err := a.service.Leave(ctx, false); err == nil || !strings.Contains(err.Error(), "have not taken over") {
		t.Fatalf("got %v, want a refusal", err)
	}
}
