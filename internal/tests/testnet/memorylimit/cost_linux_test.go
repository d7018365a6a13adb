//go:build !race

package memorylimit

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

var keptTopics = growth{name: "topics", setup: func(r *rig) { r.MQSC("ALTER QMGR TREELIFE(0)") }, grow: func(r *rig, name string) error {
	return r.publish(name, 500, false, mq.NonPersistent, func(i int) string { return fmt.Sprint("t/", i) })
}}

var usedBytes = regexp.MustCompile(`(?m)^qmgrd_memory_used_bytes\S* (\S+)`)

func (r *rig) used() float64 {
	bytes, err := strconv.ParseFloat(string(usedBytes.FindSubmatch(r.Request(http.MethodGet, "/metrics?queue=NONE&topic=none"))[1]), 64)
	check(r.t, err)
	return bytes
}

// BenchmarkCost grows one thing until it is refused, and reports how many fit and the memory of each.
func BenchmarkCost(b *testing.B) {
	for _, g := range []growth{backlog, connections, mqttSessions, keptTopics, retained, durableSubscriptions, queues} {
		b.Run(g.name, func(b *testing.B) {
			r := startRig(b, testnet.Options{})
			if g.setup != nil {
				g.setup(r)
			}
			before := r.used()
			if err := g.grow(r, g.name); !isRefusal(err) {
				b.Fatal(err)
			}
			count := float64(r.added[g.name])
			b.ReportMetric(count, "fit")
			b.ReportMetric((r.used()-before)/count, "bytes/each")
		})
	}
}

// BenchmarkNearTheAlarm compares 16 producers and 16 consumers of persistent messages, far from the limit and just below the level Full.
// The cost of a collection depends on what fills the memory.
func BenchmarkNearTheAlarm(b *testing.B) {
	for _, g := range []growth{backlog, groupedBacklog, retained, queues} {
		b.Run(g.name, func(b *testing.B) {
			r := startRig(b, testnet.Options{})
			r.MQSC("DEFINE QLOCAL(BUSY)")
			b.Run("far", r.exchange)
			if err := g.grow(r, g.name); !isRefusal(err) {
				b.Fatal(err)
			}
			r.SetMemoryLimit(*limitMiB * 108 / 100)
			within(b, "the end of the alarm", func() bool { return level(r.Node) == "normal" })
			b.Run("near", r.exchange)
		})
	}
}

func (r *rig) exchange(b *testing.B) {
	const pairs = 16
	var clients errgroup.Group
	for i := range 2 * pairs {
		c, q, err := r.open("BUSY", mq.Output|mq.InputShared)
		check(b, err)
		clients.Go(func() (err error) {
			defer c.Close()
			body := strings.Repeat("x", 2048)
			for n := 0; n <= b.N/pairs && err == nil; n++ {
				if i < pairs {
					err = q.Put(r.ctx, message(body, mq.Persistent), mq.PutOptions{})
				} else {
					_, err = q.Get(r.ctx, mq.GetOptions{Wait: testnet.Timeout})
				}
			}
			return err
		})
	}
	check(b, clients.Wait())
	b.ReportMetric(r.used()/(1<<20), "MiB")
}
