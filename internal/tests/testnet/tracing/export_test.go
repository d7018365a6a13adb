package tracing

import (
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestVariablesChooseGRPCAndTheService(t *testing.T) {
	c, server := newCollector(t), grpc.NewServer()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	otlp.RegisterTraceServiceServer(server, c)
	go server.Serve(l)
	defer server.Stop()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://"+l.Addr().String())
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
	t.Setenv("OTEL_SERVICE_NAME", "broker")
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "-1")
	n := c.start("A")
	n.WaitLog("OTEL_BSP_MAX_QUEUE_SIZE is ignored")
	n.PutMessage("Q", message(t, parent))
	c.want("broker: put Q")
}

func TestASilentCollectorHoldsUpNothing(t *testing.T) {
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "2")
	t.Setenv("OTEL_BSP_EXPORT_TIMEOUT", "3600000")
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000")
	n := start(t, "A", serve(t, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	n.PutMessage("Q", slices.Repeat([]*mq.Message{message(t, parent)}, 50)...)
	n.Stop()
	n.WaitLog("spans dropped since the start: 50")
}

func TestRejectedSpansAreCounted(t *testing.T) {
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		reply, _ := proto.Marshal(&otlp.ExportTraceServiceResponse{PartialSuccess: &otlp.ExportTracePartialSuccess{RejectedSpans: 1}})
		w.Header().Set("Content-Type", "application/x-protobuf")
		w.Write(reply)
	})
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "3600000")
	t.Setenv("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "3")
	n := start(t, "A", url)
	n.PutMessage("Q", slices.Repeat([]*mq.Message{message(t, parent)}, 3)...)
	n.WaitLog("1 spans rejected")
	metrics := string(n.Request("GET", "/metrics"))
	for _, want := range []string{`qmgrd_spans_dropped_total{qmgr="A"} 1`, `qmgrd_spans_exported_total{qmgr="A"} 2`} {
		if !strings.Contains(metrics, want) {
			t.Errorf("no %s", want)
		}
	}
}

func TestCredentialsAreSentButNotLogged(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "Api-Key=hush1%201")
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "hush2" || r.Header.Get("Api-Key") != "hush1 1" || r.URL.Path != "/hush3/v1/traces" {
			t.Error(r.URL, r.Header)
		}
		http.Error(w, "hush4", http.StatusUnauthorized)
	})
	n := start(t, "A", strings.Replace(url, "//", "//me:hush2@", 1)+"/hush3")
	n.PutMessage("Q", message(t, parent))
	n.WaitLog("401 Unauthorized")
	if strings.Contains(n.Log(), "hush") {
		t.Error(n.Log())
	}
}

func TestAQuotedEndpointDoesNotStopTheStart(t *testing.T) {
	start(t, "A", `"http://localhost"`).WaitLog("AMQ7090W", "Endpoint in qm.ini must be")
}

func TestWithoutACollectorTheAttributeWarns(t *testing.T) {
	for endpoint, why := range map[string]string{"": "no collector is configured", "localhost": "must be an http or https URL"} {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
		n := testnet.Start(t, "A", testnet.Options{Embedded: true})
		if out := n.MQSC("ALTER QMGR OTELTRAC(ON)\nDEFINE QLOCAL(Q) OTELTRAC(ON)"); strings.Count(out, why) != 2 {
			t.Error(out)
		}
		n.Restart()
		n.WaitLog("AMQ8988W", why)
	}
}
