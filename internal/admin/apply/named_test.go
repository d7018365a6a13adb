package apply_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestPruneSparesWhatASparedObjectNames(t *testing.T) {
	n := start(t)
	saved := export(n)
	n.MQSC(`DEFINE QLOCAL(BILLING) BOQNAME(BACKOUT) PROCESS(P); DEFINE QALIAS(BACKOUT) TARGET(FAR); DEFINE PROCESS(P) APPLICID('p')
DEFINE QREMOTE(FAR) RNAME(UNUSED) RQMNAME(THERE); DEFINE QLOCAL(THERE) USAGE(XMITQ); DEFINE QLOCAL(UNUSED)
DEFINE TOPIC(T) TOPICSTR('t'); DEFINE QALIAS(SYSTEM.MINE) TARGTYPE(TOPIC) TARGET(T); DEFINE QLOCAL(T)`)
	c := n.Connect()
	q, err := c.Open(t.Context(), "BILLING", mq.InputShared|mq.Output)
	must(t, err)
	_, err = c.Subscribe(t.Context(), mq.SubOptions{Topic: "orders", Name: "APP", Durable: true, Queue: q})
	must(t, err)
	must(t, c.Disconnect(t.Context()))

	contains(t, mustApply(t, n, saved, true), "DELETE QLOCAL('UNUSED')", "DELETE QLOCAL('T')", "Commands run: 2.",
		"because SUB(APP) names it in DEST", "because QREMOTE(FAR) names it in RQMNAME", "because QALIAS(SYSTEM.MINE) names it in TARGET")
	must(t, n.Connect().Publish(t.Context(), "orders", mq.NewText("x"), mq.PubOptions{}))
	n.WaitDepth("BILLING", 1)
	n.Drain("BILLING")
	contains(t, n.Apply(saved+"DELETE QLOCAL(BILLING)", apply.DryRun, true).Script(), "the files delete it, but SUB(APP) names it in DEST")
}

func TestForceOfTheFilesReachesThePlanAndItsUndo(t *testing.T) {
	n := start(t)
	const script = "DEFINE QLOCAL(BLUE); DEFINE QLOCAL(GREEN); DEFINE QALIAS(LIVE) TARGET(BLUE)\n"
	const move = "ALTER QALIAS(LIVE) TARGET(GREEN)"
	n.MQSC(script)
	open := func() {
		_, err := n.Connect().Open(t.Context(), "LIVE", mq.Output)
		must(t, err)
	}
	open()
	mustBeRefused(t, n, script+move, false, "FORCE")
	contains(t, mustApply(t, n, script+move+" FORCE", false), "TARGET('GREEN') FORCE\n")
	open()
	contains(t, n.Undo(apply.UndoRequest{Apply: "test"}).Script(), "ALTER QALIAS('LIVE') TARGET('BLUE') FORCE\n")
	contains(t, mustApply(t, n, script+move+" FORCE; ALTER QALIAS(LIVE) DESCR('d')", false), "DESCR('d')\n") // FORCE would break handles
}

func TestUndoOfAnApplyIsRefusedAfterAFailover(t *testing.T) {
	testtier.Long(t)
	r := testnet.StartReplicated(t, "QM1")
	first := r.AwaitInSync()
	mustApply(t, first, "DEFINE QLOCAL(A)", false)
	contains(t, first.Undo(apply.UndoRequest{Apply: "test"}).Script(), "DELETE QLOCAL('A')")
	active := first
	for range 30 { // until the first instance is active again
		active.Stop()
		r.Active() // another instance takes over
		active.Launch()
		if active = r.AwaitInSync(); active == first {
			break
		}
	}
	resp, err := first.HTTP().Do(undoRequest(t))
	must(t, err)
	defer resp.Body.Close()
	var body strings.Builder
	_, err = io.Copy(&body, resp.Body)
	must(t, err)
	contains(t, body.String(), "another instance may have been active")
}

func undoRequest(t *testing.T) *http.Request {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://qmgrd/qmgrd/undo", strings.NewReader(`{"apply":"test"}`))
	must(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "test")
	request.Header.Set("Content-Type", "application/json")
	return request
}
