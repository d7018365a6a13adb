package web

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// Network is what the daemon offers of its message channels and listeners.
type Network interface {
	Channels() []api.TopChannel
	// PortChannels returns the AMQP and MQTT channels that have a status.
	PortChannels() []api.TopChannel
	Trace(ctx context.Context, c *qmgr.Conn, target route.Target, wait time.Duration) (route.Trace, error)
	View(ctx context.Context, id auth.Identity, seconds int) (*netview.View, error)
	// Listen binds an address until ctx ends or EndListeners is called. It calls bound once the address is bound.
	Listen(ctx context.Context, addr string, backlog int, bound func()) error
	// EndListeners ends every listener and returns how many there were.
	EndListeners(ctx context.Context, id auth.Identity) (int, error)
}

// RemoteFunc runs a command on another queue manager. The output is in the reply's Text.
type RemoteFunc func(ctx context.Context, id auth.Identity, target string, cmd *attr.Command, wait time.Duration) *attr.Reply

func errNoNetwork() error {
	return exchange.Refuse("MQWB9110E", "this queue manager has no channels or listeners")
}

func (s *Server) needsNetwork(next exchange.Handler) exchange.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if s.opt.Network == nil {
			return errNoNetwork()
		}
		return next(w, r)
	}
}

// remoteWait reads the parameter wait, in seconds.
func remoteWait(r *http.Request) (time.Duration, error) {
	text := cmp.Or(r.URL.Query().Get("wait"), "60")
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 || seconds > 999999 {
		return 0, exchange.Refuse("MQWB9104E", "wait=%s: give seconds from 1 to 999999", exchange.Clip(text))
	}
	return time.Duration(seconds) * time.Second, nil
}

// getChannels serves runmqchl.
func (s *Server) getChannels(w http.ResponseWriter, _ *http.Request) error {
	exchange.WriteJSON(w, http.StatusOK, append([]api.TopChannel{}, s.opt.Network.Channels()...))
	return nil
}

// postRoute serves dspmqrte.
func (s *Server) postRoute(w http.ResponseWriter, r *http.Request) error {
	wait, err := remoteWait(r)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	trace, err := s.traceRoute(r, route.Target{Queue: q.Get("queue"), QMgr: q.Get("qmgr"), Topic: q.Get("topic")}, wait)
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, trace)
	}
	return err
}

// traceRoute sends a trace message with the authority of the caller.
func (s *Server) traceRoute(r *http.Request, target route.Target, wait time.Duration) (route.Trace, error) {
	if s.opt.Network == nil {
		return route.Trace{}, errNoNetwork()
	}
	c, err := s.commandSession(r, "dspmqrte")
	if err != nil {
		return route.Trace{}, err
	}
	defer exchange.Leave(r, c)
	return s.opt.Network.Trace(r.Context(), c, target, wait)
}

// postNetwork serves qmgrd network, the shell and the console. It is a POST because it sends messages.
func (s *Server) postNetwork(w http.ResponseWriter, r *http.Request) error {
	wait, err := exchange.ParseInt("wait", cmp.Or(r.URL.Query().Get("wait"), strconv.Itoa(netview.DefaultWait)), 1, netview.MaxWait)
	if err != nil {
		return err
	}
	view, err := s.opt.Network.View(r.Context(), exchange.IdentityOf(r), int(wait))
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, view)
	}
	return err
}

// postListener serves runmqlsr. The listener lasts as long as the request.
func (s *Server) postListener(w http.ResponseWriter, r *http.Request) error {
	addr := r.URL.Query().Get("address")
	backlog, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("backlog"), "0"))
	if err != nil || backlog < 0 || addr == "" {
		return exchange.Refuse("MQWB9104E", "give address as host:port, and backlog as a number")
	}
	err = s.opt.Network.Listen(r.Context(), addr, backlog, func() {
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // if the caller is gone, the context ends
	})
	if err != nil {
		return exchange.Refuse("MQWB9104E", "AMQ9218E: %v", err)
	}
	return nil
}

// deleteListeners serves endmqlsr.
func (s *Server) deleteListeners(w http.ResponseWriter, r *http.Request) error {
	n, err := s.opt.Network.EndListeners(r.Context(), exchange.IdentityOf(r))
	if err == nil {
		exchange.WriteJSON(w, http.StatusOK, map[string]int{"ended": n})
	}
	return err
}

// scriptExecutor returns what runs a script: this queue manager, or the one in the parameter target (runmqsc -w).
func (s *Server) scriptExecutor(r *http.Request, id auth.Identity) (mqsc.Executor, error) {
	target := commandTarget(r)
	switch {
	case target == s.opt.Name:
		return auditedExecutor{executor.For(s.opt.Manager).NewScript(id), s, r, id.User}, nil
	case s.opt.Remote == nil:
		return nil, exchange.Refuse("MQWB9110E", "this queue manager cannot reach others")
	}
	wait, err := remoteWait(r)
	return auditedExecutor{remoteExecutor{s.opt.Remote, id, target, wait}, s, r, id.User}, err
}

// remoteExecutor runs commands on another queue manager, one at a time.
type remoteExecutor struct {
	run    RemoteFunc
	id     auth.Identity
	target string
	wait   time.Duration
}

func (e remoteExecutor) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	return remoteReply{e.run(ctx, e.id, e.target, c, e.wait)}
}

type remoteReply struct{ reply *attr.Reply }

func (r remoteReply) Wait(context.Context) *attr.Reply { return r.reply }
