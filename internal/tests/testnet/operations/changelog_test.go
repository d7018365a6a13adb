package operations_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestPCFAndMQICallsAreRecorded(t *testing.T) {
	n, ctx := testnet.Start(t, "QM1", testnet.Options{Embedded: true}), t.Context()
	n.MQSC("DEFINE QLOCAL(Q)\nDEFINE QMODEL(M) DEFTYPE(PERMDYN)")
	c, seen := n.Connect(), len(n.Changes(""))
	expect := func(want ...string) {
		t.Helper()
		var got []string
		for _, e := range n.Changes("")[seen:] {
			seen++
			got = append(got, fmt.Sprint(e.Origin, " ", e.Action, " ", e.Type, " ", e.Messages))
			if e.User == "" || e.Origin != "MQSC" && e.Application == "" {
				t.Errorf("nobody is named in %+v", e)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	n.Put("Q", "1", "2")
	n.PCF(mqi.MQCMD_CLEAR_Q, mqi.CFString(mqi.MQCA_Q_NAME, "Q")) // with a temporary reply queue
	expect("PCF discard QLOCAL 2")

	q, err := c.Open(ctx, "Q", mq.SetMode)
	must(t, err)
	for range 2 {
		must(t, q.Set(ctx, mq.Attributes{mq.PutInhibit: int32(1)}))
	}
	expect("MQSET change QLOCAL 0")

	q, err = c.OpenWith(ctx, "M", mq.Output, mq.OpenOptions{DynamicName: "DYN"})
	must(t, err)
	must(t, q.Put(ctx, mq.NewText("x"), mq.PutOptions{}))
	must(t, q.Delete(ctx, true))
	expect("MQOPEN create QLOCAL 0", "MQCLOSE delete QLOCAL 1")

	for _, o := range []mq.SubOptions{{Topic: "t"}, {Topic: "t", Name: "S", Durable: true}} {
		_, err = c.Subscribe(ctx, o)
		must(t, err)
	}
	must(t, c.Publish(ctx, "t", mq.NewText("x"), mq.PubOptions{Retain: true}))
	must(t, c.Disconnect(ctx))
	expect("MQSUB create QLOCAL 0", "MQSUB create SUB 0")
	n.MQSC("DELETE SUB(S)\nCLEAR TOPICSTR('t') CLTRTYPE(RETAINED)")
	expect("MQSC delete SUB 0", "MQSC delete QLOCAL 1", "MQSC discard TOPICSTR 1")
	n.Diff("DELETE QLOCAL(Q)")
	n.Restart()
	expect()
}

func TestUnwritableLogStopsNothing(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	n.Stop()
	name := filepath.Join(n.Dir(), "errors", "changes.log")
	must(t, errors.Join(os.Remove(name), os.Mkdir(name, 0o700)))
	n.Start()
	n.MQSC("DEFINE QLOCAL(Q)\nDISPLAY QLOCAL(Q)")
	n.WaitLog("the change log cannot be written")
}

// BenchmarkScript runs 10,000 definitions.
func BenchmarkScript(b *testing.B) {
	n, queue := testnet.Start(b, "QM1", testnet.Options{Embedded: true}), 0
	for b.Loop() {
		var script strings.Builder
		for range 10_000 {
			queue++
			fmt.Fprintf(&script, "DEFINE QLOCAL(Q.%d) MAXDEPTH(9) DEFPSIST(YES)\n", queue)
		}
		n.MQSC("%s", script.String())
	}
}
