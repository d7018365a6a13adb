package diagnosis

import (
	"cmp"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/branches"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// manyTopics is how many topics an application adds to a branch before that is reported.
const manyTopics = 100

const rootTopic = "(root)"

func ofTopics(m *qmgr.Manager) (list []Finding) {
	p := m.Topics().Pressure()
	if p.Refused.Count > 0 && m.Clock().Now().Sub(p.Refused.Last) <= discard.RefusalWindow {
		list = append(list, Finding{true, "topic", rootTopic, "Topic tree full", branches.Refused(m, &p) + "; run qmgrd topics"})
	}
	if cause := branches.RemovedEarly(m, &p); cause != "" {
		list = append(list, Finding{false, "topic", rootTopic, removedEarly, cause + "; run qmgrd topics"})
	}
	overview := m.Topics().Overview()
	for i := range overview.Rows {
		row := &overview.Rows[i]
		for _, share := range row.AddedBy {
			if share.LastDay >= manyTopics {
				list = append(list, growthFinding(m, overview, row, share))
			}
		}
	}
	return list
}

func growthFinding(m *qmgr.Manager, overview *pubsub.Survey, row *pubsub.BranchRow, share pubsub.Share) Finding {
	count := fmt.Sprint(share.LastDay)
	if !overview.Exact {
		count = "about " + count
	}
	cause := fmt.Sprintf("%s has added %s topics to %.300s, the last %s; the branch is kept mainly by %s", share.Application, count,
		row.Pattern, ago(m, share.Last), branches.KeptBy(row.KeptBy))
	if row.KeptBy == pubsub.KeptByTreeLife {
		cause += "(" + m.QmgrDef().Get("TREELIFE") + ")"
	}
	if row.MostlyIn != "" {
		cause += fmt.Sprintf(", and most of it is in %.300s", row.MostlyIn)
	}
	if m.Clock().Now().Sub(overview.Time) >= time.Second {
		cause += "; counted " + ago(m, overview.Time)
	}
	return Finding{false, "topic", fmt.Sprintf("%.300s", cmp.Or(row.Topic, rootTopic)), growing, cause + "; run qmgrd topics"}
}
