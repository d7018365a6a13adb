package web

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// TestControls are the routes that only a temporary queue manager has.
type TestControls struct {
	Reset func() error
	Break func()
	// Restart returns at once, and calls done when the queue manager is ready again or has failed.
	Restart func(done func(error))
}

// testRoutes need no CSRF header, to keep fixtures short: guard refuses every request from a foreign page.
func (s *Server) testRoutes(handle func(string, exchange.Handler)) {
	if s.opt.Test == nil {
		return
	}
	handle("POST /qmgrd/reset", func(w http.ResponseWriter, _ *http.Request) error {
		if err := s.opt.Test.Reset(); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
	handle("POST /qmgrd/break", func(w http.ResponseWriter, _ *http.Request) error {
		s.opt.Test.Break()
		w.WriteHeader(http.StatusNoContent)
		return nil
	})
	handle("POST /qmgrd/restart", s.postRestart)
}

// postRestart takes the connection from this server, which ends before the reply is known.
func (s *Server) postRestart(w http.ResponseWriter, r *http.Request) error {
	if _, err := exchange.ReadBody(r, exchange.MaxJSON); err != nil { // unread data would turn the close into a reset
		return err
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	s.opt.Test.Restart(func(err error) {
		defer conn.Close()
		reply := http.Response{StatusCode: http.StatusNoContent, ProtoMajor: 1, ProtoMinor: 1, Close: true}
		if err != nil {
			p := exchange.Refuse("MQWB9111E", "the restart failed: %v", err)
			body, _ := json.Marshal(map[string][]*exchange.Problem{"error": {p}})
			reply.StatusCode, reply.Header = p.Status, http.Header{"Content-Type": {"application/json"}}
			reply.Body, reply.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		}
		_ = conn.SetDeadline(time.Time{})
		_ = reply.Write(conn) // the caller may have gone
	})
	return nil
}

// fromForeignPage also recognizes the requests without an Origin, such as those of images and links.
func fromForeignPage(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	return site == "cross-site" || site == "same-site"
}
