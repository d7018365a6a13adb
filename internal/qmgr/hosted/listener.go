package hosted

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// DefaultListener is meant by a START or STOP LISTENER that names none.
const DefaultListener = "SYSTEM.DEFAULT.LISTENER.TCP"

// CommandLineListener is the name of what --listen binds; no LISTENER object can have it.
const CommandLineListener = "--listen"

// defaultPort is used by a listener with PORT(0).
const defaultPort = "1414"

// listenAddr is host:port of a listener's definition.
func listenAddr(d *objdef.Def) string {
	port := d.Get("PORT")
	if port == "0" || port == "" {
		port = defaultPort
	}
	if d.Get("IPADDR") == "*" {
		return ":" + port
	}
	return net.JoinHostPort(d.Get("IPADDR"), port)
}

// normalHost gives one spelling to the values of IPADDR that bind the same address.
func normalHost(host string) string {
	ip := net.ParseIP(host)
	switch {
	case host == "", ip.IsUnspecified():
		return "*"
	case strings.EqualFold(host, "localhost"):
		return "127.0.0.1"
	case ip != nil:
		return ip.String()
	}
	return host
}

// NormalValue gives one spelling to the values of a listener's attribute that have the same effect.
func NormalValue(keyword, value string) string {
	switch value = strings.TrimSpace(value); {
	case keyword == "PORT" && (value == "" || value == "0"):
		return defaultPort
	case keyword == "IPADDR":
		return normalHost(value)
	}
	return value
}

// refuseOtherAddress refuses a START or STOP whose options describe another listener. On z/OS they select the address; here
// only the definition does.
func refuseOtherAddress(c *attr.Command, o Object) *attr.Reply {
	bound := map[string]string{} // ALTER may have changed the definition since the start
	if status, active := o.Status(); active {
		bound["IPADDR"], bound["PORT"], _ = net.SplitHostPort(status.Address)
	}
	for _, key := range []string{"TRPTYPE", "PORT", "IPADDR", "LUNAME"} {
		given := command.ParamOf(c, key)
		if objdef.Blank(given) || bound[key] != "" && NormalValue(key, given) == NormalValue(key, bound[key]) {
			continue
		}
		if own := NormalValue(key, o.Get(key)); !strings.EqualFold(NormalValue(key, given), own) {
			return command.Conflict(mqi.MQRCCF_PARM_CONFLICT, o.Name, fmt.Sprintf("the listener has %s(%s), not %[1]s(%[3]s); "+
				"name the listener that has this address (DISPLAY LISTENER(*) PORT IPADDR), or define one", key, own, given))
		}
	}
	return nil
}

// StartListener runs START LISTENER. Like the other commands, it returns nil if it succeeds.
func (s *Supervisor) StartListener(c *attr.Command, o Object) *attr.Reply {
	if refusal := refuseOtherAddress(c, o); refusal != nil {
		return refusal
	}
	switch t := o.Get("TRPTYPE"); {
	case t != "TCP":
		return command.Conflict(mqi.MQRCCF_XMIT_PROTOCOL_TYPE_ERR, o.Name, "TRPTYPE("+t+") is not supported; only TCP listeners can be started")
	case s.Listeners == nil:
		return command.Conflict(mqi.MQRCCF_LISTENER_NOT_STARTED, o.Name, "this queue manager runs without a network")
	case !o.rename(stopped, starting):
		return alreadyActive(c, o, mqi.MQRCCF_LISTENER_RUNNING, command.MsgListenerActive)
	}
	if err := s.bind(o); err != nil {
		return command.Conflict(mqi.MQRCCF_LISTENER_NOT_STARTED, o.Name, "cannot listen on "+listenAddr(o.Def)+": "+err.Error())
	}
	return nil
}

// StopListener runs STOP LISTENER.
func (s *Supervisor) StopListener(c *attr.Command, o Object) *attr.Reply {
	if refusal := refuseOtherAddress(c, o); refusal != nil {
		return refusal
	}
	if o.leaveFailure(stopped) && o.startsWithQMgr() {
		return nil // it is no longer tried again
	}
	if !o.rename(running, stopping) {
		return alreadyThere(c, o, mqi.MQRCCF_LISTENER_STOPPED, command.MsgListenerIdle)
	}
	if err := s.unbind(o); err != nil {
		return command.Conflict(mqi.MQRCCF_LISTENER_STILL_ACTIVE, o.Name, err.Error())
	}
	return nil
}

// AutostartListener starts a listener if its CONTROL says so. A failure is logged.
func (s *Supervisor) AutostartListener(o Object) {
	if s.Listeners == nil || !o.startsWithQMgr() || o.Get("TRPTYPE") != "TCP" || !o.rename(stopped, starting) {
		return
	}
	if err := s.bind(o); err != nil {
		s.Log.Error().Err(err).Str("listener", o.Name).Str("address", listenAddr(o.Def)).Msg("listener not started")
	}
}

// ShutDownListener stops a listener if it is running. A failure is logged.
func (s *Supervisor) ShutDownListener(o Object) {
	if o.leaveFailure(stopped) || !o.rename(running, stopping) {
		return
	}
	if err := s.unbind(o); err != nil {
		s.Log.Error().Err(err).Str("listener", o.Name).Msg("listener not stopped")
	}
}

func (s *Supervisor) bind(o Object) error {
	bound, err := s.Listeners.Start(o.Name, listenAddr(o.Def), int(o.Int("BACKLOG")))
	if err != nil {
		o.fail("cannot bind " + listenAddr(o.Def) + ": " + err.Error())
		if o.startsWithQMgr() {
			select {
			case s.retryWanted() <- struct{}{}:
			default:
			}
		}
		return err
	}
	o.move(starting, s.listeningWith(o.Def, bound))
	return nil
}

func (s *Supervisor) listeningWith(d *objdef.Def, address string) Status {
	status := s.Listening(address)
	status.StartedWith = d
	return status
}

// Listening returns the status of a listener that has just bound an address.
func (s *Supervisor) Listening(address string) Status {
	return Status{State: running, PID: os.Getpid(), Address: address, Started: s.Clock.Now()}
}

// RetryInterval is the time between attempts to bind a listener that starts with the queue manager.
const RetryInterval = 5 * time.Second

// retryWanted holds a value if such a listener has failed since the last attempts.
func (s *Supervisor) retryWanted() chan struct{} {
	s.retryOnce.Do(func() { s.retries = make(chan struct{}, 1) })
	return s.retries
}

// RetryListeners keeps trying those that could not bind, until ctx ends. each calls its argument for every listener.
func (s *Supervisor) RetryListeners(ctx context.Context, each func(func(Object))) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.retryWanted():
		}
		select {
		case <-ctx.Done():
			return
		case <-s.Clock.After(RetryInterval):
		}
		each(func(o Object) {
			if o.startsWithQMgr() && o.leaveFailure(starting) {
				_ = s.bind(o) // the state keeps the failure
			}
		})
	}
}

func (s *Supervisor) unbind(o Object) error {
	if err := s.Listeners.Stop(o.Name); err != nil {
		o.rename(stopping, running)
		return err
	}
	o.reset()
	return nil
}
