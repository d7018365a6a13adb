package top

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

type memberReport struct {
	api.TopMember
	Messages float64 `json:"messagesPerSecond"`
}

// reportMembers lists the members of the queue-sharing group to which messages were sent.
func (v *View) reportMembers(previous *api.Top, dt float64) (list []memberReport) {
	before := map[string]uint64{}
	for _, m := range previous.Members {
		before[m.Member] = m.Total()
	}
	for _, m := range v.cur.Members {
		if m.Total() > 0 && v.shows(m.Member) {
			list = append(list, memberReport{m, rate(before[m.Member], m.Total(), dt)})
		}
	}
	return list
}

// memberTable draws up to limit members and a blank line, or nothing if there are none.
func memberTable(list []memberReport, w, limit int) []topLine {
	if limit = min(limit, len(list)); limit <= 0 {
		return nil
	}
	row := rowsOf("%10v %10v %10v %7v", w)
	out := []topLine{row(fmt.Sprintf("SENT TO MEMBER (%d of %d)", limit, len(list)), styleHead, "DIRECT", "ETCD", "CHANNEL", "MSG/s")}
	for _, m := range list[:limit] {
		out = append(out, row(m.Member, stylePlain, m.Direct, m.Etcd, m.Channel, short(m.Messages)))
	}
	return append(out, topLine{})
}
