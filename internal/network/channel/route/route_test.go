package route

import "testing"

func FuzzDecode(f *testing.F) {
	f.Add(Trace{}.With(Hop{QMgr: "A", Queue: "B", Forwarded: true, Notes: []string{"note"}}).Encode())
	f.Add([]byte(`{"version":1,"hops":[]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		trace, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := Decode(trace.Encode()); err != nil || again.Last().QMgr != trace.Last().QMgr {
			t.Errorf("%q came back as %v: %v", b, again, err)
		}
	})
}
