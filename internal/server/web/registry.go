package web

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// newRegistry returns a registry with the metrics of the process and those of the sources.
func newRegistry(sources ...obs.Source) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "qmgrd_log_lines_dropped_total",
		Help: "Log lines dropped because the reader was closed or stalled."}, func() float64 { return float64(obs.DroppedLogLines()) }))
	for _, s := range sources {
		r.MustRegister(sourceCollector{s})
	}
	return r
}

// sourceCollector collects the samples of one source. It describes none in advance, because the queues are known only at a scrape.
type sourceCollector struct{ src obs.Source }

func (sourceCollector) Describe(chan<- *prometheus.Desc) {}

func (c sourceCollector) Collect(ch chan<- prometheus.Metric) {
	c.src(func(s obs.Sample) {
		kind := prometheus.GaugeValue
		if s.Counter {
			kind = prometheus.CounterValue
		}
		d := prometheus.NewDesc(s.Name, s.Help, s.Labels, nil)
		m, err := prometheus.NewConstMetric(d, kind, s.Value, s.Values...)
		if s.Buckets != nil {
			m, err = prometheus.NewConstHistogram(d, s.Count, s.Value, s.Buckets, s.Values...)
		}
		if err != nil {
			m = prometheus.NewInvalidMetric(d, err)
		}
		ch <- m
	})
}
