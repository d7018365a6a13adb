package web

import (
	"context"
	"net/http"
	"strings"

	"github.com/prometheus/common/expfmt"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// NewReplica returns the server of a process that does not run the queue manager, or not yet. It needs neither Manager nor Store.
// With public, it serves only the metrics, and to anyone.
func NewReplica(o Options, public bool) *Server {
	s := New(o)
	s.metrics = newRegistry(o.Metrics...)
	mux := http.NewServeMux()
	handle := func(pattern string, h exchange.Handler) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := h(w, r); err != nil {
				p := exchange.ProblemOf(err) // not logged: a readiness probe fails here every few seconds
				exchange.WriteJSON(w, p.Status, map[string][]*exchange.Problem{"error": {p}})
			}
		})
	}
	s.http.Handler = s.forwarding(s.guard(mux))
	if public {
		handle("GET /metrics", s.getReplicaMetrics)
		return s
	}
	handle("GET "+api.HealthPath, s.getHealth)
	handle("GET /metrics", s.admin(s.getReplicaMetrics))
	handle("GET "+api.StatusPath, s.admin(s.getStatus))
	handle("POST "+api.StopPath, s.admin(exchange.RequireCSRFHeader(s.postStop)))
	handle("POST "+api.SupportPath, s.admin(exchange.RequireCSRFHeader(s.postSupport)))
	handle("POST "+api.RecoveryPath, s.admin(exchange.RequireCSRFHeader(s.postRecovery)))
	unavailable := func(w http.ResponseWriter, _ *http.Request) error {
		// Reply at once, although runmqsc may still be waiting for its input.
		_ = http.NewResponseController(w).EnableFullDuplex()
		w.Header().Set("Connection", "close")
		st := o.Status()
		if st.NativeHA == nil {
			return exchange.Refuse("MQWB9111E", "%s",
				strings.Join(append([]string{"queue manager " + o.Name + " is starting"}, st.Warnings...), ": "))
		}
		return exchange.Refuse("MQWB9111E", "%s", st.NativeHA.Refusal(o.Name))
	}
	handle("/", unavailable)
	handle("POST "+api.BackupPath, func(w http.ResponseWriter, r *http.Request) error {
		link := s.link()
		if link == nil {
			return unavailable(w, r)
		}
		return s.admin(exchange.RequireCSRFHeader(func(w http.ResponseWriter, r *http.Request) error {
			return s.writeBackup(w, r, o.Dir, link)
		}))(w, r)
	})
	return s
}

// ForwardTo makes a server from NewReplica pass requests to the server that await returns, unless that is nil. It still answers
// stop requests, the health probe and requests for the support file itself, so they never wait.
func (s *Server) ForwardTo(await func(context.Context) *Server) { s.successor.Store(&await) }

func (s *Server) forwarding(own http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		neverWaits := r.URL.Path == api.StopPath || r.URL.Path == api.HealthPath || r.URL.Path == api.SupportPath
		if await := s.successor.Load(); await != nil && !neverWaits {
			if next := (*await)(r.Context()); next != nil {
				next.http.Handler.ServeHTTP(w, r)
				return
			}
		}
		own.ServeHTTP(w, r)
	})
}

func (s *Server) getReplicaMetrics(w http.ResponseWriter, r *http.Request) error {
	if _, err := scrapeOptions(w.Header(), r.URL.RawQuery); err != nil { // a replica reports no queues
		return err
	}
	families, err := s.metrics.Gather()
	if err != nil {
		return err
	}
	format := expfmt.NewFormat(expfmt.TypeTextPlain)
	w.Header().Set("Content-Type", string(format))
	encoder := expfmt.NewEncoder(w, format)
	for _, family := range families {
		if encoder.Encode(family) != nil {
			panic(http.ErrAbortHandler)
		}
	}
	return nil
}
