package main

import (
	"bufio"
	"io"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// runOn runs a program in this process against a node.
func runOn(t *testing.T, n *testnet.Node, out io.Writer, args ...string) {
	t.Helper()
	t.Setenv("QMGRD_DATA", n.DataDir)
	var problems strings.Builder
	if code := run(t.Context(), args, strings.NewReader(""), out, &problems); code != 0 {
		t.Fatalf("%q: exit code %d: %s", args, code, &problems)
	}
}

func TestBodiesAreEscapedOnlyOnATerminal(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	n.MQSC("DEFINE QLOCAL(Q)")
	const body = "a\x1b[2J\u009bé"
	n.Put("Q", body)
	screen, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	defer terminal.Close()
	lines := bufio.NewReader(screen)
	for _, flag := range []string{"--count=1", "--json"} {
		runOn(t, n, terminal, "qmgrd", "browse", "QM1", "Q", flag)
		if line, _ := lines.ReadString('\n'); !strings.Contains(line, `1b[2J\u009bé`) {
			t.Errorf("%s shows %q", flag, line)
		}
	}
	var piped strings.Builder
	runOn(t, n, &piped, "qmgrd", "get", "QM1", "Q")
	if piped.String() != body+"\n" {
		t.Errorf("a pipe gets %q", &piped)
	}
	ebcdic := mq.NewText("\x88\x85\x93\x93\x96")
	ebcdic.CCSID = 37
	n.PutMessage("Q", ebcdic)
	runOn(t, n, terminal, "qmgrd", "get", "QM1", "Q")
	if line, _ := lines.ReadString('\n'); strings.TrimSpace(line) != "hello" {
		t.Errorf("an EBCDIC text shows as %q", line)
	}
}

func TestTheUsualSearchesFindAnOpenUnitOfWork(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	n.MQSC("DEFINE QLOCAL(WORK) DEFPSIST(YES)\nDEFINE QLOCAL(WORK.IDLE)\nDEFINE QLOCAL(FAST)")
	for _, queue := range []string{"WORK", "FAST"} {
		c := n.Connect()
		for range 3 {
			if err := c.Put1(t.Context(), queue, mq.NewText("x"), mq.PutOptions{Syncpoint: true}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for filter, want := range map[string]string{"GT 0": "3", "EQ YES": "3", "NE NO": "3", "EQ 3": "3", "EQ NO": "NO", "NE YES": "NO", "LT 3": "NO"} {
		if out := n.MQSC("DIS QSTATUS(WORK*) WHERE(UNCOM %s)", filter); strings.Count(out, "UNCOM(") != 1 || !strings.Contains(out, "UNCOM("+want+")") {
			t.Errorf("%s:\n%s", filter, out)
		}
	}
	const search = "DIS CONN(*) WHERE(UOWLOGDA NE ' ')"
	if out := n.MQSC(search); strings.Count(out, "UOWLOGDA(2") != 1 {
		t.Error(out)
	}
	var out strings.Builder
	runOn(t, n, &out, "dspmqtrn", "-q", "-m", "QM1")
	if !strings.Contains(out.String(), "PUTS(3) GETS(0) QUEUES(WORK)\n   CONN("+n.Attr(search, "CONN")+")") {
		t.Error(&out)
	}

	c, err := cli.Connect(n.DataDir, "QM1")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	rest, err := api.Display[struct{ Uncom int }](t.Context(), c, mqsc.JSONCommand{Qualifier: "qstatus", Name: "WORK"})
	if err != nil || len(rest) != 1 || rest[0].Uncom != 3 {
		t.Errorf("REST: %v, %+v", err, rest)
	}
	reply := n.PCF(mqi.MQCMD_INQUIRE_Q_STATUS, mqi.CFString(mqi.MQCA_Q_NAME, "WORK*"),
		mqi.CFParam{Type: mqi.MQCFT_INTEGER_FILTER, ID: mqi.MQIACF_UNCOMMITTED_MSGS, Op: mqi.MQCFOP_GREATER, Ints: []int64{0}})
	if p := reply.Find(mqi.MQIACF_UNCOMMITTED_MSGS); p == nil || p.Int() != 3 {
		t.Errorf("PCF: %+v", reply)
	}
}

func TestDspmqtrnListsEveryQueueOfAUnitOfWork(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	const queues = "A B C D E F G H I J K"
	c := n.Connect()
	for queue := range strings.FieldsSeq(queues) {
		n.MQSC("DEFINE QLOCAL(%s)", queue)
		for range 2 {
			if err := c.Put1(t.Context(), queue, mq.NewText("x"), mq.PutOptions{Syncpoint: true}); err != nil {
				t.Fatal(err)
			}
		}
	}
	var out strings.Builder
	runOn(t, n, &out, "dspmqtrn", "-a", "-q", "-m", "QM1")
	if !strings.Contains(out.String(), "QUEUES("+queues+")") {
		t.Error(&out)
	}
}
