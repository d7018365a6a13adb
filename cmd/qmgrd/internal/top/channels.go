package top

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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

// channelTable draws a heading, up to limit rows and a blank line, or nothing. With sumIdle, several idle channels share a row.
func channelTable(list []channelReport, w, limit int, sumIdle bool) []topLine {
	if limit <= 0 || len(list) == 0 {
		return nil
	}
	idle := slices.IndexFunc(list, func(c channelReport) bool { return c.Status == "RUNNING" && c.Messages == 0 })
	if !sumIdle || idle < 0 || idle == len(list)-1 {
		idle = len(list)
	}
	row, shown := rowsOf("%8s %10s %7s %7s", w), min(limit, idle)
	out := []topLine{{}}
	for _, c := range list[:shown] {
		style := stylePlain
		if c.Status != "RUNNING" {
			style = styleHot
		}
		out = append(out, row(c.Name, style, c.Type, c.Status, short(c.Messages), short(c.Batches)))
	}
	if shown < min(limit, len(list)) {
		var names []string
		for _, c := range list[idle:] {
			names = append(names, c.Name)
		}
		out = append(out, topLine{fitWidth(fmt.Sprintf("%d running and idle: %s", len(names), strings.Join(names, ", ")), w), stylePlain})
		shown = len(list)
	}
	out[0] = row(fmt.Sprintf("CHANNEL (%d of %d)", shown, len(list)), styleHead, "TYPE", "STATUS", "MSG/s", "BATCH/s")
	return append(out, topLine{})
}
