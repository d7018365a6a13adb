package history

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// maxPoints is twice the minutes of two days. Of an older or longer period, Depths returns hours.
const maxPoints = 2 * 2 * 24 * 60

// Point has the total depth of some queues, and their puts and gets during the seconds before.
type Point struct {
	Time    time.Time `json:"time"`
	Seconds float64   `json:"seconds"` // 0 for the first point after a start
	Depth   uint64    `json:"depth"`   // the highest of an hour
	// Highest is the highest depth during the seconds, if that is above Depth. A total of several queues has none.
	Highest uint64 `json:"highest,omitempty"`
	Hourly  bool   `json:"hourly,omitempty"` // the point stands for up to an hour
	Puts    uint64 `json:"puts"`
	Gets    uint64 `json:"gets"`
	Topics  uint64 `json:"tpcount,omitempty"`
}

// Depths is the history of some queues' depths and rates.
type Depths struct {
	Points   []Point  `json:"points"`            // oldest first
	Omitted  int      `json:"omitted,omitempty"` // samples that kept only busier queues
	Growth   *Growth  `json:"growth,omitempty"`
	Coverage Coverage `json:"coverage"`
	// Text is the Summary, with times in UTC. Only the HTTP interface sets it.
	Text string `json:"summary,omitempty"`
	// Notice says that nothing was recorded for the queue, or that it does not exist.
	Notice string `json:"notice,omitempty"`

	recorded bool // a sample has one of the queues
}

// Growth is a rise of the depth.
type Growth struct {
	Began   Point `json:"began"` // the last point before it
	Reached Point `json:"reached"`
}

const (
	nothingRecorded = "Nothing was recorded for that name in this period"
	noSuchQueue     = "There is no such local queue now, or it is temporary."
)

// Points adds up the named queues since a time. They are known to exist, so those that a sample lacks count as empty.
func (r Reader) Points(ctx context.Context, queues map[string]bool, since time.Time) ([]Point, error) {
	d, err := r.readDepths(ctx, queues, Query{Since: since})
	return d.Points, err
}

// Depths adds up the named queues for the period of a query. Without names, the points still have TPCOUNT.
// It has no points for names that no sample has.
func (r Reader) Depths(ctx context.Context, queues map[string]bool, q Query) (Depths, error) {
	d, err := r.readDepths(ctx, queues, q)
	if len(queues) > 0 && !d.recorded && len(d.Points) > 0 {
		d.Points, d.Notice = nil, nothingRecorded+": it was not a local queue, or was temporary, or was idle and empty at each sample."
	}
	return d, err
}

func (r Reader) readDepths(ctx context.Context, queues map[string]bool, q Query) (Depths, error) {
	since, until := q.period()
	r.samplesSince = since
	var d Depths
	var chains [shareCount]chain
	for _, kind := range []shareKind{minutes, hours} {
		var points []Point
		var err error
		chains[kind], err = r.scan(ctx, kind, func(h header, payload []byte) bool {
			if len(payload) == 0 || h.to < since {
				return true
			}
			s, valid := parseSample(payload, queues)
			switch {
			case !valid || s.time < since || s.time > until:
			case s.partial && len(s.queues) < len(queues): // the total may be too low
				d.Omitted++
			default:
				p := s.point(len(queues))
				p.Hourly = kind == hours
				points = append(newest(points, maxPoints-1), p)
				d.recorded = d.recorded || len(s.queues) > 0
			}
			return valid
		})
		if err != nil {
			return d, err
		}
		if kind == minutes && len(points) == maxPoints {
			until = points[0].Time.UnixMicro() - 1
		} else if chains[kind].begun {
			until = min(until, chains[kind].from-1)
		}
		d.Points = append(points, d.Points...)
	}
	d.Coverage = coverageOf(q.Since, q.Until, chains[minutes], chains[hours])
	if from := chains[hours].start(); !from.IsZero() && (d.Coverage.From.IsZero() || from.Before(d.Coverage.From)) {
		d.Coverage.From = from
	}
	d.Coverage.Describe(time.UTC)
	d.Growth = growthOf(d.Points)
	return d, nil
}

// Depths is Reader.Depths with a last point for the present. It knows which queues exist, so an idle one has its points.
func (h *History) Depths(ctx context.Context, queues map[string]bool, q Query) (Depths, error) {
	d, err := h.Reader(ctx).readDepths(ctx, queues, q)
	if err != nil {
		return d, err
	}
	exists := len(queues) == 0
	h.sampler.source.EachQueue(false, func(a Activity) { exists = exists || queues[a.Queue] })
	if !exists {
		if d.Notice = noSuchQueue; !d.recorded {
			d.Points, d.Notice = nil, nothingRecorded+". "+noSuchQueue
		}
		return d, nil
	}
	now := h.opt.Clock.Now()
	if !q.Until.IsZero() && q.Until.Before(now) || now.Before(q.Since) {
		return d, nil
	}
	s := h.sampler.measure(now, nil)
	s.queues = slices.DeleteFunc(s.queues, func(a Activity) bool { return !queues[a.Queue] })
	if !s.partial || len(s.queues) == len(queues) {
		d.Points = append(d.Points, s.point(len(queues)))
		d.Growth = growthOf(d.Points)
	}
	return d, nil
}

