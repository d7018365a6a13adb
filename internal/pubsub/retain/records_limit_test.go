package retain

import (
	"strconv"
	"testing"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
)

func TestTheLeastRecentlyChangedRecordIsEvicted(t *testing.T) {
	s := &Store{records: records{byTopic: map[string]*keptRecord{}, unsaved: map[string]bool{}}}
	for i := range MaxRecords {
		s.records.set(strconv.Itoa(i), pubsub.RetainedRef(2), record.Record{})
	}
	s.records.set("0", pubsub.RetainedRef(4), record.Record{})
	s.records.set("one more", pubsub.RetainedRef(6), record.Record{})
	if kept := len(s.RemovedAfter(0)); kept != MaxRecords || s.RemovedOn("0") == nil || s.RemovedOn("1") != nil {
		t.Errorf("%d records remain; the changed one: %v; the oldest: %v", kept, s.RemovedOn("0"), s.RemovedOn("1"))
	}
}
