package web

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	stdlog "log"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/piecewise"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
	"github.com/qmgrd/qmgrd/internal/server/web/messaging"
	"github.com/qmgrd/qmgrd/internal/server/web/scriptbody"
	"github.com/qmgrd/qmgrd/internal/server/web/signin"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Bounds of the door.
const (
	headerTimeout  = 10 * time.Second
	idleTimeout    = 2 * time.Minute
	maxHeaderBytes = 384 << 10 // a topic string, a selector and a subscription name can each take 120 KiB in a URL
	maxUrgent      = 64        // of those that have slots of their own
)

// Options of New. Status and Stop are the daemon's.
type Options struct {
	Manager *qmgr.Manager
	Store   store.Store
	Name    string
	Clock   clock.Clock
	Log     *zerolog.Logger
	Admins  Admins
	Status  func() api.Status
	Stop    func(store.StopMode)
	// Reconnect asks that clients which connect again by themselves are sent away when the queue manager ends.
	Reconnect func()
	// Switchover returns a Stop that hands over to the standby instance. It is nil unless a standby is permitted.
	Switchover func() (func(store.StopMode), error)
	// Commands is the command server; nil where there is none.
	Commands CommandServer
	// Network and Remote are nil where there are no message channels.
	Network Network
	Remote  RemoteFunc
	// LoopbackAdmin gives requests over TCP the rights of the manager's own user (--http-insecure).
	LoopbackAdmin bool
	// RequireLogin demands credentials for all but the public routes (the HTTPS port).
	RequireLogin bool
	// LocalUsers offers those who are not administrators only the routes that access.Routes marks as local.
	LocalUsers bool
	// CheckCertificate verifies a connection's client certificate, if it has one. It may be nil.
	CheckCertificate func(*tls.ConnectionState) error
	// CheckLoginIssuer says why a client certificate may not name a user. If it is nil, none may.
	CheckLoginIssuer func(*tls.ConnectionState) error
	// SecurityFindings runs qmgrd check --security. It may be nil.
	SecurityFindings func(context.Context) ([]audit.Finding, error)
	// ServeMQI serves the client protocol on a connection of the local socket, and returns when that ends.
	// pid is the process to show for it.
	ServeMQI func(conn net.Conn, peer auth.Identity, pid int)
	// Metrics are the sources that features add to /metrics.
	Metrics []obs.Source
	// Flows and FlowAdmin are nil where there are no message flows.
	Flows     FlowFunc
	FlowAdmin FlowAdmin
	// Examiner serves qmgrd top, qmgrd explain and the findings of the console. It is required with Manager.
	Examiner *diagnosis.Examiner
	// Manual is for the console and runmqsc. It may be nil.
	Manual *manual.Manual
	// Diff serves qmgrd diff. It may be nil.
	Diff *diff.Service
	// Apply serves qmgrd apply. It may be nil; otherwise FlowAdmin must be set.
	Apply *apply.Service
	// Changes, Trace and History are those of the Manager. They may be nil.
	Changes *changelog.Log
	Trace   *trace.Hub
	History *history.History
	// Support writes the support file. It may be nil.
	Support SupportFunc
	// ErrorLog is the path of AMQERR01.LOG.
	ErrorLog string
	// ConnState is that of http.Server. It may be nil.
	ConnState func(net.Conn, http.ConnState)
	// Test is nil unless the queue manager is temporary.
	Test *TestControls
	// Users is nil unless the queue manager is replicated.
	Users api.UserFile
	// PasswordFile serves qmgrd user through a context. It may be nil.
	PasswordFile PasswordFile
	// Stuck returns why the process cannot go on, or nil. It may be nil.
	Stuck func() error
	// Link returns the link to a group in another region. It and its result may be nil. Dir is set with it.
	Link func() *recovery.Link
	Dir  string
}

