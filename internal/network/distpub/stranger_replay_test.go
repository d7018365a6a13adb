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
			stored := map[string]bool{}
			must(w, b.store.Range(store.TableMeta, nil, nil, func(key, _ []byte) error {
				if peer, found := bytes.CutPrefix(key, []byte("pubsub.1.request ")); found {
					stored[string(bytes.TrimSpace(peer))] = true
				}
				return nil
			}))
			if len(stored) != limit {
				w.Errorf("run %d: %d requests are stored, want %d", run, len(stored), limit)
			}
			for i := strangers - limit; i < strangers; i++ {
				if name := fmt.Sprint("RUN", run, ".", i); !stored[name] {
					w.Fatalf("the request for %s was dropped instead of an older one", name)
				}
			}
			b.crash()
			w.settle()
		}
	})
}
