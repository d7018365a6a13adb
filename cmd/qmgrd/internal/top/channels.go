package top

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

type channelReport struct {
	Name     string  `json:"name"`
	Type     string  `json:"type"`
	Status   string  `json:"status"`
	Messages float64 `json:"messagesPerSecond"`
	Batches  float64 `json:"batchesPerSecond"`
}

// reportChannels lists the channels that are not inactive: first those that are not running, then the busiest.
func (v *View) reportChannels(previous *api.Top, dt float64) []channelReport {
	before := map[string]api.TopChannel{}
	for _, c := range previous.Channels {
		before[c.Name] = c
	}
	var stalled, running []channelReport
	for _, c := range v.cur.Channels {
		old := before[c.Name]
		r := channelReport{c.Name, c.Type, c.Status, rate(old.Messages, c.Messages, dt), rate(old.Batches, c.Batches, dt)}
		switch {
		case c.Status == "INACTIVE" || !v.shows(c.Name):
		case c.Status == "RUNNING":
			running = append(running, r)
		default:
			stalled = append(stalled, r)
		}
	}
	slices.SortStableFunc(running, func(a, b channelReport) int { return cmp.Compare(b.Messages, a.Messages) })
	return append(stalled, running...)
}

// channelTable draws up to limit channels and a blank line, or nothing if there are none.
func channelTable(list []channelReport, w, limit int) []topLine {
	if limit = min(limit, len(list)); limit == 0 {
		return nil
	}
	row := rowsOf("%8s %10s %7s %7s", w)
	out := []topLine{row(fmt.Sprintf("CHANNEL (%d of %d)", limit, len(list)), styleHead, "TYPE", "STATUS", "MSG/s", "BATCH/s")}
	for _, c := range list[:limit] {
		style := stylePlain
		if c.Status != "RUNNING" {
			style = styleHot
		}
		out = append(out, row(c.Name, style, c.Type, c.Status, short(c.Messages), short(c.Batches)))
	}
	return append(out, topLine{})
}
