// Package producers_test measures the rates of producers beside consumers of several speeds, over those of the previous release.
// It needs an idle machine: go test -run - -bench . -benchtime 1x ./internal/tests/testnet/producers
package producers_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestMain(m *testing.M) {
	testnet.RunChild()
	os.Exit(m.Run())
}

const (
	duration = 4 * time.Second
	batch    = 100 // messages between two looks at the clock
)

var body = make([]byte, 64)

// consumer takes up to rate messages a second. With 0 it stops after its first batch.
type consumer struct {
	name      string
	rate      int
	syncpoint bool
	backlog   int // when it starts
}

const unlimited = 1 << 30

// pace keeps the consumer to its rate after the nth message. It returns false once the consumer must end.
func (c consumer) pace(ctx context.Context, began time.Time, n int) bool {
	if n%batch != 0 {
		return true
	}
	if c.rate == 0 {
		<-ctx.Done()
	} else {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(c.rate))))
	}
	return ctx.Err() == nil
}

// work starts a consumer with run, and returns a function that produces a batch, and one that waits until the server has all batches.
type work func(b *testing.B, ctx context.Context, n *testnet.Node, c consumer, run func(func())) (produce, flush func() error)

func BenchmarkMQ(b *testing.B) {
	compare(b, asyncPuts, consumer{name: "stopped"}, consumer{name: "20k", rate: 20_000}, consumer{name: "70k", rate: 70_000},
		consumer{name: "20k-late", rate: 20_000, backlog: 140_000}, consumer{name: "70k-late", rate: 70_000, backlog: 140_000},
		consumer{name: "syncpoint-late", rate: unlimited, syncpoint: true, backlog: 140_000},
		consumer{name: "fast", rate: unlimited}, consumer{name: "fast-late", rate: unlimited, backlog: 140_000})
}

func BenchmarkMQTT(b *testing.B) {
	compare(b, publications, consumer{name: "stopped"}, consumer{name: "20k", rate: 20_000}, consumer{name: "70k", rate: 70_000},
		consumer{name: "fast", rate: unlimited})
}

func compare(b *testing.B, w work, consumers ...consumer) {
	for _, c := range consumers {
		b.Run(c.name, func(b *testing.B) {
			before, cpuBefore := measure(b, w, c, testnet.PreviousRelease)
			now, cpu := measure(b, w, c, "")
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(now, "msg/s")
			b.ReportMetric(now/before, "rate/release")
			b.ReportMetric(cpu, "cpu-µs/msg")
			b.ReportMetric(cpu/cpuBefore, "cpu/release")
		})
	}
}

func measure(b *testing.B, w work, c consumer, release string) (rate, cpuMicros float64) {
	n := testnet.Start(b, "QM", testnet.Options{Process: true, Release: release})
	ctx, cancel := context.WithCancel(b.Context())
	var consumers sync.WaitGroup
	defer consumers.Wait()
	defer n.Kill()
	defer cancel()
	produce, flush := w(b, ctx, n, c, consumers.Go)
	began, cpu, sent := time.Now(), cpuTime(b, n.Pid()), 0.0
	for ; time.Since(began) < duration; sent += batch {
		must(b, produce())
	}
	must(b, flush())
	return sent / time.Since(began).Seconds(), float64((cpuTime(b, n.Pid()) - cpu).Microseconds()) / sent
}

func cpuTime(b *testing.B, pid int) (total time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	must(b, err)
	for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[12:14] { // utime and stime
		ticks, err := strconv.Atoi(field)
		must(b, err)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func asyncPuts(b *testing.B, ctx context.Context, n *testnet.Node, c consumer, run func(func())) (produce, flush func() error) {
	n.MQSC("DEFINE QLOCAL(Q) MAXDEPTH(999999999) DEFREADA(YES)")
	producer, getter := n.Connect(), n.Connect()
	out, err := producer.Open(ctx, "Q", mq.Output)
	must(b, err)
	in, err := getter.Open(ctx, "Q", mq.Input)
	must(b, err)
	m := mq.NewMessage(body)
	m.Persistence = mq.NonPersistent
	produce = func() (err error) {
		for i := 0; i < batch && err == nil; i++ {
			err = out.Put(ctx, m, mq.PutOptions{Async: true})
		}
		return err
	}
	for range c.backlog / batch {
		must(b, produce())
	}
	must(b, producer.Flush(ctx))
	run(func() {
		began, got := time.Now(), 0
		for _, err := range in.Messages(ctx, mq.GetOptions{Wait: mq.Forever, Syncpoint: c.syncpoint}) {
			if got++; err == nil && c.syncpoint && got%batch == 0 {
				err = getter.Commit(ctx)
			}
			if err != nil && ctx.Err() == nil {
				b.Error(err)
			}
			if err != nil || !c.pace(ctx, began, got) {
				return
			}
		}
	})
	return produce, func() error { return producer.Flush(ctx) }
}

func publications(b *testing.B, ctx context.Context, n *testnet.Node, c consumer, run func(func())) (produce, flush func() error) {
	addr := testnet.FreeAddr(b)
	_, port, _ := net.SplitHostPort(addr)
	n.MQSC(`SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)
DEFINE CHANNEL(MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('device')
START CHANNEL(MQTT) CHLTYPE(MQTT)`, port)
	publisher, subscriber := dial(b, addr, "p"), dial(b, addr, "s")
	must(b, request(subscriber, &packets.SubscribePacket{FixedHeader: packets.FixedHeader{MessageType: packets.Subscribe, Qos: 1},
		MessageID: 1, Topics: []string{"t"}, Qoss: []byte{0}}))
	var one bytes.Buffer
	message := packets.PublishPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Publish}, TopicName: "t", Payload: body}
	must(b, message.Write(&one))
	run(func() {
		in, began, packet := bufio.NewReaderSize(subscriber, 64<<10), time.Now(), make([]byte, one.Len())
		for got := 1; c.pace(ctx, began, got); got++ {
			if _, err := io.ReadFull(in, packet); err != nil {
				if ctx.Err() == nil {
					b.Error(err)
				}
				return
			}
		}
	})
	many := bytes.Repeat(one.Bytes(), batch)
	produce = func() error {
		_, err := publisher.Write(many)
		return err
	}
	return produce, func() error { return request(publisher, packets.NewControlPacket(packets.Pingreq)) }
}

func dial(b *testing.B, addr, id string) net.Conn {
	nc, err := net.Dial("tcp", addr)
	must(b, err)
	b.Cleanup(func() { nc.Close() })
	must(b, request(nc, &packets.ConnectPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Connect}, ProtocolName: "MQTT",
		ProtocolVersion: 4, CleanSession: true, ClientIdentifier: id}))
	return nc
}

// request sends a packet and waits for the reply.
func request(nc net.Conn, p packets.ControlPacket) error {
	if err := p.Write(nc); err != nil {
		return err
	}
	_, err := packets.ReadPacket(nc)
	return err
}
