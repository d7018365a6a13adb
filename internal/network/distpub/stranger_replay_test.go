package distpub_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const strangers, limit = 1100, 1000

// floodFromStrangers delivers to B a replay from each of many unknown queue managers. Their names are the prefix and a number.
func floodFromStrangers(w *simulation, prefix string) {
	a, b := w.sites["A"], w.sites["B"]
	a.retain("N/1", "v", persistently)
	b.subscribe(prefix+"S", "N/#")
	w.settle()
	sent := w.intercept("A", "B", func() { a.mqsc(refresh) })
	for sent[0].RemoteQName != qmgr.PublicationQueue {
		sent = sent[1:]
	}
	w.settle() // A repeats the lost request now, so the strangers come last
	replay := sent[0]
	header, payload, err := proxysub.Decode(replay.body)
	must(w, err)
	for i := range strangers {
		header.From = fmt.Sprint(prefix, i)
		header.Publication.Path = []string{header.From}
		replay.body = append(header.Encode(), payload...)
		w.deliver(replay)
	}
	w.settle()
}

func TestRequestsForTheReplaysOfStrangersAreLimited(t *testing.T) {
	inTree(t, "across restarts", func(w *simulation, _, b, _ *site) {
		for run := range 2 {
			floodFromStrangers(w, fmt.Sprint("RUN", run, "."))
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

func TestStrangersDoNotDisplaceAChildThatWasJustRemoved(t *testing.T) {
	inTree(t, "a repeated request to join", func(w *simulation, _, b, c *site) {
		join := w.intercept("C", "B", func() { c.mqsc(refresh) })
		if !slices.ContainsFunc(join, func(m transmission) bool { return bytes.Contains(m.body, []byte(`"join"`)) }) {
			w.Fatal("C has sent no request to join")
		}
		deliverJoin := func() {
			for _, m := range join {
				w.deliver(m)
			}
			w.settle()
		}
		deliverJoin()
		w.stopped[[2]string{"B", "C"}], w.stopped[[2]string{"C", "B"}] = true, true
		floodFromStrangers(w, "X")
		b.mqsc("RESET QMGR TYPE(PUBSUB) CHILD(C)")
		w.settle()
		deliverJoin()
		var relations hierarchy.State
		must(w, json.Unmarshal(b.take(state, 1)[0].Data, &relations))
		if relations.Related("C") || !relations.Related("D") {
			w.Errorf("B has the relations %v, want those to A and D", relations.Relations())
		}
	})
}
