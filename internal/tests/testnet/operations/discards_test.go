package operations_test

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestCommittedDiscardsAreCounted(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	node := testnet.Start(t, "QM1", testnet.Options{})
	node.MQSC(`ALTER QMGR DEADQ(' ')
DEFINE QLOCAL(FULL) MAXDEPTH(0)
DEFINE QLOCAL(CLEARED) STREAMQ(FULL)
DEFINE QLOCAL(DELETED)
DEFINE QLOCAL(Q)
DEFINE SUB(S) TOPICSTR('full') DEST(FULL)`)
	node.Put("CLEARED", "1", "2")
	node.Put("DELETED", "1", "2", "3")
	node.MQSC("CLEAR QLOCAL(CLEARED)\nDELETE QLOCAL(DELETED) PURGE")
	expiring := mq.NewText("1")
	expiring.Expiry, expiring.Report, expiring.ReplyTo = time.Second/10, mqi.MQRO_COA, "FULL"
	node.PutMessage("Q", expiring)
	time.Sleep(time.Second / 5)
	node.Drain("Q")
	c, ctx := node.Connect(), t.Context()
	for _, name := range []string{"full", "nobody"} {
		topic, err := c.OpenTopic(ctx, name)
		must(err)
		for _, end := range []func(context.Context) error{c.Backout, c.Commit} {
			var o mq.PubOptions
			o.Syncpoint = true
			must(topic.Publish(ctx, mq.NewText("1"), o))
			must(end(ctx))
		}
	}
	reply, err := node.HTTP().Get("http://localhost/metrics")
	must(err)
	defer reply.Body.Close()
	metrics, err := io.ReadAll(reply.Body)
	must(err)
	for reason, n := range map[string]int{"cleared": 2, "stream_copy": 2, "queue_deleted": 3, "expired": 1, "generated_message": 1,
		"subscriber_unavailable": 1, "no_subscriber": 1} {
		if !strings.Contains(string(metrics), fmt.Sprintf("reason=%q} %d\n", reason, n)) {
			t.Errorf("%s is not %d", reason, n)
		}
	}
	node.WaitLog("AMQ7493W", "has no DEADQ")
}

func TestUndeliverableMessagesAreCounted(t *testing.T) {
	testtier.Long(t)
	a, b := testnet.Start(t, "A", testnet.Options{Embedded: true}), testnet.Start(t, "B", testnet.Options{Embedded: true})
	testnet.Channel(a, b, "")
	a.MQSC("DEFINE QREMOTE(R) RNAME(MISSING) RQMNAME(B)")
	b.MQSC("ALTER QMGR DEADQ(' ') INHIBTEV(ENABLED)\nALTER QLOCAL(SYSTEM.ADMIN.QMGR.EVENT) PUT(DISABLED)")
	b.MQSC("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) MAXDEPTH(0)")
	a.PutMessage("R", mq.NewText("x"))
	b.WaitDiscard(discard.FastUndeliverable)

	optional := mq.NewText("x")
	optional.Report = mqi.MQRO_DISCARD_MSG
	a.PutMessage("R", optional)
	b.WaitDiscard(discard.ReportOption)

	b.PutMessage("SYSTEM.CHANNEL.INITQ", mq.NewText("not a trigger message"))
	b.WaitDiscard(discard.SystemQueue)

	b.Restart()
	b.WaitDiscard(discard.EventMessage)
}

func TestStopLogsTheQueuesThatLoseMessages(t *testing.T) {
	node := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	node.MQSC("DEFINE QLOCAL(NORMAL)\nDEFINE QLOCAL(HIGH) NPMCLASS(HIGH)\nDEFINE QLOCAL(PERSISTENT) DEFPSIST(YES)")
	for _, queue := range []string{"NORMAL", "HIGH", "PERSISTENT"} {
		node.PutMessage(queue, mq.NewText("1"), mq.NewText("2"))
	}
	node.Stop()
	if log := node.Log(); strings.Count(log, discard.Stopped.Text()) != 1 || !regexp.MustCompile(`2 message\(s\) for \\?"NORMAL`).MatchString(log) {
		t.Errorf("log:\n%s", log)
	}
}