// OmitTopics removes TPCOUNT, for a caller who may see only the queues.
func (d *Depths) OmitTopics() {
	for i := range d.Points {
		d.Points[i].Topics = 0
	}
	d.Growth = growthOf(d.Points)
}

// point adds up the sample's queues, which are some of the wanted ones.
func (s *sample) point(wanted int) Point {
	p := Point{Time: micros(s.time), Seconds: float64(s.length) / 1e6, Topics: s.topics}
	for _, a := range s.queues {
		p.Depth, p.Puts, p.Gets = p.Depth+a.Depth, p.Puts+a.Puts, p.Gets+a.Gets
		if wanted == 1 && a.Highest > a.Depth {
			p.Highest = a.Highest
		}
	}
	return p
}

// growthOf returns the rise to the present depth or, if that is small beside the highest, the rise to that. It is nil if there is none.
func growthOf(points []Point) *Growth {
	top := 0
	for i, p := range points {
		if p.Depth >= points[top].Depth {
			top = i
		}
	}
	if last := len(points) - 1; last > top && points[last].Depth > points[top].Depth/10 {
		if g := riseTo(points); g != nil {
			return g
		}
	}
	return riseTo(points[:min(top+1, len(points))])
}

// riseTo finds the rise that ends with the last point. It begins where the depth was last near its lowest, or last steady.
func riseTo(points []Point) *Growth {
	if len(points) < 2 {
		return nil
	}
	end, lowest := len(points)-1, points[0].Depth
	for _, p := range points {
		lowest = min(lowest, p.Depth)
	}
	depth := points[end].Depth
	if depth == lowest {
		return nil
	}
	start := end
	for points[start].Depth > lowest+(depth-lowest)/20 {
		start--
	}
	for points[end-1].Depth == depth {
		end--
	}
	for i := end - 1; i > start; i-- {
		if level := points[i].Depth; level <= lowest+(depth-lowest)/2 && isSteady(points[:i+1], points[end]) {
			start = i
		}
	}
	for start > 0 && points[start-1].Depth < points[start].Depth {
		start--
	}
	return &Growth{points[start], points[end]}
}

// isSteady reports whether the last points hardly vary beside the rise to top, for an hour and for as long as that rise takes.
func isSteady(points []Point, top Point) bool {
	last := points[len(points)-1]
	low, high := last.Depth, last.Depth
	for _, p := range slices.Backward(points) {
		if low, high = min(low, p.Depth), max(high, p.Depth); high-low > (top.Depth-last.Depth)/10 {
			return false
		}
		if last.Time.Sub(p.Time) >= max(top.Time.Sub(last.Time), time.Hour) {
			return true
		}
	}
	return false
}

// Summary says in words when the depth began to grow, and how high it was.
func (d *Depths) Summary(zone *time.Location) string {
	at := func(p Point) string { return p.Time.In(zone).Format("2006-01-02 15:04 MST") }
	before := func(p Point) string { return "before " + p.Time.In(zone).Format("2006-01-02 15:04:05 MST") }
	when := func(p Point) string {
		if p.Hourly {
			return "in the hour " + before(p)
		}
		return "at " + at(p)
	}
	omitted := ""
	if d.Omitted > 0 {
		omitted = fmt.Sprintf(" %s kept only busier queues.", textwrap.Counted(uint64(d.Omitted), "sample"))
	}
	if len(d.Points) == 0 {
		return cmp.Or(d.Notice, "No depth is recorded for this period.") + omitted
	}
	first, last := d.Points[0], d.Points[len(d.Points)-1]
	deepest := slices.MaxFunc(d.Points, func(a, b Point) int { return cmp.Compare(a.Depth, b.Depth) })
	peak := slices.MaxFunc(d.Points, func(a, b Point) int { return cmp.Compare(a.Highest, b.Highest) })
	var sentences []string
	if g := d.Growth; g != nil {
		began := "began to grow after " + at(g.Began)
		if g.Began.Hourly {
			began = "began to grow within an hour of " + at(g.Began)
		}
		if g.Began.Time.Equal(first.Time) && g.Began.Depth > 0 {
			began = "has grown since this period began at " + at(g.Began)
		}
		sentences = append(sentences,
			fmt.Sprintf("The depth %s, from %d, and reached %d %s.", began, g.Began.Depth, g.Reached.Depth, when(g.Reached)))
	}
	if peak.Highest > deepest.Depth {
		sentences = append(sentences, fmt.Sprintf("The highest depth was %d, in the minute %s.", peak.Highest, before(peak)))
	} else if d.Growth == nil {
		sentences = append(sentences, fmt.Sprintf("No depth above %d is recorded from %s to %s.", deepest.Depth, at(first), at(last)))
	}
	if last.Hourly {
		sentences = append(sentences, fmt.Sprintf("It was up to %d %s.", last.Depth, when(last)))
	} else {
		sentences = append(sentences, fmt.Sprintf("At %s it was %d.", at(last), last.Depth))
	}
	return strings.TrimSpace(strings.Join(sentences, " ") + omitted + " " + d.Notice)
}
