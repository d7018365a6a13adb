//go:build !race

package memorylimit

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"testing"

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