// Server is the HTTP door of one manager.
type Server struct {
	scripts *scriptbody.Limit

	successor atomic.Pointer[func(context.Context) *Server] // see ForwardTo

	opt     Options
	log     *zerolog.Logger
	http    *http.Server
	metrics *prometheus.Registry
	started time.Time
	open    sync.WaitGroup
	slots   chan struct{} // one for each request under way
	urgent  chan struct{} // one for each of an urgent path
	pacer   exchange.Pacer
	ending  chan struct{} // closed by Shutdown and Close
	once    sync.Once
	pieces  *piecewise.Server // the requests of contexts

	patterns   []string // of all routes
	signIn     *signin.Service
	loginSlots chan struct{} // separate, so that slow anonymous callers cannot use up the others

	statusTurn  chan struct{} // see queueStatuses
	historyGate *historyGate
}

// New makes the door; Serve opens it.
func New(o Options) *Server {
	s := &Server{scripts: scriptbody.NewLimit(membudget.Hard()), opt: o, log: o.Log, started: o.Clock.Now(), ending: make(chan struct{}),
		slots: make(chan struct{}, exchange.MaxRequests), urgent: make(chan struct{}, maxUrgent),
		loginSlots: make(chan struct{}, exchange.MaxRequests), pacer: exchange.Pacer{Clock: o.Clock, Timeout: exchange.PaceTimeout}}
	s.signIn = signin.New(signin.Options{Manager: o.Manager, Clock: o.Clock, Log: o.Log,
		RequireLogin: o.RequireLogin, CheckCertificate: o.CheckCertificate, CheckLoginIssuer: o.CheckLoginIssuer})
	s.statusTurn, s.historyGate = make(chan struct{}, 1), newHistoryGate(membudget.Limit())
	s.metrics = newRegistry(append([]obs.Source{s.qmgrSamples, s.storeSamples, s.discardSamples}, o.Metrics...)...)
	routes := s.guard(s.routes())
	s.pieces = piecewise.NewServer(routes, o.Clock, exchange.LoggedIn)
	s.http = &http.Server{
		Handler:           s.onlyIfAddressee(s.wholeOrInPieces(routes)),
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnContext:       s.connContext,
		ConnState:         o.ConnState,
		ErrorLog:          stdlog.New(io.Discard, "", 0), // what it would say is of broken peers
	}
	return s
}

// wholeOrInPieces lets the HTTPS port take a request in pieces. It then passes through routes like any other.
func (s *Server) wholeOrInPieces(routes http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.opt.RequireLogin || r.Header.Get(piecewise.Header) == "" {
			routes.ServeHTTP(w, r)
			return
		}
		s.pieces.ServeHTTP(s.pacer.Pace(w, r), r)
	})
}

// Serve answers on l until Shutdown.
func (s *Server) Serve(l net.Listener) error {
	err := s.http.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// Shutdown stops listening, lets requests end until ctx is over, then cuts them.
func (s *Server) Shutdown(ctx context.Context) error {
	s.once.Do(func() { close(s.ending) })
	s.pieces.Drain(ctx)
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = s.http.Close()
	}
	s.pieces.Close()
	s.pieces.Wait()
	s.open.Wait()
	return err
}

// Close cuts every connection.
func (s *Server) Close() error {
	s.once.Do(func() { close(s.ending) })
	defer s.pieces.Close()
	return s.http.Close()
}

// newMux makes a mux, to which handle adds routes; any other answers as nowhere does.
func (s *Server) newMux(ruleOf func(pattern string) access.Rule) (mux *http.ServeMux, handle func(pattern string, h exchange.Handler)) {
	mux = http.NewServeMux()
	handle = func(pattern string, h exchange.Handler) {
		s.patterns = append(s.patterns, pattern)
		h = s.protect(ruleOf(pattern), h)
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := h(w, r); err != nil {
				s.fail(w, r, err)
			}
		})
	}
	handle("/", func(w http.ResponseWriter, r *http.Request) error { return nowhere(mux, w, r) })
	return mux, handle
}

