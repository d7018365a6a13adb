package diagnose

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

const (
	chartColumns = 64
	chartRows    = 8
)

type placedPoint struct {
	place
	history.Point
}

// printDepths serves qmgrd history --depth. The parameters have been checked.
func printDepths(e *cli.Env, s *historySource, parameters url.Values, asJSON bool) error {
	q, _ := history.ParseQuery(parameters)
	d, err := s.client.Depths(e.Ctx, parameters)
	if s.inactive(e, err) {
		queues, _ := q.DepthQueues()
		d, err = s.reader(e).Depths(e.Ctx, queues, q)
	}
	if err != nil {
		return err
	}
	d.Coverage.Describe(time.Local)
	out := bufio.NewWriter(e.Stdout)
	if asJSON {
		for _, p := range d.Points {
			_ = cli.WriteJSON(out, placedPoint{s.place(), p}, "") // Flush returns the error
		}
		last := placedCoverage{place: s.place(), Op: "coverage", More: d.Omitted > 0, Coverage: d.Coverage, Growth: d.Growth,
			Notice: d.Notice}
		_ = cli.WriteJSON(out, last, "")
		return out.Flush()
	}
	if q.Queue == "" {
		drawChart(out, "TPCOUNT", d.Points, func(p history.Point) uint64 { return p.Topics })
	} else {
		drawChart(out, "Depth of "+textfile.Escape(q.Queue), d.Points, func(p history.Point) uint64 { return max(p.Depth, p.Highest) })
		fmt.Fprintln(out, d.Summary(time.Local))
	}
	fmt.Fprintln(out, textfile.EscapeLines(strings.Join(d.Coverage.Notes, "\n")))
	return out.Flush()
}

// drawChart draws the highest value in the period of each column. A column without a sample has ? on the axis.
func drawChart(out io.Writer, title string, points []history.Point, value func(history.Point) uint64) {
	if len(points) == 0 {
		return
	}
	start, end := points[0].Time, points[len(points)-1].Time
	column := func(t time.Time) int {
		return min(max(int(float64(t.Sub(start))/float64(max(end.Sub(start), 1))*chartColumns), 0), chartColumns-1)
	}
	var values [chartColumns]uint64
	var known [chartColumns]bool
	top := uint64(1)
	for _, p := range points {
		last := column(p.Time)
		for i := min(column(p.Time.Add(-time.Duration(p.Seconds*float64(time.Second))))+1, last); i <= last; i++ {
			values[i], known[i] = max(values[i], value(p)), true
		}
		top = max(top, value(p))
	}
	label, bars := strconv.FormatUint(top, 10), []rune(" ▁▂▃▄▅▆▇█")
	fmt.Fprintln(out, title)
	for row := chartRows - 1; row >= 0; row-- {
		line := []rune(fmt.Sprintf("%*s │", len(label), ""))
		if row == chartRows-1 {
			line = []rune(label + " ┤")
		}
		for _, v := range values {
			eighths := int(math.Ceil(float64(v) / float64(top) * chartRows * 8))
			line = append(line, bars[min(max(eighths-8*row, 0), 8)])
		}
		fmt.Fprintln(out, strings.TrimRight(string(line), " "))
	}
	axis := fmt.Sprintf("%*d └", len(label), 0)
	for _, has := range known {
		axis += map[bool]string{true: "─", false: "?"}[has]
	}
	const layout = "2006-01-02 15:04"
	fmt.Fprintf(out, "%s\n%*s  %s%*s\n", axis, len(label), "", start.Local().Format(layout),
		chartColumns-len(layout), end.Local().Format(layout))
}
