package console

import (
	"fmt"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func TestQueueHistoryKeepsAnHourOfTheBusiestQueues(t *testing.T) {
	var h QueueHistory
	queues := make([]qmgr.QueueMetrics, maxSampledQueues+1)
	for i := range queues {
		queues[i].Name, queues[i].Depth = fmt.Sprint("Q", i), i+1
	}
	for n := range 2 * maxQueueSamples {
		queues[1].Puts += 300
		if n == 2*maxQueueSamples-1 { // deleted and defined again
			queues[1].Puts = 60
		}
		h.add(time.Unix(0, 0).Add(time.Duration(n)*queueInterval), queues)
	}
	if got := h.sum(map[string]bool{"Q0": true, "Q1": true}); len(got.Depth) > 0 {
		t.Errorf("a total without the unsampled queue: %v", got.Depth[0])
	}
	got := h.sum(map[string]bool{"Q1": true, "Q2": true})
	if len(got.Depth) != 120 || got.Depth[0] != [2]float64{3600_000, 2 + 3} || got.Puts[0][1] != 10 || got.Puts[119][1] != 2 || got.Gets[0][1] != 0 {
		t.Fatalf("%d samples: %v %v", len(got.Depth), got.Depth[0], got.Puts)
	}
}
