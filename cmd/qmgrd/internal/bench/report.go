package bench

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/client/load"
)

const (
	progressInterval = 500 * time.Millisecond
	barWidth         = 40
)

// report is the summary of a run, and its JSON.
type report struct {
	From       string `json:"from"`
	To         string `json:"to"`
	Size       int    `json:"size"`
	Persistent bool   `json:"persistent"`
	Producers  int    `json:"producers"`
	Consumers  int    `json:"consumers"`
	Batch      int    `json:"batch,omitempty"`
	load.Result
	Reconnections int64          `json:"reconnections"`
	Server        *serverUse     `json:"server,omitempty"`
	Clues         []explain.Step `json:"clues,omitempty"`
}

func (s *session) newReport(before, after *sample) *report {
	r := &report{From: s.from.name + ":" + s.queue + s.topic, To: s.to.name + ":" + s.receiveQueue + s.topic, Size: s.plan.Size,
		Persistent: s.persistent, Producers: s.plan.Producers, Consumers: s.consumers, Result: s.run.Result(),
		Reconnections: s.reconnections.Load()}
	if s.syncpoint {
		r.Batch = s.plan.Batch
	}
	r.Server = useBetween(before, after, r.Seconds)
	if keptPace := s.plan.Rate > 0 && r.Rate >= 0.95*s.plan.Rate; r.Server != nil && keptPace {
		r.Server.Limit = ""
	}
	return r
}

// showProgress updates one line of a terminal until ctx ends, and then erases it. A note can overwrite that line.
func (s *session) showProgress(ctx context.Context) {
	if !cli.IsTerminal(s.e.Stderr) {
		return
	}
	const erase = "\r\x1b[K"
	defer fmt.Fprint(s.e.Stderr, erase)
	var before int64
	for load.Sleep(ctx, progressInterval) {
		r := s.run.Result()
		rate := int64(float64(r.Received-before) / progressInterval.Seconds())
		fmt.Fprintf(s.e.Stderr, "%s%s sent, %s received, %s a second\r", erase, humanize.Comma(r.Sent), humanize.Comma(r.Received),
			humanize.Comma(rate))
		before = r.Received
	}
}

func (r *report) print(e *cli.Env, asJSON bool) error {
	if asJSON {
		return e.PrintJSON(r, "  ")
	}
	var out strings.Builder
	line := func(label, format string, args ...any) {
		out.WriteString(textwrap.Step(label, textfile.Escape(fmt.Sprintf(format, args...)), e.Columns()))
	}
	kind, units := "nonpersistent", ""
	if r.Persistent {
		kind = "persistent"
	}
	if r.Batch > 0 {
		units = fmt.Sprintf(", units of work of %d", r.Batch)
	}
	line("Path", "%s to %s", r.From, r.To)
	line("Load", "%s messages of %s bytes, %s, %s%s", kind, humanize.Comma(int64(r.Size)), cli.Counted(r.Producers, "producer"),
		cli.Counted(r.Consumers, "consumer"), units)
	line("Messages", "%s sent, %s received: %d lost, %d doubled, %d reordered, %d altered", humanize.Comma(r.Sent), humanize.Comma(r.Received),
		r.Lost, r.Doubled, r.Reordered, r.Altered)
	if r.Pending > 0 {
		line("Pending", "%s found on a queue of the route", cli.Counted(int(r.Pending), "message"))
	}
	if r.NotArrived > 0 {
		line("Missing", "%s had not arrived, and may still be on the route", cli.Counted(int(r.NotArrived), "message"))
	}
	if r.Watched > 0 {
		line("Doubles", "looked for until %s after the last arrival", shortTime(r.Watched))
	}
	if r.PutsInDoubt+r.GetsInDoubt+r.Redelivered > 0 {
		line("In doubt", "%s, %d missing after an interrupted get, %d repeated after an interrupted commit",
			cli.Counted(int(r.PutsInDoubt), "put"), r.GetsInDoubt, r.Redelivered)
	}
	if r.Unrecognized > 0 {
		line("Other", "%s that this run did not send, or that changed beyond recognition", cli.Counted(int(r.Unrecognized), "message"))
	}
	if r.Received > 0 {
		rate := humanize.Comma(int64(r.Rate))
		if r.Rate < 100 {
			rate = fmt.Sprintf("%.3g", r.Rate)
		}
		line("Rate", "%s messages a second (%s/s) for %s", rate, humanize.IBytes(uint64(r.Rate*float64(r.Size))), shortTime(r.Seconds))
		line("Latency", "median %s, p99 %s, highest %s", shortTime(r.Latency.Median), shortTime(r.Latency.P99), shortTime(r.Latency.Highest))
	}
	line("Pause", "longest %s, %s", shortTime(r.LongestPause), cli.Counted(int(r.Reconnections), "reconnection"))
	if u := r.Server; u != nil {
		if u.Syncs > 0 {
			line("Disk", "%s, %s and %.1f commits a sync", cli.Counted(int(u.Syncs), "sync"), shortTime(u.SyncSeconds), u.CommitsPerSync)
		}
		line("CPU", "queue manager %.2f, this command %.2f, of %s", u.CPUs, u.BenchCPUs, cli.Counted(u.MachineCPUs, "CPU"))
		if u.Limit != "" {
			line("Limit", "%s", limitTexts[u.Limit])
		}
	}
	for _, clue := range r.Clues {
		if clue.Stage == "Remove" { // a command must stay on one line
			out.WriteString(textwrap.Step(clue.Stage, clue.Text, 0))
		} else {
			line(clue.Stage, "%s", clue.Text)
		}
	}
	r.drawHistogram(&out)
	_, err := io.WriteString(e.Stdout, out.String())
	return err
}

var limitTexts = map[string]string{
	"cpu":  "the CPUs, which the queue manager shares with this command",
	"disk": "disk syncs; more producers or a larger --batch put more messages in each",
}

func (r *report) drawHistogram(out io.Writer) {
	var most int64
	for _, b := range r.Latency.Histogram {
		most = max(most, b.Messages)
	}
	for i, b := range r.Latency.Histogram {
		if i == 0 {
			fmt.Fprintln(out)
		}
		bar := strings.Repeat("#", int((b.Messages*barWidth+most-1)/most))
		fmt.Fprintln(out, strings.TrimRight(fmt.Sprintf("  up to %6s %11s  %s", shortTime(b.UpTo), humanize.Comma(b.Messages), bar), " "))
	}
}

// shortTime formats seconds with up to three digits.
func shortTime(seconds float64) string {
	switch {
	case seconds < 0.0009995:
		return fmt.Sprintf("%.3g µs", seconds*1e6)
	case seconds < 0.9995:
		return fmt.Sprintf("%.3g ms", seconds*1e3)
	case seconds < 999.5:
		return fmt.Sprintf("%.3g s", seconds)
	}
	return fmt.Sprintf("%.0f s", seconds)
}
