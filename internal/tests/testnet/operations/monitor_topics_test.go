package operations_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

func TestTopicStatusHasTheSameRowsInAnyOrder(t *testing.T) {
	r := newRig(t)
	r.mqsc("ALTER QMGR MAXHANDS(2000)")
	for _, topic := range []string{"a", "a", "a", "a/b", "/", "/c", "$x"} {
		r.put("", topic)
	}
	for _, topic := range []string{"a", "a", "a", "#", "+", "/#", "a/+", "a/#", "$x", "$SYS/MQ/INFO/QMGR/QM1/Monitor/CPU/QMgrSummary"} {
		r.subscribe(topic)
	}
	for i := range 1100 {
		r.put("", fmt.Sprint("many/", i))
	}
	everything, _ := pubsub.ParseFilter("#", pubsub.SchemeTopic)
	list := func(typ pubsub.StatusType, page pubsub.Page) (all []string) {
		for !page.Done() {
			var rows []pubsub.Row
			rows, page = r.manager.TopicStatus(everything, typ, page)
			for _, row := range rows {
				all = append(all, fmt.Sprintf("%s %p", row.Topic, row.Sub))
			}
		}
		slices.Sort(all)
		return all
	}
	for _, typ := range []pubsub.StatusType{pubsub.StatusPub, pubsub.StatusOwnSub} {
		for _, limit := range []int{0, 1, 2} {
			if got, want := list(typ, pubsub.Page{Limit: limit, AnyOrder: true}), list(typ, pubsub.Page{}); !slices.Equal(got, want) {
				t.Errorf("type %d, limit %d: %d rows, want %d", typ, limit, len(got), len(want))
			}
		}
	}
}
