// Package spans turns the trace events of sampled messages into OpenTelemetry spans, and sends them to a collector.
//
// The goroutine that handles a message only adds a span to a bounded queue, or counts it as dropped. One goroutine passes
// the queue to the SDK, and waits when the collector is slow.
package spans

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"github.com/rs/zerolog"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// flushLimit is how long Close tries to send the last spans.
const flushLimit = 500 * time.Millisecond

// Options configure an Exporter, together with the OTEL_ variables of the process.
type Options struct {
	QMgr, Version string
	Endpoint      string // from qm.ini
	LoopbackOnly  bool
	Forbidden     error // if set, New fails with it when a collector is configured
	Clock         clock.Clock
	Log           *zerolog.Logger
}

// Exporter is a trace.Follower and an aggr.Observer.
type Exporter struct {
	opt          Options
	manager      *qmgr.Manager
	aggregations aggregations

	queue             chan *span
	closing, closed   chan struct{}
	abort             context.CancelFunc // makes every export fail at once
	exported, dropped atomic.Int64
}

// silenceSDK keeps the SDK from writing to standard error, where it would show the values of variables.
var silenceSDK = sync.OnceFunc(func() {
	otel.SetLogger(logr.Discard())
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(error) {}))
})

// New does not connect to the collector. Its error has no secrets. The caller must call Attach before use, and Close after it.
func New(o Options) (*Exporter, error) {
	s, err := readSettings(o.Endpoint)
	switch {
	case err != nil:
		return nil, err
	case o.Forbidden != nil:
		return nil, o.Forbidden
	case o.LoopbackOnly && !hostport.IsLoopback(s.endpoint.Hostname()):
		return nil, fmt.Errorf("%s is not called because QMGRD_LOOPBACK_ONLY is set", s.collector())
	}
	silenceSDK()
	x := &Exporter{opt: o, queue: make(chan *span, s.queue), closing: make(chan struct{}), closed: make(chan struct{}),
		aggregations: aggregations{byID: map[mqi.ID]*list.Element{}, byReply: map[replyKey][]*leg{}}}
	out, err := newSender(x, s)
	if err != nil {
		return nil, err
	}
	out.aborted, x.abort = context.WithCancel(context.Background())
	go x.run(sdk.NewTracerProvider(sdk.WithResource(resourceOf(o, s)), sdk.WithBatcher(out, sdk.WithBlocking(), sdk.WithMaxQueueSize(s.batch),
		sdk.WithMaxExportBatchSize(s.batch), sdk.WithBatchTimeout(s.delay), sdk.WithExportTimeout(s.batchTimeout))))
	for _, warning := range s.warnings {
		o.Log.Warn().Str(obs.FieldAMQ, "AMQ7090W").Msg(warning)
	}
	o.Log.Info().Msgf("OpenTelemetry spans go to %s where OTELTRAC is ON", s.collector())
	return x, nil
}

func resourceOf(o Options, s *settings) *resource.Resource {
	r, err := resource.New(context.Background(), resource.WithTelemetrySDK(), resource.WithHost(),
		resource.WithAttributes(semconv.ServiceName(o.QMgr), semconv.ServiceVersion(o.Version), attribute.String("qmgrd.qmgr", o.QMgr)),
		resource.WithFromEnv())
	if err != nil {
		s.ignore("part of OTEL_RESOURCE_ATTRIBUTES", "name=value, separated by commas")
	}
	return r
}

// Attach names the queue manager whose OTELTRAC attributes apply.
func (x *Exporter) Attach(m *qmgr.Manager) { x.manager = m }

func (x *Exporter) submit(s *span) {
	select {
	case x.queue <- s:
	default:
		x.dropped.Add(int64(1 + len(s.children)))
	}
}

func (x *Exporter) run(provider *sdk.TracerProvider) {
	defer close(x.closed)
	tracer := provider.Tracer("github.com/qmgrd/qmgrd")
	for {
		select {
		case s := <-x.queue:
			s.writeTo(parentOf(s.context), tracer)
		case <-x.closing:
			for range len(x.queue) {
				s := <-x.queue
				s.writeTo(parentOf(s.context), tracer)
			}
			_ = provider.Shutdown(context.Background()) // the sender has counted and logged any failure
			return
		}
	}
}

// Close sends the waiting spans, unless that takes longer than flushLimit.
func (x *Exporter) Close() {
	defer x.abort()
	defer x.opt.Clock.AfterFunc(flushLimit, x.abort).Stop()
	close(x.closing)
	<-x.closed
	if n := x.dropped.Load(); n > 0 {
		x.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ6109W").Msgf("OpenTelemetry spans dropped since the start: %d", n)
	}
}

// Samples is an obs.Source.
func (x *Exporter) Samples(emit func(obs.Sample)) {
	count := func(name, help string, n int64) {
		emit(obs.Sample{Name: name, Help: help, Counter: true, Labels: []string{"qmgr"}, Values: []string{x.opt.QMgr}, Value: float64(n)})
	}
	count("qmgrd_spans_exported_total", "OpenTelemetry spans that the collector has accepted.", x.exported.Load())
	count("qmgrd_spans_dropped_total", "OpenTelemetry spans lost to a full queue or a failed export.", x.dropped.Load())
}
