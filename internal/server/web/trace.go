package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// postTrace streams the events of qmgrd trace. The trace is running once the response has begun.
func (s *Server) postTrace(w http.ResponseWriter, r *http.Request) error {
	if s.opt.Trace == nil {
		return exchange.Refuse("MQWB9110E", "this queue manager has no trace")
	}
	filter, err := trace.ParseFilter(r.URL.Query())
	if err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	if _, err := exchange.ReadBody(r, 0); err != nil { // with an unread body, the server would not notice that the reader has gone
		return err
	}
	reader, err := s.opt.Trace.Open(filter, s.opt.Clock.Now)
	if err != nil {
		return exchange.Refuse("MQWB9111E", "%v", err)
	}
	defer reader.Close()
	exchange.AllowLocalPause(w, r)
	out, err := exchange.NewLines(w)
	if err != nil {
		return err
	}
	for n := 0; ; n++ {
		if reader.Idle() && out.Flush() != nil {
			return nil // the reader has gone
		}
		e := reader.Next(r.Context(), s.ending)
		if e == nil || out.Encode(e) != nil {
			return out.End(n, nil)
		}
	}
}
