package api

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestTopSendsOnlyChangesAndTheClientRestoresTheRest(t *testing.T) {
	r, last := rand.New(rand.NewPCG(1, 2)), &Top{Sums: "not valid"}
	var queues []TopQueue
	for i := range 2000 {
		queues = append(queues, TopQueue{Name: fmt.Sprint("Q", i)})
	}
	for round := range 50 {
		queues[r.IntN(len(queues))].Puts++
		queues[r.IntN(len(queues))].Name = fmt.Sprint("Q", r.IntN(2000), ".", round) // one is deleted, and one defined
		slices.SortFunc(queues, ByQueueName)
		reply := &Top{Queues: slices.Clone(queues)}
		reply.OmitKnown(last.Sums)
		if round > 0 && len(reply.Queues) > 50 {
			t.Errorf("%d queues are sent", len(reply.Queues))
		}
		if reply.Complete(last); !slices.Equal(reply.Queues, queues) {
			t.Fatalf("round %d: the queues differ", round)
		}
		last = reply
	}
}