func (s *Server) routes() http.Handler {
	mux, handle := s.newMux(s.ruleOf)
	s.signIn.Routes(handle)
	messaging.New(messaging.Options{Manager: s.opt.Manager, Clock: s.opt.Clock, Log: s.log,
		Name: s.opt.Name, Store: s.opt.Store, Changes: s.opt.Changes, Examiner: s.opt.Examiner, Trace: s.traceRoute}).Routes(handle)
	s.manualRoutes(handle)
	for _, base := range exchange.RESTBases {
		handle("POST "+base+"/admin/action/qmgr/{qm}/mqsc", s.viaGateway(s.postMQSC))
		handle("GET "+base+"/admin/qmgr", s.getQmgr)
		handle("GET "+base+"/admin/qmgr/{qm}", exchange.ForQM(s.opt.Name, s.getQmgr))
		handle("GET "+base+"/admin/installation", s.getInstallation)
		handle("GET "+base+"/admin/installation/{name}", s.getInstallation)
	}
	handle("GET /ibmmq/rest/v1/admin/qmgr/{qm}/queue", exchange.ForQM(s.opt.Name, s.getQueueResource))
	handle("GET /ibmmq/rest/v1/admin/qmgr/{qm}/queue/{q}", exchange.ForQM(s.opt.Name, s.getQueueResource))
	handle("GET "+api.HealthPath, s.getHealth)
	handle("GET "+api.ReadyPath, s.getReady)
	handle("GET /metrics", s.getMetrics)
	handle("GET "+api.StatusPath, s.getStatus)
	handle("POST "+api.StopPath, exchange.RequireCSRFHeader(s.postStop))
	handle("GET "+api.TopPath, s.getTop)
	handle("GET "+api.ChannelsPath, s.needsNetwork(s.getChannels))
	handle("POST "+api.RoutePath, exchange.RequireCSRFHeader(s.needsNetwork(s.postRoute)))
	handle("POST "+api.NetworkPath, exchange.RequireCSRFHeader(s.needsNetwork(s.postNetwork)))
	handle("POST "+api.ListenersPath, exchange.RequireCSRFHeader(s.needsNetwork(s.postListener)))
	handle("DELETE "+api.ListenersPath, exchange.RequireCSRFHeader(s.needsNetwork(s.deleteListeners)))
	handle("GET "+api.CommandServerPath, s.getCommandServer)
	handle("POST "+api.CommandServerPath, exchange.RequireCSRFHeader(s.postCommandServer))
	handle("GET "+api.TransactionsPath, s.getTransactions)
	handle("POST "+api.TransactionsPath, exchange.RequireCSRFHeader(s.postTransaction))
	handle("GET "+api.ExportPath, s.getExport)
	handle("POST "+api.DiffPath, exchange.RequireCSRFHeader(s.postDiff))
	handle("POST "+api.ApplyPath, exchange.RequireCSRFHeader(s.postApply))
	handle("POST "+api.UndoPath, exchange.RequireCSRFHeader(s.postUndo))
	handle("POST "+api.DriftPath, exchange.RequireCSRFHeader(s.postDiff))
	handle("POST /qmgrd/consequences", exchange.RequireCSRFHeader(s.postConsequences))
	handle("POST "+api.DeployPath, exchange.RequireCSRFHeader(s.postDeploy))
	handle("GET "+api.ChangesPath, s.getChanges)
	handle("GET "+api.HistoryPath, s.getHistory)
	handle("GET "+api.DepthsPath, s.getDepths)
	handle("GET "+api.LogEntriesPath, s.getLogEntries)
	handle("POST "+api.TracePath, exchange.RequireCSRFHeader(s.postTrace))
	handle("GET "+api.SecurityPath, s.getSecurity)
	handle("GET "+api.UsersPath, s.storedUsers(s.getUsers))
	handle("POST "+api.UsersPath, exchange.RequireCSRFHeader(s.storedUsers(s.postUsers)))
	handle("POST "+api.SupportPath, exchange.RequireCSRFHeader(s.postSupport))
	handle("POST "+api.BackupPath, exchange.RequireCSRFHeader(s.postBackup))
	handle("POST "+api.RecoveryPath, exchange.RequireCSRFHeader(s.postRecovery))
	handle("POST /qmgrd/mqi", exchange.RequireCSRFHeader(s.postMQI))
	handle("GET /flows/{path...}", s.callFlow)
	for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
		handle(method+" /flows/{path...}", exchange.RequireCSRFHeader(s.callFlow))
	}
	s.userEntryRoutes(handle)
	s.consoleRoutes(handle)
	s.testRoutes(handle)
	return mux
}

