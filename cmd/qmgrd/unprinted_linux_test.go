package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// newConsumerRig returns the ways to name its queue manager. ECHO replies once, and TWICE twice.
func newConsumerRig(t *testing.T) (r *remoteRig, ways []string) {
	r, address := newRemoteRig(t), testnet.FreeAddr(t)
	_, port, _ := strings.Cut(address, ":")
	r.env = []string{"MQSERVER=APP/TCP/127.0.0.1(" + port + ")"}
	r.mqsc(`DEFINE QLOCAL(Q)
DEFINE QMODEL(PERMANENT) DEFTYPE(PERMDYN)
DEFINE QLOCAL(ECHO)
DEFINE FLOW(ECHO)
DEFINE FNODE(IN) FLOW(ECHO) NTYPE(MQINPUT) QNAME(ECHO)
DEFINE FNODE(OUT) FLOW(ECHO) NTYPE(MQREPLY)
DEFINE FWIRE(ECHO) FROM(IN) TO(OUT)
START FLOW(ECHO)
DEFINE QLOCAL(TWICE)
DEFINE FLOW(TWICE)
DEFINE FNODE(IN) FLOW(TWICE) NTYPE(MQINPUT) QNAME(TWICE)
DEFINE FNODE(A) FLOW(TWICE) NTYPE(MQREPLY)
DEFINE FNODE(B) FLOW(TWICE) NTYPE(MQREPLY)
DEFINE FWIRE(TWICE) FROM(IN) TO(A)
DEFINE FWIRE(TWICE) FROM(IN) TO(B)
START FLOW(TWICE)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('mqm')
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(` + port + `)
START LISTENER(L)`)
	return r, []string{"QM1", "@ops", "QM1 --channel APP --connect " + address}
}

// failToPrint runs a command whose output fails, and returns its standard error.
func (r *remoteRig) failToPrint(line string) string {
	r.t.Helper()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	defer full.Close()
	var stderr strings.Builder
	cmd := r.command(line)
	cmd.Stdout, cmd.Stderr = full, &stderr
	if err := cmd.Run(); err == nil || !strings.Contains(stderr.String(), "no space left") {
		r.t.Errorf("%s: %v, %s", line, err, &stderr)
	}
	return stderr.String()
}

func TestUnprintedMessageStaysOnItsQueue(t *testing.T) {
	r, ways := newConsumerRig(t)
	const statistics = "SYSTEM.ADMIN.STATISTICS.QUEUE"
	queues := map[string]string{"amqsget Q QM1": "Q", "amqsgetc Q QM1": "Q", "amqsevt -m QM1 -q Q": "Q", "amqsevt -m QM1 -q Q -o json": "Q",
		"amqsmon -m QM1 -t statistics": statistics, "dmpmqmsg -m QM1 -I Q -f stdout": "Q"}
	for _, qm := range ways {
		queues["qmgrd get "+qm+" Q"], queues["qmgrd get "+qm+" Q --json"] = "Q", "Q"
	}
	for line, queue := range queues {
		r.must("qmgrd put QM1 "+queue+" hello --persistent", "")
		r.failToPrint(line)
		r.must("qmgrd get QM1 "+queue+" --count 1 --wait 20", "")
	}
	for i, qm := range ways {
		subscription := " t --durable --name S" + strings.Repeat("S", i)
		r.must("qmgrd subscribe "+qm+subscription+" --wait 0", "")
		r.must("qmgrd publish QM1 t hello --persistent", "")
		r.failToPrint("qmgrd subscribe " + qm + subscription)
		testnet.Eventually(t, "the publication", func() bool { // the subscription is in use until its connection has ended
			return r.run("qmgrd subscribe "+qm+subscription+" --count 1 --wait 1", "").stdout == "hello\n"
		})
	}
}

func TestUnprintedReplyKeepsItsQueue(t *testing.T) {
	r, ways := newConsumerRig(t)
	collect := func(what, stderr string) {
		t.Helper()
		queue := regexp.MustCompile(`stays on the queue (AMQ\.\w+)`).FindStringSubmatch(stderr)
		if queue == nil {
			t.Errorf("%s names no queue: %s", what, stderr)
			return
		}
		r.must("qmgrd get QM1 "+queue[1]+" --count 1 --wait 20", "")
	}
	for _, qm := range ways {
		line := "qmgrd request " + qm + " ECHO hello --persistent --reply-to PERMANENT"
		collect(line, r.failToPrint(line))

		line = "qmgrd request " + qm + " TWICE hello --persistent --reply-to PERMANENT"
		got := r.run(line, "")
		if got.code != 0 || got.stdout != "hello\n" {
			t.Errorf("%s: %v", line, got)
		}
		collect(line, got.stderr)

		if stderr := r.failToPrint("qmgrd request " + qm + " ECHO hello"); strings.Contains(stderr, "stays") {
			t.Errorf("a temporary queue does not stay: %s", stderr)
		}
	}
}
