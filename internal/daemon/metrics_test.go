package daemon

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/amqp"
	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/store"
)

// MQ_ENABLE_METRICS opens the metrics of a start that takes a container's environment, and of no other; where the port is taken
// the start goes on.
func TestContainerMetrics(t *testing.T) {
	var text strings.Builder
	log, quiet := zerolog.New(&text), zerolog.Nop()
	st := store.OpenMem()
	qm := qmgrtest.Start(t, qmgr.Options{Store: st, User: "x"})
	ctx, end := context.WithCancel(context.Background())
	d := &daemon{opt: Options{Name: "QM1"}, qm: qm, early: ports.NewEarly(), store: st, log: &log, clk: clock.Real(), group: obs.NewGroup(ctx, &quiet)}
	d.listeners, d.amqp = ports.NewListeners(d.group, &quiet, nil), amqp.New(amqp.Options{})
	d.status.Store(lifecycle.StatusRunning)
	t.Cleanup(func() {
		end()
		if err := d.group.Wait(); err != nil {
			t.Error(err)
		}
	})
	const free = "127.0.0.1:0"
	t.Setenv("MQ_ENABLE_METRICS", "true")
	d.openMetrics(free)
	d.opt.Dev = true
	t.Setenv("MQ_ENABLE_METRICS", "false")
	d.openMetrics(free)
	if d.metricsAt != "" {
		t.Fatal("metrics were opened though nobody asked for them")
	}
	t.Setenv("MQ_ENABLE_METRICS", "true")
	d.openMetrics(free)
	c := &http.Client{Timeout: testTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := c.Get("http://" + d.metricsAt + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if b, err := io.ReadAll(r.Body); err != nil || !strings.Contains(string(b), "ibmmq_qmgr_status") {
		t.Errorf("%v %s", err, b)
	}
	taken := d.metricsAt
	d.openMetrics(taken)
	if !strings.Contains(text.String(), "cannot serve metrics on "+taken) {
		t.Errorf("a port that is taken is not told of: %s", &text)
	}
}
