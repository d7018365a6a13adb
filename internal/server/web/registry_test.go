package web

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

func TestRegistryShowsSamples(t *testing.T) {
	r := newRegistry(func(emit func(obs.Sample)) {
		emit(obs.Sample{Name: "ibmmq_queue_depth", Help: "h", Labels: []string{"queue"}, Values: []string{"A"}, Value: 7})
		emit(obs.Sample{Name: "ibmmq_queue_depth", Help: "h", Labels: []string{"queue"}, Values: []string{"B"}, Value: 0})
	})
	fams, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range fams {
		if f.GetName() == "ibmmq_queue_depth" {
			if len(f.Metric) != 2 || f.Metric[0].GetGauge().GetValue() != 7 {
				t.Errorf("family: %v", f)
			}
			return
		}
	}
	t.Error("ibmmq_queue_depth is missing")
}
