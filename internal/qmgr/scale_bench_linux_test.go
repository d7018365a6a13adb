package qmgr

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/store"
)

// loopCPU runs the benchmark's loop and reports the process's CPU time, with garbage collection, for each of op's items.
func loopCPU(b *testing.B, items int, item string, op func()) {
	used := func() time.Duration {
		var u syscall.Rusage
		wantRC(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u), 0)
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	b.ReportAllocs()
	before := used()
	for b.Loop() {
		op()
	}
	b.ReportMetric(float64((used()-before).Microseconds())/float64(b.N*items), "CPU-µs/"+item)
}

// BenchmarkSelectorOnDeepQueue passes persistent messages that have no properties, one, or those of a JMS program.
func BenchmarkSelectorOnDeepQueue(b *testing.B) {
	const depth = 100_000
	var props []mqi.Property
	for _, p := range [][2]string{{"usr.colour", "red"}, {"usr.region", "north"}, {"mcd.Msd", "jms_text"}, {"jms.Dst", "queue:///Q"},
		{"jms.Tms", "1700000000000"}, {"jms.Dlv", "2"}} {
		props = append(props, mqi.Property{Name: p[0], Value: mqi.PropString(p[1]), PD: mqi.DefaultPD()})
	}
	for _, n := range []int{0, 1, len(props)} {
		b.Run(fmt.Sprint("properties=", n), func(b *testing.B) {
			r := newRig(b, onDisk)
			r.define("QLOCAL", "Q", "MAXDEPTH", "999999999")
			h := r.openQ(r.c, "Q", inOut)
			given := mqi.DefaultMD()
			given.CodedCharSetID, given.Persistence = 1208, mqi.MQPER_PERSISTENT
			body, err := mqi.JoinProps(&given, make([]byte, 100), props[:n])
			wantRC(b, err, 0)
			for i := range depth {
				_, err := tryPut(r.c, h, string(body), mqi.MQPMO_SYNCPOINT, func(md *mqi.MD) { *md = given })
				if wantRC(b, err, 0); i%5000 == 4999 {
					wantRC(b, r.c.Commit(bg), 0)
				}
			}
			r.restart(store.Quiesce) // as on a deep queue, the messages are no longer cached
			loopCPU(b, depth, "message", func() {
				od := mqi.DefaultOD()
				od.ObjectName, od.Version, od.SelectionString = "Q", 4, "colour <> 'red'"
				h, err := r.c.Open(bg, &od, mqi.MQOO_INPUT_SHARED) // a handle passes each message only once
				wantRC(b, err, 0)
				_, _, err = tryGet(r.c, h, 0)
				wantRC(b, err, mqi.MQRC_NO_MSG_AVAILABLE)
				wantRC(b, r.c.Close(bg, h, 0), 0)
			})
		})
	}
}

// BenchmarkTopicStatusWhere finds the one retained publication among a million topics.
func BenchmarkTopicStatusWhere(b *testing.B) {
	const topics = 1_000_000
	m := benchManager(b, store.OpenMem())
	defer benchStop(b, m, store.Preempt)
	c := benchConn(b, m)
	for i := range topics {
		if err := tryPub(c, fmt.Sprintf("ord/%d/%d", i/1000, i%1000), "x", 0); err != nil {
			b.Fatal(err)
		}
	}
	wantRC(b, tryPub(c, "ord/999/999", "x", mqi.MQPMO_RETAIN), 0)
	cmd, err := mqsc.ParseCommand("DISPLAY TPSTATUS('#') WHERE(RETAINED EQ YES)")
	if err != nil {
		b.Fatal(err)
	}
	loopCPU(b, topics, "topic", func() {
		rows := 0
		for range m.Execute(bg, cmd, auth.System("root")).Rows {
			rows++
		}
		if rows != 1 {
			b.Fatalf("%d rows", rows)
		}
	})
}

// BenchmarkFanOutWithoutFastPaths publishes bursts of 1 KiB messages, and gets every copy. It uses no sockets.
func BenchmarkFanOutWithoutFastPaths(b *testing.B) {
	const burst = 20
	for _, subscribers := range []int{100, 1000} {
		b.Run(fmt.Sprint(subscribers), func(b *testing.B) {
			m := benchManager(b, (&rig{t: b, dir: b.TempDir()}).openStore())
			defer benchStop(b, m, store.Preempt)
			m.opt.NoFastPaths = true
			queues := map[*Conn]Handle{}
			for range subscribers {
				c := benchConn(b, m)
				h, _, err := c.Subscribe(bg, subSD("t", create|managed), 0)
				wantRC(b, err, 0)
				queues[c] = h
			}
			publisher, body := benchConn(b, m), string(make([]byte, 1024))
			loopCPU(b, burst*subscribers, "delivery", func() {
				for range burst {
					wantRC(b, tryPub(publisher, "t", body, 0), 0)
				}
				for c, h := range queues {
					for range burst {
						md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
						if _, _, err := c.Get(bg, h, &md, &gmo, 4096); err != nil {
							b.Fatal(err)
						}
					}
				}
			})
		})
	}
}
