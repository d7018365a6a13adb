package hosts

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// BenchmarkJMSFailover times a transacted JMS producer with the settings of docs/availability.md, from the vanishing of the active
// host to its next commit. That host is the first in its list.
func BenchmarkJMSFailover(b *testing.B) {
	g := startGroup(b, "")
	timeJMS(b, g, (*host).vanish, func(h *host) { g.healLinks(); h.start() })
}

func timeJMS(b *testing.B, g *group, interrupt, repair func(active *host)) {
	client, err := filepath.Abs("../../../../e2e/java/client/target")
	must(b, err)
	var longest time.Duration
	for b.Loop() {
		active := g.awaitInSync()
		var list []string
		for _, h := range append([]*host{active}, g.others(active)...) {
			list = append(list, testnet.ConnName(h.listener()))
		}
		java := exec.Command("java", "-Dcom.ibm.mq.cfg.TCP.Connect_Timeout=2", "-Dconnections="+strings.Join(list, ","),
			"-cp", client+"/classes:"+client+"/lib/*", "qmgrd.e2e.Commits", "", "0", "APP", "QM1", "Q")
		java.Dir, java.Stderr = b.TempDir(), os.Stderr
		out, err := java.StdoutPipe()
		must(b, err)
		stop := untilEOF(b, java)
		var commits atomic.Int64
		go func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				commits.Add(1)
			}
		}()
		g.await("the first commits", func() bool { return commits.Load() > 50 })
		began := time.Now()
		interrupt(active)
		before := commits.Load()
		g.await("the next commits", func() bool { return commits.Load() > before+2 }) // one reply may be on its way
		longest = max(longest, time.Since(began))
		stop()
		repair(active)
	}
	b.ReportMetric(longest.Seconds(), "s-to-resume")
	b.ReportMetric(0, "ns/op")
}
