package bench

import (
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const (
	sampleTime = 2 * time.Second
	traceTime  = 10 * time.Second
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

// clues says where missing messages may be. It leaves out what the user may not see.
func (s *session) clues(ctx context.Context) (clues []explain.Step) {
	wait := min(s.plan.Wait, traceTime)
	if ctx.Err() != nil { // the user wants no more waiting
		wait = 0
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+answerTime)
	defer cancel()
	if s.topic != "" && s.to.wasDown.Load() && (s.to.control == nil || !s.persistent) {
		clues = append(clues, explain.Step{Stage: "Outage", Text: "the connection to " + s.to.name + " broke, which ended the subscription; " +
			"it is durable only with --persistent, and not through a context"})
	}
	for _, m := range slices.Compact([]*manager{s.from, s.to}) {
		clues = append(clues, m.deadLetters(ctx, hex.EncodeToString(s.correlID[:]))...)
	}
	if s.from.admin == nil || s.ownQueue {
		return clues
	}
	return append(clues, s.routeClues(ctx, wait)...)
}

// routeClues says what would become of one more message, and how many wait where it would go first.
func (s *session) routeClues(ctx context.Context, wait time.Duration) (clues []explain.Step) {
	add := func(stage, text string) { clues = append(clues, explain.Step{Stage: stage, Text: text}) }
	request := api.ExplainRequest{Queue: s.queue, Topic: s.topic, Size: uint(s.plan.Size), Persistent: &s.persistent}
	result, err := s.from.admin.Explain(ctx, request)
	if err != nil {
		return nil
	}
	for _, d := range result.Destinations { // before the trace adds a message
		if q, err := s.from.describe(ctx, d.Queue); err == nil && q.CurDepth > 0 {
			add("Waiting", fmt.Sprintf("%s on %s has %s; any of this run expire within %v", d.Queue, s.from.name,
				cli.Counted(q.CurDepth, "message"), s.expiry()))
		}
	}
	if result.Reason != 0 || result.Cause != "" { // the message does not leave the sender
		return append(clues, stepsOf(result, explain.ResultStage, "Exclude", "Remedy")...)
	}
	request.Route, request.Wait = true, uint(wait/time.Second)+1
	if result, err = s.from.admin.Explain(ctx, request); err != nil || result.Route == nil {
		return clues
	}
	for _, q := range result.Route.Queues {
		add("Route", "queue "+q.Queue+" on "+q.QMgr)
	}
	clues = append(clues, stepsOf(result, "Exclude", "Refused", "Unknown")...)
	if !s.persistent && (s.from.wasDown.Load() || s.to.wasDown.Load()) {
		clues = append(clues, stepsOf(result, "Restart")...)
	}
	return clues
}

func stepsOf(result *explain.Result, stages ...string) []explain.Step {
	return slices.DeleteFunc(slices.Clone(result.Steps), func(step explain.Step) bool { return !slices.Contains(stages, step.Stage) })
}

// deadLetters counts the messages with a CorrelId on DEADQ and on the last resort.
func (m *manager) deadLetters(ctx context.Context, correlID string) (clues []explain.Step) {
	if m.admin == nil {
		return nil
	}
	queues := []string{"SYSTEM.DEAD.LETTER.QUEUE"}
	rows, _ := api.Display[struct{ DeadQ string }](ctx, m.admin, mqsc.JSONCommand{Qualifier: "qmgr", ResponseParameters: []string{"deadq"}})
	if len(rows) == 1 && rows[0].DeadQ != "" && rows[0].DeadQ != queues[0] {
		queues = append(queues, rows[0].DeadQ)
	}
	for _, queue := range queues {
		if totals, err := m.admin.CountMessages(ctx, queue, api.Filter{CorrelID: correlID}); err == nil && totals.Done > 0 {
			text := fmt.Sprintf("%s on %s has %s of this run; qmgrd messages count shows why", queue, m.name,
				cli.Counted(totals.Done, "dead letter"))
			clues = append(clues, explain.Step{Stage: "Dead", Text: text})
		}
	}
	return clues
}
