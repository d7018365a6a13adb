package daemon

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// MQ_ENABLE_METRICS opens the metrics of a start that takes a container's environment, and of no other; where the port is taken
// the start goes on.
func TestContainerMetrics(t *testing.T) {
	var text syncBuffer
	d := startDaemon(t, Options{Name: "QM1", DataDir: t.TempDir(), Create: true, Log: &text})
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
