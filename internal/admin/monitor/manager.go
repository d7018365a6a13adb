package monitor

import (
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func (s *scrape) writeManager() {
	type status = qmgr.Status
	current := s.manager.Status()
	topics, subscriptions := s.manager.TreeCounts()
	disk := diskUsage(current.Dir)
	service := func(state string) int64 { return oneIf(state == "RUNNING") * mqi.MQSVC_STATUS_RUNNING }
	used := func(*status) int64 { return onlyIf(disk.total > 0, disk.used) }
	totals := s.manager.Totals()
	count := func(n uint64) func(*status) int64 { return func(*status) int64 { return int64(n) } }
	labels := func(*status) []string { return []string{"platform", platform, "qmgr", s.manager.Name()} }
	writeFamilies(s, []status{current}, labels, []metric[status]{
		{"ibmmq_qmgr_connection_count", gauge, "Connected applications.", func(m *status) int64 { return int64(m.Connections) }},
		{"ibmmq_qmgr_command_server_status", gauge, "0 stopped, 2 running.", func(m *status) int64 { return service(m.CommandServer) }},
		{"ibmmq_qmgr_channel_initiator_status", gauge, "0 stopped, 2 running.", func(m *status) int64 { return service(m.ChannelInitiator) }},
		{"ibmmq_qmgr_queue_manager_file_system_free_space_percentage", gauge, "Free space in the data directory.",
			func(*status) int64 { return onlyIf(disk.total > 0, disk.freeHundredths()/100) }},
		{"ibmmq_qmgr_queue_manager_file_system_in_use_bytes", gauge, "Used space in the file system of the data directory.", used},
		{"ibmmq_qmgr_log_file_system_in_use_bytes", gauge, "Used space in the file system of the log, which is the same.", used},
		{"ibmmq_qmgr_log_file_system_max_bytes", gauge, "Size of that file system.", func(*status) int64 { return onlyIf(disk.total > 0, disk.total) }},
		{"ibmmq_qmgr_interval_mqput_mqput1_total_count", counter, "Messages put to local queues.", count(totals.Puts)},
		{"ibmmq_qmgr_interval_destructive_get_total_count", counter, "Messages got destructively.", count(totals.Gets)},
		{"ibmmq_qmgr_put_persistent_messages_bytes", counter, "Bytes of persistent messages put.", count(totals.PersistentBytes)},
		{"ibmmq_qmgr_put_non_persistent_messages_bytes", counter, "Bytes of nonpersistent messages put.", count(totals.NonpersistentBytes)},
		{"ibmmq_qmgr_published_to_subscribers_message_count", counter, "Copies of publications sent to subscribers.", count(totals.Delivered)},
		{"ibmmq_qmgr_published_to_subscribers_message_total", counter, "Copies of publications sent to subscribers.", count(totals.Delivered)},
		{"ibmmq_qmgr_log_logical_written_bytes_total", counter, "Bytes written to the log.", count(current.Store.BytesWritten)},
		{"qmgrd_topic_nodes", gauge, "Nodes in the topic tree (TPCOUNT).", func(*status) int64 { return int64(topics) }},
		{"qmgrd_subscriptions", gauge, "Subscriptions (SUBCOUNT).", func(*status) int64 { return int64(subscriptions) }},
		{"qmgrd_metrics_truncated", gauge, "1 if topics, subscriptions, queues or clients were left out of this scrape.",
			func(*status) int64 { return oneIf(s.truncated) }},
	})
	writeFamilies(s, []qmgr.Totals{totals}, func(*qmgr.Totals) []string { return labels(nil) }, callMetrics)
	user, system := processCPU.percentages()
	s.writeFraction("ibmmq_qmgr_user_cpu_time_percentage", "Recent user CPU time of the process, as a share of all CPUs.", labels(nil), user)
	s.writeFraction("ibmmq_qmgr_system_cpu_time_percentage", "Recent system CPU time of the process, as a share of all CPUs.", labels(nil), system)
	s.writeFraction("ibmmq_qmgr_log_write_latency_seconds", "Moving average of the time to write and sync the log.", labels(nil),
		current.Store.SyncLatency.Seconds())
}

// fileSystem holds sizes in bytes. They are zero when unknown.
type fileSystem struct{ total, used, free int64 }

func diskUsage(dir string) fileSystem {
	space, _ := vfs.SpaceOf(dir) // zeros after an error
	return fileSystem{total: int64(space.Total), used: int64(space.Used), free: int64(space.Free)}
}

// DiskSpace returns the size and the free space of a directory's file system, in bytes. Both are zero when unknown.
func DiskSpace(dir string) (total, free int64) {
	disk := diskUsage(dir)
	return disk.total, disk.free
}

// freeHundredths is the free space in hundredths of a percent.
func (f fileSystem) freeHundredths() int64 {
	return int64(1e4 * float64(f.free) / float64(max(f.total, 1)))
}