// guard bounds and counts requests, and keeps a panic to its request.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w := s.pacer.Pace(rw, r)
		dropFinalSlash(r.URL)
		if s.opt.LoopbackAdmin && (!fromHere(r) || s.opt.Test != nil && fromForeignPage(r)) {
			s.fail(w, r, exchange.Refuse("MQWB9119E", "Host %s, Origin %s", exchange.Clip(r.Host), exchange.Clip(r.Header.Get("Origin"))))
			return
		}
		slots := s.slots
		if urgent[r.URL.Path] {
			slots = s.urgent
		} else if strings.HasSuffix(r.URL.Path, "/login") {
			slots = s.loginSlots
		}
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			s.fail(w, r, exchange.Refuse("MQWB9111E", "queue manager %s has %d requests in progress, which is the maximum",
				s.opt.Name, cap(slots)))
			return
		}
		s.open.Add(1)
		defer s.open.Done()
		defer func() {
			p := recover()
			switch {
			case p == nil:
				return
			case p != http.ErrAbortHandler:
				s.log.Error().Str(obs.FieldAMQ, "AMQ6125E").Str("path", r.URL.Path).Str("stack", string(debug.Stack())).
					Msgf("internal error in a request: %v", p)
			}
			if exchange.Begun(w) || p == http.ErrAbortHandler {
				panic(http.ErrAbortHandler) // the reader must not take what it has for the whole
			}
			s.fail(w, r, exchange.Refuse("MQWB9112E", "internal error"))
		}()
		next.ServeHTTP(w, r)
	})
}

// urgent are the paths that an operator needs most when everything else is busy: they have slots of their own.
var urgent = map[string]bool{api.HealthPath: true, api.ReadyPath: true, "/metrics": true, api.StatusPath: true, api.StopPath: true,
	api.SupportPath: true}

// fromHere reports whether a request over TCP that needs no password (--http-insecure) was meant for this machine: a page in
// a browser here must not be able to send one, be it from another origin or by a name that its owner lets resolve to
// loopback.
func fromHere(r *http.Request) bool {
	if !loopbackHost(r.Host) {
		return false
	}
	for _, origin := range r.Header.Values("Origin") {
		if u, err := url.Parse(origin); err != nil || u.Host != r.Host {
			return false
		}
	}
	return true
}

// loopbackHost reports whether a Host header is localhost or a literal address of loopback, with or without a port.
func loopbackHost(header string) bool {
	host, _, err := net.SplitHostPort(header)
	if err != nil {
		host = strings.TrimSuffix(strings.TrimPrefix(header, "["), "]")
	}
	return hostport.IsLoopback(host)
}

// stopModes are the words of POST /qmgrd/stop.
var stopModes = map[string]store.StopMode{
	"": store.Quiesce, "quiesce": store.Quiesce, "immediate": store.Immediate, "preemptive": store.Preempt,
}

