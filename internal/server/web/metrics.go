package web

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// platform is what dashboards expect in the label of that name.
const platform = "UNIX"

// getMetrics writes the metrics of the registry, then streams those of the objects.
func (s *Server) getMetrics(w http.ResponseWriter, r *http.Request) error {
	options, err := scrapeOptions(w.Header(), r.URL.RawQuery)
	if err != nil {
		return err
	}
	families, err := s.metrics.Gather()
	if err != nil {
		s.log.Warn().Err(err).Msg("metrics are incomplete")
	}
	format := expfmt.NegotiateAccept(r.Header, expfmt.DefaultAcceptedFormats()...)
	if format.FormatType() == expfmt.TypeTextPlain {
		format = expfmt.NewFormat(expfmt.TypeTextPlain)
	}
	w.Header().Set("Content-Type", string(format))
	var out io.Writer = w
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
		defer compressed.Close()
		out = compressed
	}
	encoder := expfmt.NewEncoder(out, format)
	for _, family := range families {
		if encoder.Encode(family) != nil {
			panic(http.ErrAbortHandler)
		}
	}
	if typ := format.FormatType(); typ == expfmt.TypeTextPlain || typ == expfmt.TypeProtoDelim {
		options.Protobuf = typ == expfmt.TypeProtoDelim
		err = monitor.WriteMetrics(r.Context(), out, s.opt.Manager, options)
	} else {
		err = s.encodeObjectMetrics(r.Context(), encoder, options)
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// encodeObjectMetrics converts the metrics of the objects from text to a debugging format of protobuf. They are all in memory meanwhile.
func (s *Server) encodeObjectMetrics(ctx context.Context, to expfmt.Encoder, options monitor.Options) error {
	var text bytes.Buffer
	if err := monitor.WriteMetrics(ctx, &text, s.opt.Manager, options); err != nil {
		return err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(&text)
	for _, name := range slices.Sorted(maps.Keys(families)) {
		err = cmp.Or(err, to.Encode(families[name]))
	}
	return err
}

// NewMetrics makes a door that has nothing but GET /metrics, for whoever asks.
func NewMetrics(o Options) *Server {
	o.LoopbackAdmin = false
	s := New(o)
	mux, handle := s.newMux(func(string) access.Rule { return access.Rule{Scope: access.Public} })
	handle("GET /metrics", s.getMetrics)
	s.http.Handler = s.guard(mux)
	return s
}

// qmgrSamples: the status number 2 is MQQMSTA_RUNNING.
func (s *Server) qmgrSamples(emit func(obs.Sample)) {
	names, vals := []string{"qmgr", "platform"}, []string{s.opt.Name, platform}
	st := s.opt.Status()
	status := map[string]float64{"Starting": 1, "Running": 2, "Quiescing": 3}[st.Status]
	emit(obs.Sample{Name: "ibmmq_qmgr_status", Help: "1 starting, 2 running, 3 quiescing.", Labels: names, Values: vals,
		Value: status})
	emit(obs.Sample{Name: "ibmmq_qmgr_uptime", Help: "Seconds since the queue manager started.", Labels: names, Values: vals,
		Value: s.opt.Clock.Now().Sub(s.started).Seconds()})
	emit(obs.Sample{Name: "ibmmq_qmgr_active_listeners", Help: "Running listeners.", Labels: names, Values: vals,
		Value: float64(len(st.Listeners))})
}

// storeSamples are ours alone, so their names begin with qmgrd.
func (s *Server) storeSamples(emit func(obs.Sample)) {
	st := s.opt.Store.Stats()
	names, vals := []string{"qmgr"}, []string{s.opt.Name}
	for _, m := range []struct {
		name, help string
		counter    bool
		v          uint64
	}{
		{"qmgrd_store_syncs_total", "Disk syncs.", true, st.Syncs},
		{"qmgrd_store_commits_total", "Units of work made durable.", true, st.Commits},
		{"qmgrd_store_written_bytes_total", "Bytes written.", true, st.BytesWritten},
		{"qmgrd_store_checkpoints_total", "Checkpoints.", true, st.Checkpoints},
		{"qmgrd_store_memory_messages", "Nonpersistent messages, in memory and spilled to disk.", false, st.MemoryMessages},
		{"qmgrd_store_memory_bytes", "Bytes of nonpersistent messages in memory.", false, st.MemoryBytes},
		{"qmgrd_store_log_bytes", "Bytes of log on disk.", false, st.LogBytes},
		{"qmgrd_store_log_segments", "Log segments on disk.", false, st.LogSegments},
		{"qmgrd_store_space_for_puts_bytes", "Disk space that puts may still use.", false, st.SpaceForPuts},
		{"qmgrd_store_space_warning_bytes", "The space for puts below which the log warns.", false, st.SpaceWarning},
		{"qmgrd_store_damaged_records", "Stored messages and other records that are known to be damaged.", false, st.Damaged},
		{"qmgrd_store_repairs_total", "Damaged records that were repaired.", true, st.Repairs},
	} {
		emit(obs.Sample{Name: m.name, Help: m.help, Counter: m.counter, Labels: names, Values: vals, Value: float64(m.v)})
	}
}

func (s *Server) discardSamples(emit func(obs.Sample)) {
	s.opt.Manager.Discards().Source(s.opt.Name)(emit)
}
