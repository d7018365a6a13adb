// Package messaging has the HTTP routes that put, get, browse and move messages: those of IBM's REST API, of the commands and of
// the console. Its only state is the MQI connection of each request. Package web registers the routes.
package messaging

import (
	"crypto/rand"
	"net/http"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Options of New.
type Options struct {
	Manager  *qmgr.Manager
	Clock    clock.Clock
	Log      *zerolog.Logger
	Name     string
	Store    store.Store         // for its spill file
	Changes  *changelog.Log      // records discarded messages. It may be nil
	Examiner *diagnosis.Examiner // explains puts
	// Trace follows a route as dspmqrte does, for the caller of a request.
	Trace func(r *http.Request, target route.Target, wait time.Duration) (route.Trace, error)
}

// Service serves the messages of one queue manager.
type Service struct {
	opt        Options
	markPrefix string // tells this server's marks from those before a restart
}

// New returns the service for one HTTP server.
func New(o Options) *Service { return &Service{opt: o, markPrefix: rand.Text() + "."} }

// maxMessage is the largest MAXMSGL.
const maxMessage = 100 << 20

// Routes passes each route to handle, which applies access.Routes.
func (s *Service) Routes(handle func(pattern string, h exchange.Handler)) {
	for _, base := range exchange.RESTBases {
		msg := base + "/messaging/qmgr/{qm}/queue/{q}/message"
		handle("POST "+msg, exchange.ForQM(s.opt.Name, exchange.RequireCSRFHeader(s.postMessage)))
		handle("DELETE "+msg, exchange.ForQM(s.opt.Name, exchange.RequireCSRFHeader(s.deleteMessage)))
		handle("GET "+msg, exchange.ForQM(s.opt.Name, s.getMessage))
		handle("GET "+msg+"list", exchange.ForQM(s.opt.Name, s.getMessageList))
		publication := base + "/messaging/qmgr/{qm}/topic/{topic}/message"
		handle("POST "+publication, exchange.ForQM(s.opt.Name, exchange.RequireCSRFHeader(s.postPublication)))
	}
	handle("GET "+api.ExplainPath, s.serveExplanation)
	handle("POST "+api.ExplainPath, exchange.RequireCSRFHeader(s.serveExplanation))
	handle("POST "+api.PutPath, exchange.RequireCSRFHeader(s.postPut))
	handle("POST "+api.GetPath, exchange.RequireCSRFHeader(s.postGet))
	handle("POST "+api.SelectPath, exchange.RequireCSRFHeader(s.postGet))
	handle("POST "+api.RequestPath, exchange.RequireCSRFHeader(s.postRequest))
	handle("POST "+api.DeadLettersPath, exchange.RequireCSRFHeader(s.postDeadLetters))
	handle("POST "+api.UndeliverablePath, exchange.RequireCSRFHeader(s.postUndeliverable))
	handle("POST "+api.PublishPath, exchange.RequireCSRFHeader(s.postPublish))
	handle("POST "+api.SubscribePath, exchange.RequireCSRFHeader(s.postSubscribe))
	handle("GET /qmgrd/messages", s.getBrowsedMessages)
	handle("GET /qmgrd/message", s.getDecodedMessage)
	handle("GET /qmgrd/message/data", s.getMessageData)
	s.bulkRoutes(handle)
	handle("POST /qmgrd/message/retry", exchange.RequireCSRFHeader(s.postRetry))
}