func (s *Server) postStop(w http.ResponseWriter, r *http.Request) error {
	word := r.URL.Query().Get("mode")
	mode, ok := stopModes[word]
	if !ok {
		return exchange.Refuse("MQWB9104E", "mode=%s: use quiesce, immediate or preemptive", word)
	}
	stop := s.opt.Stop
	if r.URL.Query().Get("switchover") == "true" {
		if s.opt.Switchover == nil {
			return exchange.Refuse("MQWB9104E", "switchover=true: queue manager %s has no standby instance", s.opt.Name)
		}
		var err error
		if stop, err = s.opt.Switchover(); err != nil {
			return exchange.Refuse("MQWB9104E", "switchover=true: %v", err)
		}
	}
	exchange.WriteJSON(w, http.StatusAccepted, map[string]string{"name": s.opt.Name, "status": "stopping"})
	_ = http.NewResponseController(w).Flush() // the caller may have gone; the stop stands
	if s.opt.Reconnect != nil && r.URL.Query().Get("reconnect") == "true" {
		s.opt.Reconnect()
	}
	stop(mode)
	return nil
}

func (s *Server) getStatus(w http.ResponseWriter, _ *http.Request) error {
	exchange.WriteJSON(w, http.StatusOK, s.opt.Status())
	return nil
}

// getHealth says that the process answers, and is not stuck.
func (s *Server) getHealth(w http.ResponseWriter, _ *http.Request) error {
	if s.opt.Stuck != nil {
		if err := s.opt.Stuck(); err != nil {
			return exchange.Refuse("MQWB9111E", "%v", err)
		}
	}
	exchange.WriteJSON(w, http.StatusOK, map[string]string{"name": s.opt.Name, "status": "live"})
	return nil
}

// getReady says that work is accepted.
func (s *Server) getReady(w http.ResponseWriter, r *http.Request) error {
	if st := s.opt.Status().Status; st != "Running" {
		return exchange.Refuse("MQWB9111E", "queue manager %s is %s", s.opt.Name, st)
	}
	if r.URL.Query().Has("group") {
		if s.opt.Manager.GroupProblem() != nil { // the route is public, so the cause is left to the status
			return exchange.Refuse("MQWB9111E", "queue manager %s is running without its queue-sharing group", s.opt.Name)
		}
	}
	if s.opt.Manager.DiskFull() && !r.URL.Query().Has("consumers") {
		return exchange.Refuse("MQWB9113E", "queue manager %s is running, but its disk is full: operations that need space are refused",
			s.opt.Name)
	}
	exchange.WriteJSON(w, http.StatusOK, map[string]string{"name": s.opt.Name, "status": "ready"})
	return nil
}

// fail writes a Problem. If the reply has begun, it breaks the connection instead, so that the reader does not take a part for the whole.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := exchange.ProblemOf(err)
	probe := r.URL.Path == api.ReadyPath || r.URL.Path == api.HealthPath // it must not wait for a log on a disk that hangs
	abandoned := r.Context().Err() != nil && errors.Is(err, context.Canceled)
	if p.Status >= http.StatusInternalServerError && p.Status != http.StatusNotImplemented && !probe && !abandoned {
		s.log.Warn().Err(err).Str("path", r.URL.Path).Str("user", exchange.IdentityOf(r).User).Msg("request failed")
	}
	if exchange.Begun(w) {
		panic(http.ErrAbortHandler)
	}
	if p.Status == http.StatusUnauthorized {
		challenge(w, r)
	}
	if p.Call != "" && !strings.HasPrefix(r.URL.Path, "/qmgrd/") { // libraries reject members that IBM MQ does not send
		p.Call = ""
	}
	exchange.WriteJSON(w, p.Status, map[string][]*exchange.Problem{"error": {p}})
}

// challenge asks for Basic credentials, except from a script in a page, where the browser would open a dialog.
func challenge(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Sec-Fetch-Dest") != "empty" {
		w.Header().Set("WWW-Authenticate", `Basic realm="qmgrd", charset="UTF-8"`)
	}
}
