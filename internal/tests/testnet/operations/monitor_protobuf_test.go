package operations_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
)

func TestProtobufHasTheFamiliesOfTheText(t *testing.T) {
	r := newRig(t)
	r.mqsc(`DEFINE QLOCAL(Q) DESCR('a "é" \')`)
	r.mqsc("DEFINE SUB(S) TOPICSTR('price') DEST(Q)")
	r.put("", "price")
	r.put("", strings.Repeat("long\n", 100))
	var text, binary bytes.Buffer
	must(t, monitor.WriteMetrics(t.Context(), &text, r.manager, monitor.Options{}))
	must(t, monitor.WriteMetrics(t.Context(), &binary, r.manager, monitor.Options{Protobuf: true}))
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(&text)
	must(t, err)
	for got := proto.CloneOf(families["ibmmq_queue_depth"]); binary.Len() > 0; {
		must(t, protodelim.UnmarshalFrom(&binary, got))
		want := families[got.GetName()]
		if strings.Contains(got.GetName(), "_cpu_") { // it changes between scrapes
			*got.Metric[0].Gauge.Value = want.Metric[0].Gauge.GetValue()
		}
		if !proto.Equal(got, want) {
			t.Errorf("got %v\nwant %v", got, want)
		}
		delete(families, got.GetName())
	}
	for name := range families {
		t.Errorf("%s is missing", name)
	}
}
