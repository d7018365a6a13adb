package monitor

import (
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// callMetrics are the counters of MQI calls, under the names that IBM's container image gives them.
var callMetrics = func() []metric[qmgr.Totals] {
	type (
		kinds    = []statistics.Kind
		outcomes = []statistics.Outcome
	)
	var (
		persistent, nonpersistent = outcomes{statistics.Persistent}, outcomes{statistics.Nonpersistent}
		succeeded, failed         = outcomes{statistics.Persistent, statistics.Nonpersistent}, outcomes{statistics.Failed}

		put, put1, puts      = kinds{statistics.Put}, kinds{statistics.Put1}, kinds{statistics.Put, statistics.Put1}
		get, browse, publish = kinds{statistics.Get}, kinds{statistics.Browse}, kinds{statistics.Publish}
	)
	var list []metric[qmgr.Totals]
	add := func(name, help string, of kinds, with outcomes, part func(statistics.Total) uint64) {
		list = append(list, metric[qmgr.Totals]{"ibmmq_qmgr_" + name + "_total", counter, help, func(t *qmgr.Totals) (sum int64) {
			for _, kind := range of {
				for _, outcome := range with {
					sum += int64(part(t.Calls[kind][outcome]))
				}
			}
			return sum
		}})
	}
	calls := func(t statistics.Total) uint64 { return t.Calls }
	bytes := func(t statistics.Total) uint64 { return t.Bytes }

	add("mqconn_mqconnx", "Successful MQCONN and MQCONNX calls.", kinds{statistics.Connect}, succeeded, calls)
	add("mqdisc", "MQDISC calls.", kinds{statistics.Disconnect}, succeeded, calls)
	add("mqopen", "Successful MQOPEN calls.", kinds{statistics.Open}, succeeded, calls)
	add("failed_mqopen", "Failed MQOPEN calls.", kinds{statistics.Open}, failed, calls)
	add("mqclose", "Successful MQCLOSE calls.", kinds{statistics.Close}, succeeded, calls)
	add("mqinq", "Successful MQINQ calls.", kinds{statistics.Inquire}, succeeded, calls)
	add("mqset", "Successful MQSET calls.", kinds{statistics.Set}, succeeded, calls)
	add("commit", "Commits.", kinds{statistics.Commit}, succeeded, calls)
	add("rollback", "Backouts that applications asked for.", kinds{statistics.Backout}, succeeded, calls)
	add("expired_message", "Messages that expired.", kinds{statistics.Expire}, succeeded, calls)
	add("purged_queue", "Times that a queue was cleared.", kinds{statistics.Purge}, succeeded, calls)
	add("mqput_mqput1", "Successful puts to queues.", puts, succeeded, calls)
	add("mqput_mqput1_bytes", "Bytes put to queues.", puts, succeeded, bytes)
	add("failed_mqput", "Failed MQPUT calls on queues.", put, failed, calls)
	add("destructive_get", "Messages got destructively.", get, succeeded, calls)
	add("destructive_get_bytes", "Bytes got destructively.", get, succeeded, bytes)
	add("failed_mqget", "Destructive gets that failed or found no message.", get, failed, calls)
	add("failed_browse", "Browses that failed or found no message.", browse, failed, calls)
	add("topic_mqput_mqput1", "Successful puts to topics.", publish, succeeded, calls)
	add("topic_put_bytes", "Bytes put to topics.", publish, succeeded, bytes)
	add("failed_topic_mqput_mqput1", "Failed puts to open topics.", publish, failed, calls)
	for _, class := range []struct {
		prefix, messages string
		with             outcomes
	}{{"persistent", " persistent messages.", persistent}, {"non_persistent", " nonpersistent messages.", nonpersistent}} {
		add(class.prefix+"_message_mqput", "MQPUT calls with"+class.messages, put, class.with, calls)
		add(class.prefix+"_message_mqput1", "MQPUT1 calls with"+class.messages, put1, class.with, calls)
		add(class.prefix+"_message_put_bytes", "Bytes put in"+class.messages, puts, class.with, bytes)
		add(class.prefix+"_message_destructive_get", "Destructive gets of"+class.messages, get, class.with, calls)
		add(class.prefix+"_message_get_bytes", "Bytes got in"+class.messages, get, class.with, bytes)
		add(class.prefix+"_message_browse", "Browses of"+class.messages, browse, class.with, calls)
		add(class.prefix+"_message_browse_bytes", "Bytes browsed in"+class.messages, browse, class.with, bytes)
		add(class.prefix+"_topic_mqput_mqput1", "Puts to topics of"+class.messages, publish, class.with, calls)
	}
	return list
}()
