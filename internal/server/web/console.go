package web

import (
	"net/http"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/console"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// consoleRoutes adds the pages of the web console and the API that only they need.
func (s *Server) consoleRoutes(handle func(pattern string, h exchange.Handler)) {
	handle("GET /console/{$}", s.getConsole)
	handle("GET /ibmmq/console/{$}", redirectToConsole) // the address in IBM MQ tutorials
	if s.opt.RequireLogin {
		handle("GET /{$}", redirectToConsole)
	}
	for _, dir := range []string{console.Login, console.App} {
		handle("GET /console/"+dir+"/{file}", func(w http.ResponseWriter, r *http.Request) error {
			return writeAsset(w, dir, r.PathValue("file"))
		})
	}
	handle("GET /qmgrd/overview", s.getOverview)
	handle("GET /qmgrd/queues", s.getQueues)
	handle("GET /qmgrd/queues/history", s.getQueueHistory)
	handle("GET /qmgrd/moment", s.getMoment)
	handle("GET /qmgrd/permitted", s.getPermitted)
	handle("GET /qmgrd/attributes", getAttributes)
	handle("GET /qmgrd/topics", s.getTopics)
	handle("GET /qmgrd/topics/history", s.getTopicHistory)
	handle("GET "+api.BranchesPath, s.getBranches)
	handle("GET /qmgrd/retained", s.getRetained)
	handle("GET /qmgrd/flow.svg", s.getFlowDrawing)
	handle("GET /qmgrd/log", s.getErrorLog)
}

func redirectToConsole(w http.ResponseWriter, r *http.Request) error {
	http.Redirect(w, r, "/console/", http.StatusFound)
	return nil
}

// getConsole serves the login page at the console's own address, so that a link survives the login.
func (s *Server) getConsole(w http.ResponseWriter, r *http.Request) error {
	if !s.signIn.Accepts(w, r) {
		return writeAsset(w, console.Login, "index.html")
	}
	return writeAsset(w, console.App, "index.html")
}

func writeAsset(w http.ResponseWriter, dir, name string) error {
	data, contentType, found := console.Asset(dir, name)
	if !found {
		return exchange.Refuse("MQWB9107E", "the console has no file %s", exchange.Clip(name))
	}
	w.Header().Set("Content-Security-Policy", console.Policy)
	w.Header().Set("Content-Type", contentType)
	_, _ = w.Write(data) // fails only if the browser has gone
	return nil
}
