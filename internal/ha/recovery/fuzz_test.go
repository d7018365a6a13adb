package recovery

import (
	"bytes"
	"testing"

	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/store"
)

func FuzzGroupFrames(f *testing.F) {
	m := history.Moment{Group: "east", Random: 1, Term: 2, Index: 3}
	live := history.New(history.Live, true, m).At(9)
	own := history.State{Role: history.Recovery, Eras: live.Eras, Position: live.Position}
	m.Random++
	next := live.Lead(9, m)
	entry := sentEntry{store.LogEntry{Index: 10, Term: 2, Data: []byte{1, 0, 4}}, 1, 1}.frame()
	for _, seed := range [][]byte{encode(report{State: next}), encode(report{State: own}), encode(next.Last()), encode(next.HandOver(m)),
		entry.payload, append(entry.header(), entry.payload...), make([]byte, listedLen)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := readFrame(bytes.NewReader(b), maxHello); err == nil && !bytes.HasPrefix(b, append(got.header(), got.payload...)) {
			t.Fatal("a frame has changed")
		}
		if listed, _ := ParseList(b); len(listed.Messages) > len(b)/listedLen {
			t.Fatal("the list has grown")
		}
		r := record{State: own}
		_ = (&follower{last: 9}).add(b, &store.Tx{}, &r)
		for _, key := range []string{stateKey, string(eraPrefix)} {
			if r.advance(history.Position{Index: 11}, []store.Entry{{Key: []byte(key), Value: b}}) == nil && !r.Valid() {
				t.Fatalf("invalid record %+v", r)
			}
		}
		peer, err := parseReport(frame{frameReport, b}, true)
		if err != nil {
			return
		}
		for _, s := range []history.State{own, next} {
			history.Partitioned(s, peer.State.Hear(s, m))
			s.Stream(peer.State)
			peer.State.Stream(s)
			if after := s.Hear(peer.State, m); !after.Valid() {
				t.Fatalf("invalid state %+v", after)
			}
		}
	})
}
