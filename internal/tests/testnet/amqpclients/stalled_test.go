package amqpclients_test

import (
	"bytes"
	"fmt"
	"math"
	"net"
	"runtime"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
	"github.com/qmgrd/qmgrd/mq"
)

func putMany(s *server, n int, body []byte, persistence mq.Persistence) {
	var list []*mq.Message
	for range n {
		m := mq.NewMessage(body)
		m.Persistence = persistence
		list = append(list, m)
	}
	s.PutMessage("Q", list...)
}

func TestAConsumerThatDoesNotSettleHoldsAThousandMessages(t *testing.T) {
	s := newServer(t)
	putMany(s, 1005, []byte("x"), mq.NonPersistent)
	r := dialRaw(s, math.MaxInt32)
	r.attachReceiver("Q", "", math.MaxInt32)
	r.expectTransfers(1000)
	equal(t, "messages left for others", len(s.Drain("Q")), 5)
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// takeMessages receives n whole messages from Q, and does not settle them.
func (r *raw) takeMessages(n int) {
	r.attachReceiver("Q", "", uint32(n))
	for n > 0 {
		if !expect[*codec.Transfer](r).More {
			n--
		}
	}
}

// stalledClients each take what they can of n messages, with all the credit that they need, and then stall.
var stalledClients = map[string]func(r *raw, n int){
	"stops reading": func(r *raw, _ int) {
		must(r.t, r.nc.(*net.TCPConn).SetReadBuffer(64<<10))
		r.attachReceiver("Q", "", math.MaxInt32)
		r.expectTransfers(1)
	},
	"stops settling": (*raw).takeMessages,
}

// This test is not parallel, because it measures the heap that it shares with the queue manager.
func TestAStalledConsumerHoldsLittleMemoryAndDelaysNobody(t *testing.T) {
	testtier.Long(t)
	for name, stall := range stalledClients {
		for _, size := range []int{192 << 10, 6 << 20} { // below and above the limits for a spool and a reservation
			for _, persistence := range []mq.Persistence{mq.Persistent, mq.NonPersistent} {
				t.Run(fmt.Sprintf("%s, %d bytes, persistence %v", name, size, persistence), func(t *testing.T) {
					checkStall(t, stall, size, persistence)
				})
			}
		}
	}
}

func checkStall(t *testing.T, stall func(*raw, int), size int, persistence mq.Persistence) {
	s := startServer(t, testnet.Options{Embedded: true, INI: "Store:\n MemoryLimit=1M\n"})
	s.MQSC(`ALTER QMGR MAXMSGL(8000000)
ALTER QLOCAL(Q) MAXMSGL(8000000)
ALTER CHANNEL(AMQP) CHLTYPE(AMQP) MAXMSGL(0)
ALTER CHANNEL(%s) CHLTYPE(SVRCONN) MAXMSGL(8000000)`, testnet.ClientChannel)
	total := 48 << 20 / size
	putMany(s, total, bytes.Repeat([]byte{1}, size), persistence)
	if persistence == mq.Persistent {
		s.Restart() // empties the store's buffers, which would hide what the consumer holds
	}
	before := liveHeap()

	stalled := dialRaw(s, math.MaxInt32)
	stall(stalled, total-total/4)
	other := dialRaw(s, math.MaxInt32) // a library's buffers would count as held
	other.takeMessages(total / 4)
	other.frame((&codec.Disposition{IsReceiver: true, Last: math.MaxInt32, Settled: true, State: codec.Composite(codec.DescAccepted)}).Encode(), nil)
	other.frame(codec.Composite(codec.DescClose), nil)
	must(t, other.expectClose())
	if held, allowed := liveHeap()-before, size+4<<20; held > allowed { // one message, and the connection's buffers
		t.Errorf("the heap has grown by %d KiB, of %d allowed", held>>10, allowed>>10)
	}
	if persistence == mq.Persistent && size < 1<<20 { // the stall can end from either side
		s.MQSC("STOP CHANNEL(AMQP)")
	} else {
		stalled.nc.Close()
	}
	s.WaitDepth("Q", total-total/4)
}
