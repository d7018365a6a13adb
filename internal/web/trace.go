package web

import (
	"net/http"
	"time"

	"github.com/qmgrd/qmgrd/internal/trace"
)

// postTrace streams the events of qmgrd trace. The trace is running once the response has begun.
func (s *Server) postTrace(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Trace == nil {
		return refuse("MQWB9110E", "this queue manager has no trace")
	}
	filter, err := trace.ParseFilter(r.URL.Query())
	if err != nil {
		return refuse("MQWB9104E", "%v", err)
	}
	if _, err := readBody(r, 0); err != nil { // with an unread body, the server would not notice that the reader has gone
		return err
	}
	reader, err := s.opt.Trace.Open(filter, s.opt.Clock.Now)
	if err != nil {
		return refuse("MQWB9111E", "%v", err)
	}
	defer reader.Close()
	if t, ok := w.(*tracked); ok && !audited(r) {
		t.timeout = pausedTraceTimeout
	}
	out, err := s.newLines(w)
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		if reader.Idle() && out.flush() != nil {
			return nil // the reader has gone
		}
		e := reader.Next(r.Context(), s.ending)
		if e == nil || out.e.Encode(e) != nil {
			return out.end(n, nil)
		}
	}
}

// pausedTraceTimeout is how long a local reader, such as a pager, may take nothing.
const pausedTraceTimeout = 24 * time.Hour
