package clusters_test

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// producer puts distinct messages to Q until the context ends, and reports each one whose commit succeeded.
type producer func(ctx context.Context, n *node, committed func(string)) error

func produceWithGo(ctx context.Context, n *node, committed func(string)) error {
	const batch = 10
	for next := 0; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		c, err := n.TryConnect(ctx)
		if err != nil {
			continue
		}
		for q, err := c.Open(ctx, "Q", mq.Output); err == nil; time.Sleep(10 * time.Millisecond) {
			texts := numbers(next, batch)
			next += batch
			if err = putBatch(ctx, c, q, texts); err == nil {
				for _, text := range texts {
					committed(text)
				}
			}
		}
		c.Close()
	}
	return nil
}

func putBatch(ctx context.Context, c *mq.Conn, q *mq.Queue, texts []string) error {
	for _, text := range texts {
		m := mq.NewText(text)
		m.Persistence = mq.Persistent
		if err := q.Put(ctx, m, mq.PutOptions{Syncpoint: true}); err != nil {
			return err
		}
	}
	return c.Commit(ctx)
}

func jmsProducer(t *testing.T, classpath string) producer {
	dir := t.TempDir() // for the client's own logs
	return func(ctx context.Context, n *node, committed func(string)) error {
		host, port, _ := net.SplitHostPort(n.Addr)
		cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-Duser.language=en", "-cp", classpath, "qmgrd.e2e.ClusterProducer",
			host, port, testnet.ClientChannel, n.Name, "Q")
		var complaints strings.Builder
		cmd.Dir, cmd.Stderr = dir, &complaints
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { in.Close() })
		for lines := bufio.NewScanner(out); lines.Scan(); {
			committed(lines.Text())
		}
		err := cmd.Wait()
		if err != nil || t.Failed() {
			t.Logf("JMS producer: %.2000s", complaints.String())
		}
		return err
	}
}

// The producer is IBM's JMS client when e2e/cluster runs the test, otherwise the Go client.
func TestEachMessageArrivesOnceDespiteKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := startCluster(t, testnet.Options{Process: true})
	for _, n := range c.all() {
		c.alterReceiver(n, "SHORTTMR(0)")
	}
	produce, client := producer(produceWithGo), "Go"
	if classpath := os.Getenv("QMGRD_JMS_CLASSPATH"); classpath != "" {
		produce, client = jmsProducer(t, classpath), "JMS"
	}
	ctx, stop := context.WithCancel(t.Context())
	var committed []string
	var progress atomic.Int64
	done := make(chan error, 1)
	go func() {
		defer close(done)
		done <- produce(ctx, c.a, func(text string) { committed = append(committed, text); progress.Add(1) })
	}()
	t.Cleanup(func() { <-done })

	kills := testnet.Rounds(t, 6, 200)
	c.killAtRandom(kills, &progress)
	stop()
	must(t, <-done)
	c.everywhere("DISPLAY QCLUSTER(KILL.*)", kills)
	c.wantEachOnce(committed)
	t.Logf("%d kills, %d messages committed by the %s client", kills, len(committed), client)
}

// killAtRandom kills one or two members at a time while the producer makes progress. Each defines a queue just before.
func (c *fourMembers) killAtRandom(kills int, progress *atomic.Int64) {
	random := testnet.Rand(c.t)
	pause := func() { time.Sleep(time.Duration(random.IntN(80)) * time.Millisecond) }
	for kills > 0 {
		before := progress.Load()
		testnet.Eventually(c.t, "the producer to commit", func() bool { return progress.Load() > before })
		for _, i := range random.Perm(4)[:min(kills, 1+random.IntN(2))] {
			c.all()[i].MQSC("DEFINE QLOCAL(KILL.%d) CLUSTER(C)", kills)
			pause()
			c.all()[i].Kill()
			kills--
		}
		pause()
		for _, n := range c.all() {
			n.Start()
		}
	}
}

func (c *fourMembers) wantEachOnce(committed []string) {
	for _, n := range c.all() {
		n.WaitDepth(sctq, 0)
		n.WaitDepth("DLQ", 0)
	}
	arrived := map[string]bool{}
	for _, n := range []*node{c.f2, c.b} {
		texts := n.Drain("Q")
		c.t.Logf("%s received %d", n.Name, len(texts))
		for _, text := range texts {
			if arrived[text] {
				c.t.Fatalf("message %s arrived twice", text)
			}
			arrived[text] = true
		}
	}
	for _, text := range committed {
		if !arrived[text] {
			c.t.Fatalf("message %s was lost", text)
		}
	}
}
