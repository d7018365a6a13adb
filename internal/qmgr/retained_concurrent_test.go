package qmgr

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestSubscriptionGetsEachConcurrentRetainedPublicationOnce(t *testing.T) {
	for name, syncpoint := range map[string]int32{"at once": mqi.MQPMO_NO_SYNCPOINT, "under syncpoint": mqi.MQPMO_SYNCPOINT} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, started)
			publisher := r.connectAs("publisher")
			var want []string
			for i := range 40 {
				want = append(want, fmt.Sprintf("%02d", i))
			}
			for round := range 500 {
				var publishing sync.WaitGroup
				started := make(chan struct{})
				publishing.Go(func() {
					close(started)
					for _, text := range want {
						if err := tryPub(publisher, fmt.Sprint(round, "/", text), text, mqi.MQPMO_RETAIN|syncpoint); err != nil {
							t.Error(err)
						}
						if err := publisher.Commit(bg); err != nil {
							t.Error(err)
						}
					}
				})
				<-started
				subscriber := r.connectAs("subscriber")
				q, _ := r.managed(subscriber, fmt.Sprint(round, "/#"), 0)
				publishing.Wait()
				got := strings.Fields(r.all(subscriber, q))
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Fatalf("round %d: got %d of %d: %v", round, len(got), len(want), got)
				}
			}
		})
	}
}
