package spans

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/publicroots"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// logInterval is the least time from the warning of a failed export to the next entry.
const logInterval = time.Minute

// sender counts and logs the results of the SDK's exporter. The SDK calls it from one goroutine.
type sender struct {
	sdk.SpanExporter
	owner    *Exporter
	settings *settings
	aborted  context.Context
	warned   time.Time
	failing  bool // according to the log
}

func newSender(owner *Exporter, s *settings) (out *sender, err error) {
	if s.endpoint.Scheme == "https" {
		publicroots.Install()
	}
	out = &sender{owner: owner, settings: s}
	if s.grpc {
		out.SpanExporter, err = otlptracegrpc.New(context.Background(), otlptracegrpc.WithEndpointURL(s.collector()),
			otlptracegrpc.WithHeaders(s.headers), otlptracegrpc.WithTimeout(s.timeout))
	} else {
		out.SpanExporter, err = otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(s.endpoint.String()),
			otlptracehttp.WithHeaders(s.headers), otlptracehttp.WithHTTPClient(newHTTPClient(s)))
	}
	if err != nil {
		return nil, errors.New(s.redact(err))
	}
	return out, nil
}

func (s *sender) ExportSpans(ctx context.Context, batch []sdk.ReadOnlySpan) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.aborted, cancel)()
	err := s.aborted.Err()
	if err == nil {
		err = s.SpanExporter.ExportSpans(ctx, batch)
	}
	lost := lostBy(err, len(batch))
	s.owner.dropped.Add(int64(lost))
	s.owner.exported.Add(int64(len(batch) - lost))
	switch log, now := s.owner.opt.Log, s.owner.opt.Clock.Now(); {
	case s.aborted.Err() != nil || now.Sub(s.warned) < logInterval:
	case lost == 0 && s.failing:
		s.failing = false
		log.Info().Str(obs.FieldAMQ, "AMQ6109I").Msgf("%s accepts OpenTelemetry spans again", s.settings.collector())
	case lost > 0:
		s.failing, s.warned = true, now
		log.Warn().Str(obs.FieldAMQ, "AMQ6109W").
			Msgf("OpenTelemetry spans for %s are dropped: %q", s.settings.collector(), s.settings.redact(err))
	}
	return nil
}

var rejected = regexp.MustCompile(`\((\d{1,9}) spans rejected\)$`)

// lostBy returns how many spans of a batch the collector has not accepted. The SDK reports a partial success only as text.
func lostBy(err error, batch int) int {
	if err == nil {
		return 0
	}
	if match := rejected.FindStringSubmatch(err.Error()); match != nil {
		n, _ := strconv.Atoi(match[1])
		return min(n, batch)
	}
	return batch
}
