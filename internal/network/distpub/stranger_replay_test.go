package distpub_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestRequestsForTheReplaysOfStrangersAreLimited(t *testing.T) {
	const strangers, limit = 1100, 1000
	inTree(t, "across restarts", func(w *simulation, a, b, _ *site) {
		a.retain("N/1", "v", persistently)
		b.subscribe("S", "N/#")
		w.settle()
		sent := w.intercept("A", "B", func() { a.mqsc("REFRESH QMGR TYPE(PROXYSUB)") })
		for sent[0].RemoteQName != qmgr.PublicationQueue {
			sent = sent[1:]
		}
		replay := sent[0]
		header, payload, err := proxysub.Decode(replay.body)
		must(w, err)
		for run := range 2 {
			for i := range strangers {
				header.From = fmt.Sprint("RUN", run, ".", i)
				header.Publication.Path = []string{header.From}
				replay.body = append(header.Encode(), payload...)
				w.deliver(replay)
			}
			w.settle()
			stored := 0
			must(w, b.store.Range(store.TableMeta, nil, nil, func(key, _ []byte) error {
				if bytes.HasPrefix(key, []byte("pubsub.1.request ")) {
					stored++
				}
				return nil
			}))
			if stored != limit {
				w.Errorf("run %d: %d requests are stored, want %d", run, stored, limit)
			}
			b.crash()
			w.settle()
		}
	})
}
