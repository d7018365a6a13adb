package daemon

import (
	"net"

	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// hostRefusal says why commands may open no port and start no program, or is nil.
func (p *process) hostRefusal() error {
	if p.confined() {
		return errConfined
	}
	return p.isolation()
}

// hosts returns what runs the LISTENER and SERVICE objects.
func (p *process) hosts() (hosted.ListenerHost, hosted.ServiceHost) {
	if err := p.hostRefusal(); err != nil {
		return noListeners{err}, noServices{err}
	}
	return p.listeners, p.services
}

func (p *process) listenForChannel(addr string, backlog int) (net.Listener, error) {
	if err := p.hostRefusal(); err != nil && !(p.confined() && (addr == p.opt.Temporary.AMQP || addr == p.opt.Temporary.MQTT)) {
		return nil, err
	}
	return p.act.Listen(addr, backlog)
}

type (
	noListeners struct{ why error }
	noServices  struct{ why error }
)

func (n noListeners) Start(string, string, int) (string, error) { return "", n.why }
func (n noListeners) Move(string, string, int) (string, error)  { return "", n.why }
func (n noListeners) Stop(string) error                         { return n.why }
func (n noServices) Start(hosted.ServiceSpec) (int, error)      { return 0, n.why }
func (n noServices) Stop(hosted.ServiceSpec) error              { return n.why }
func (noServices) Lacks(hosted.ServiceSpec) bool                { return true }
