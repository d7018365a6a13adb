package monitor

import (
	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func (s *scrape) writeManager() {
	type status = qmgr.Status
	current := s.manager.Status()
	topics, subscriptions := s.manager.TreeCounts()
	disk := diskUsage(current.Dir)
	service := func(state string) int64 { return oneIf(state == "RUNNING") * mqi.MQSVC_STATUS_RUNNING }
	labels := func(*status) []string { return []string{"platform", platform, "qmgr", s.manager.Name()} }
	writeFamilies(s, []status{current}, labels, []metric[status]{
		{"ibmmq_qmgr_connection_count", gauge, "Connected applications.", func(m *status) int64 { return int64(m.Connections) }},
		{"ibmmq_qmgr_command_server_status", gauge, "0 stopped, 2 running.", func(m *status) int64 { return service(m.CommandServer) }},
		{"ibmmq_qmgr_channel_initiator_status", gauge, "0 stopped, 2 running.", func(m *status) int64 { return service(m.ChannelInitiator) }},
		{"ibmmq_qmgr_queue_manager_file_system_free_space_percentage", gauge, "Free space in the data directory.",
			func(*status) int64 { return onlyIf(disk.total > 0, disk.freeHundredths()/100) }},
		{"qmgrd_topic_nodes", gauge, "Nodes in the topic tree (TPCOUNT).", func(*status) int64 { return int64(topics) }},
		{"qmgrd_subscriptions", gauge, "Subscriptions (SUBCOUNT).", func(*status) int64 { return int64(subscriptions) }},
		{"qmgrd_metrics_truncated", gauge, "1 if topics or subscriptions were left out of this scrape.",
			func(*status) int64 { return oneIf(s.truncated) }},
	})
}

// fileSystem holds sizes in bytes. They are zero when unknown.
type fileSystem struct{ total, used, free int64 }

func diskUsage(dir string) fileSystem {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return fileSystem{}
	}
	block := int64(st.Bsize)
	return fileSystem{total: int64(st.Blocks) * block, used: int64(st.Blocks-st.Bfree) * block, free: int64(st.Bavail) * block}
}

// freeHundredths is the free space in hundredths of a percent.
func (f fileSystem) freeHundredths() int64 {
	return int64(1e4 * float64(f.free) / float64(max(f.total, 1)))
}
