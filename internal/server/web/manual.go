package web

import (
	"cmp"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

const (
	maxColumns = 10_000
	shellHits  = 5
)

// manualRoutes serves the manual to the console, and as text to runmqsc.
func (s *Server) manualRoutes(handle func(pattern string, h exchange.Handler)) {
	for pattern, h := range map[string]exchange.Handler{"GET /qmgrd/manual": s.getManual, "GET /qmgrd/manual/text": s.getManualText,
		"GET /qmgrd/manual/figure": s.getManualFigure} {
		handle(pattern, func(w http.ResponseWriter, r *http.Request) error {
			if s.opt.Manual == nil {
				return exchange.Refuse("MQWB9110E", "this queue manager has no manual; run qmgrd help")
			}
			if len(r.URL.Query().Get("search")) > manual.MaxQuery {
				return exchange.Refuse("MQWB9104E", "search for at most %d bytes", manual.MaxQuery)
			}
			return h(w, r)
		})
	}
}

func (s *Server) manualPage(r *http.Request) (*manual.Page, error) {
	name := cmp.Or(r.URL.Query().Get("page"), manual.Index)
	page, found := s.opt.Manual.Page(name)
	if !found {
		return nil, exchange.Refuse("MQWB9130E", "the manual has no page %s", exchange.Clip(name))
	}
	return page, nil
}

func (s *Server) getManual(w http.ResponseWriter, r *http.Request) error {
	if q := r.URL.Query(); q.Has("search") {
		exchange.WriteJSON(w, http.StatusOK, s.opt.Manual.Search(q.Get("search")))
		return nil
	}
	page, err := s.manualPage(r)
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, page)
	}
	return err
}

// getManualText returns the best results of a search, or the introduction of a page.
func (s *Server) getManualText(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	columns, err := exchange.ParseInt("columns", cmp.Or(q.Get("columns"), "0"), 0, maxColumns)
	if err != nil {
		return err
	}
	if q.Has("search") {
		exchange.WriteJSON(w, http.StatusOK, map[string]string{"text": s.opt.Manual.Search(q.Get("search")).Text(int(columns), shellHits)})
		return nil
	}
	page, err := s.manualPage(r)
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, map[string]string{"text": page.Introduction().Text(int(columns))})
	}
	return err
}

func (s *Server) getManualFigure(w http.ResponseWriter, r *http.Request) error {
	name := r.URL.Query().Get("name")
	drawing, found := s.opt.Manual.Figure(name)
	if !found {
		return exchange.Refuse("MQWB9130E", "the manual has no drawing %s", exchange.Clip(name))
	}
	w.Header().Set("Content-Type", "image/svg+xml")
	_, _ = w.Write(drawing) // fails only if the browser has gone
	return nil
}
