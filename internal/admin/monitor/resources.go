package monitor

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// A resource publication holds the elements of one type of one class. Subscribers learn their numbers from the metadata.
type (
	resourceClass struct {
		name, description string
		perQueue          bool
		types             []resourceType
	}
	resourceType struct {
		name, description string
		elements          []element
	}
	element struct {
		description string // exporters derive metric names from it, so it must equal IBM's
		unit        int32  // MQIAMO_MONITOR_*
		value       func(*usage) int64
	}
)

const (
	unit    = mqi.MQIAMO_MONITOR_UNIT
	delta   = mqi.MQIAMO_MONITOR_DELTA
	percent = mqi.MQIAMO_MONITOR_PERCENT
)

var resourceClasses = []resourceClass{
	{"CPU", "CPU and memory", false, []resourceType{
		{"QMgrSummary", "Use by the queue manager", []element{
			{"User CPU time - percentage estimate for queue manager", percent, func(u *usage) int64 { return u.userCPU }},
			{"System CPU time - percentage estimate for queue manager", percent, func(u *usage) int64 { return u.systemCPU }},
			{"RAM total bytes - estimate for queue manager", mqi.MQIAMO_MONITOR_MB, func(u *usage) int64 { return u.memory >> 20 }},
		}},
	}},
	{"DISK", "Storage", false, []resourceType{
		{"QMgrSummary", "File system of the data directory", []element{
			{"Queue Manager file system - bytes in use", mqi.MQIAMO_MONITOR_MB, func(u *usage) int64 { return u.disk.used >> 20 }},
			{"Queue Manager file system - free space", percent, func(u *usage) int64 { return u.disk.freeHundredths() }},
		}},
		{"Log", "Recovery log", []element{
			{"Log - bytes in use", unit, func(u *usage) int64 { return int64(u.store.LogBytes) }},
			{"Log - bytes max", unit, func(u *usage) int64 { return int64(u.store.LogLimit) }},
			{"Log file system - bytes in use", unit, func(u *usage) int64 { return u.disk.used }},
			{"Log file system - bytes max", unit, func(u *usage) int64 { return u.disk.total }},
			{"Log - logical bytes written", delta, func(u *usage) int64 { return u.written }},
			{"Log - write latency", mqi.MQIAMO_MONITOR_MICROSEC, func(u *usage) int64 { return u.store.SyncLatency.Microseconds() }},
		}},
	}},
	{"STATMQI", "Messaging on all queues", false, []resourceType{
		{"PUT", "Puts", []element{
			{"Interval total MQPUT/MQPUT1 count", delta, func(u *usage) int64 { return int64(u.totals.Puts) }},
			{"Put persistent messages - byte count", delta, func(u *usage) int64 { return int64(u.totals.PersistentBytes) }},
			{"Put non-persistent messages - byte count", delta, func(u *usage) int64 { return int64(u.totals.NonpersistentBytes) }},
		}},
		{"GET", "Gets", []element{{"Interval total destructive get- count", delta, func(u *usage) int64 { return int64(u.totals.Gets) }}}},
		{"PUBLISH", "Publications", []element{
			{"Published to subscribers - message count", delta, func(u *usage) int64 { return int64(u.totals.Delivered) }},
		}},
	}},
	{"STATQ", "Messaging by queue", true, []resourceType{
		{"PUT", "Puts", []element{{"MQPUT/MQPUT1 count", delta, func(u *usage) int64 { return u.puts }}}},
		{"GET", "Gets", []element{{"MQGET count", delta, func(u *usage) int64 { return u.gets }}}},
		{"GENERAL", "Depth and handles", []element{
			{"Queue depth", unit, func(u *usage) int64 { return int64(u.queue.Depth) }},
			{"average queue time", mqi.MQIAMO_MONITOR_MICROSEC, func(u *usage) int64 { return u.queue.TimeShort }},
			{"open input count", unit, func(u *usage) int64 { return int64(u.queue.In) }},
			{"open output count", unit, func(u *usage) int64 { return int64(u.queue.Out) }},
		}},
	}},
}

const infoTopic = "$SYS/MQ/INFO"

// resourceTopic builds a topic string. A slash in a name is written as an ampersand.
func resourceTopic(manager string, levels ...string) string {
	levels = append([]string{"QMGR", manager, "Monitor"}, levels...)
	for i, level := range levels {
		levels[i] = strings.ReplaceAll(level, "/", "&")
	}
	return infoTopic + "/" + strings.Join(levels, "/")
}

func (c *resourceClass) dataTopic(manager, queue, typeName string) string {
	if c.perQueue {
		return resourceTopic(manager, c.name, queue, typeName)
	}
	return resourceTopic(manager, c.name, typeName)
}

func publication(manager, topic string, params []mqi.CFParam) (qmgr.SystemPublication, error) {
	message := mqi.CFMsg{Type: mqi.MQCFT_STATISTICS, Version: 3, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: append([]mqi.CFParam{mqi.CFString(mqi.MQCA_Q_MGR_NAME, manager)}, params...)}
	body, err := message.Append(nil, mqi.NativeCoding(1208))
	return qmgr.SystemPublication{Topic: topic, Body: body}, err
}
