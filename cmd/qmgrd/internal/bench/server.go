package bench

import (
	"context"
	"net/http"
	"net/url"
	"runtime"
	"syscall"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

const (
	sampleTime = 2 * time.Second
	// saturated is the share of a run for which the disk or the CPUs must be busy to count as its limit.
	saturated = 0.75
	// minSampled is the length in seconds of the shortest run with figures of the server. CPU time is counted in steps of 10 ms.
	minSampled = 0.5
)

// sample has the counters of a local queue manager at one moment. Times are in seconds.
type sample struct {
	syncs, commits, syncTime float64
	cpu, started, ownCPU     float64
	taken                    time.Time
}

// sample returns nil if the queue manager is not local, or the user may not read its metrics.
func (m *manager) sample(ctx context.Context) *sample {
	if m.socket == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTime)
	defer cancel()
	client := adminsock.NewForAnyUser(m.socket)
	defer client.Close()
	reply, err := client.Do(ctx, adminsock.Request{Method: http.MethodGet, Path: "/metrics",
		Query: url.Values{"queue": {"!*"}, "topic": {"!*"}}})
	if err != nil {
		return nil
	}
	defer reply.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(reply.Body)
	var usage syscall.Rusage
	if err != nil || reply.StatusCode != http.StatusOK || syscall.Getrusage(syscall.RUSAGE_SELF, &usage) != nil {
		return nil
	}
	value := func(name string) (sum float64) {
		for _, metric := range families[name].GetMetric() {
			sum += metric.GetCounter().GetValue() + metric.GetGauge().GetValue()
		}
		return sum
	}
	return &sample{taken: time.Now(), syncs: value("qmgrd_store_syncs_total"), commits: value("qmgrd_store_commits_total"),
		syncTime: value("ibmmq_qmgr_log_write_latency_seconds"), cpu: value("process_cpu_seconds_total"),
		started: value("process_start_time_seconds"), ownCPU: time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()}
}

// serverUse is what the sending queue manager did during a run, for all of its applications.
type serverUse struct {
	Syncs          int64   `json:"syncs"`
	SyncSeconds    float64 `json:"syncSeconds,omitempty"` // a moving average at the end of the run
	CommitsPerSync float64 `json:"commitsPerSync,omitempty"`
	CPUs           float64 `json:"cpus"` // how many it kept busy
	BenchCPUs      float64 `json:"benchCpus"`
	MachineCPUs    int     `json:"machineCpus"`
	Limit          string  `json:"limit,omitempty"` // disk or cpu
}

// useBetween returns nil if a sample is missing, the run was too short, or the queue manager has restarted between them.
func useBetween(before, after *sample, seconds float64) *serverUse {
	if before == nil || after == nil || before.started != after.started || after.syncs < before.syncs || seconds < minSampled {
		return nil
	}
	if after.taken.Sub(before.taken).Seconds() > 1.5*seconds+minSampled {
		return nil // much of the time was a wait for missing messages
	}
	syncs := after.syncs - before.syncs
	u := &serverUse{Syncs: int64(syncs), CPUs: (after.cpu - before.cpu) / seconds, BenchCPUs: (after.ownCPU - before.ownCPU) / seconds,
		MachineCPUs: runtime.GOMAXPROCS(0)}
	if syncs > 0 {
		u.SyncSeconds, u.CommitsPerSync = after.syncTime, (after.commits-before.commits)/syncs
	}
	switch {
	case u.CPUs+u.BenchCPUs >= saturated*float64(u.MachineCPUs):
		u.Limit = "cpu"
	case syncs*u.SyncSeconds >= saturated*seconds:
		u.Limit = "disk"
	}
	return u
}
