package monitor

import (
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// otherBranches is the label of the top-level branches that have no series of their own.
const otherBranches = "+"

// writeBranches writes the size of the topic tree, in a number of series that does not grow with it.
func (s *scrape) writeBranches() {
	type branch struct {
		name string
		pubsub.Counts
	}
	all := []branch{{name: otherBranches}}
	for _, row := range s.manager.Topics().Overview().Rows {
		if row.Branches > 1 || row.Topic == otherBranches || validText(row.Topic) != row.Topic {
			all[0].Add(&row.Counts)
		} else {
			all = append(all, branch{row.Topic, row.Counts})
		}
	}
	labels := []string{"platform", platform, "qmgr", s.manager.Name()}
	writeFamilies(s, all, func(b *branch) []string { return append([]string{"branch", b.name}, labels...) }, []metric[branch]{
		{"qmgrd_topic_branch_nodes", gauge, "Topics in a top-level branch.", func(b *branch) int64 { return b.Topics }},
		{"qmgrd_topic_branch_unused_nodes", gauge, "Its unused topics.", func(b *branch) int64 { return b.Unused }},
		{"qmgrd_topic_branch_retained_publications", gauge, "Its retained publications.", func(b *branch) int64 { return b.Retained }},
		{"qmgrd_topic_branch_retained_bytes", gauge, "Bytes of its retained publications.", func(b *branch) int64 { return b.Bytes }},
		{"qmgrd_topic_branch_subscriptions", gauge, "Its subscriptions.", (*branch).Subscriptions},
	})
	type pressure = pubsub.Pressure
	writeFamilies(s, []pressure{s.manager.Topics().Pressure()}, func(*pressure) []string { return labels }, []metric[pressure]{
		{"qmgrd_topic_tree_bytes", gauge, "Estimated memory of the topic tree.", func(p *pressure) int64 { return p.Bytes }},
		{"qmgrd_topic_tree_bound_bytes", gauge, "Memory beyond which unused topics go early.", func(p *pressure) int64 { return p.Bound }},
		{"qmgrd_topic_remembered_removals", gauge, "Removed retained publications that are remembered, so that old copies cannot return.",
			func(*pressure) int64 { return int64(s.manager.Subscriptions().Retained().RemovedCount()) }},
		{"qmgrd_topic_removed_early_total", counter, "Unused topics removed before TREELIFE.",
			func(p *pressure) int64 { return p.RemovedEarly.Count }},
		{"qmgrd_topic_refusals_total", counter, "New topics and retained publications refused for lack of memory.",
			func(p *pressure) int64 { return p.Refused.Count }},
	})
}
