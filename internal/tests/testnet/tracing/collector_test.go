// Package tracing tests the OpenTelemetry spans of running queue managers.
package tracing

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	parent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"
	body   = "confidential"
)

func TestMain(m *testing.M) { testnet.Main(m) }

// collector knows a span as "service: name (error)".
type collector struct {
	otlp.UnimplementedTraceServiceServer
	t     *testing.T
	url   string
	nodes []*testnet.Node

	mu    sync.Mutex
	names []string
	spans map[string]*tracepb.Span
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "5")
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func newCollector(t *testing.T) *collector {
	c := &collector{t: t, spans: map[string]*tracepb.Span{}}
	c.url = serve(t, func(_ http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		var request otlp.ExportTraceServiceRequest
		if err := proto.Unmarshal(data, &request); err != nil || r.URL.Path != "/v1/traces" || bytes.Contains(data, []byte(body)) {
			t.Errorf("%s: %v: %q", r.URL, err, data)
		}
		c.Export(r.Context(), &request)
	})
	return c
}

func (c *collector) Export(_ context.Context, r *otlp.ExportTraceServiceRequest) (*otlp.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, resource := range r.ResourceSpans {
		for _, s := range resource.ScopeSpans[0].Spans {
			name := value(resource.Resource.Attributes, "service.name").GetStringValue() + ": " + s.Name
			if s.Status.GetCode() == tracepb.Status_STATUS_CODE_ERROR {
				name += " (" + value(s.Attributes, "error.type").GetStringValue() + ")"
			}
			if fmt.Sprintf("%x", s.TraceId) != parent[3:35] {
				c.t.Errorf("%s is in trace %x", name, s.TraceId)
			}
			c.names, c.spans[name] = append(c.names, name), s
		}
	}
	return &otlp.ExportTraceServiceResponse{}, nil
}

func value(list []*common.KeyValue, key string) *common.AnyValue {
	for _, a := range list {
		if a.Key == key {
			return a.Value
		}
	}
	return nil
}

func start(t *testing.T, name, endpoint string) *testnet.Node {
	n := testnet.Start(t, name, testnet.Options{Embedded: true, INI: "OpenTelemetry:\n  Endpoint=" + endpoint + "\n"})
	n.MQSC("ALTER QMGR OTELTRAC(ON)\nDEFINE QLOCAL(Q)")
	return n
}

func (c *collector) start(name string) *testnet.Node {
	c.nodes = append(c.nodes, start(c.t, name, c.url))
	return c.nodes[len(c.nodes)-1]
}

func (c *collector) received() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.names))
}

// want stops the queue managers, which must have sent exactly these spans.
func (c *collector) want(names ...string) {
	c.t.Helper()
	defer func() {
		if got := c.received(); !slices.Equal(got, slices.Sorted(slices.Values(names))) {
			c.t.Fatalf("spans %q, want %q", got, names)
		}
	}()
	testnet.Eventually(c.t, "the spans", func() bool { return len(c.received()) >= len(names) })
	for _, n := range c.nodes {
		n.Stop()
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func message(t *testing.T, traceparent string) *mq.Message {
	m := mq.NewText(body)
	m.Persistence = mq.Persistent
	check(t, m.Properties.Set("traceparent", traceparent))
	check(t, m.Properties.Set("tracestate", "shop=1"))
	return m
}
