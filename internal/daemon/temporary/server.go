// Package temporary runs a queue manager for tests, with a data directory and loopback ports of its own. It is the server of
// qmgrd start --temporary and of mq/mqtest.
package temporary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

const (
	// Channel is the server-connection channel that admits every client as an administrator.
	Channel = devaccess.TestChannel

	defaultName = "QM1"
	segmentSize = 4 << 20
)

const clientSetup = `DEFINE CHANNEL(` + Channel + `) CHLTYPE(SVRCONN) MCAUSER('mqm') MAXMSGL(104857600)
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
`

const portSetup = `DEFINE CHANNEL(TEST.AMQP) CHLTYPE(AMQP) MCAUSER('mqm') MAXMSGL(104857600) LOCLADDR('127.0.0.1') PORT(%d)
START CHANNEL(TEST.AMQP)
DEFINE CHANNEL(TEST.MQTT) CHLTYPE(MQTT) MCAUSER('mqm') LOCLADDR('127.0.0.1') PORT(%d)
START CHANNEL(TEST.MQTT)
`

// ErrEnded is the result of a request to a server that has ended.
var ErrEnded = errors.New("the queue manager has ended")

// Options of Start.
type Options struct {
	Name      string          // QM1 if empty
	Scripts   []string        // files or directories of MQSC, which run once
	Variables *load.Variables // of the scripts; may be nil
	Lenient   bool            // as daemon.Options.Lenient
	Listen    string          // a loopback address for clients; a free port if empty
	// Standalone adds AMQP, MQTT and HTTP, admits clients on every channel, skips disk syncs, and confines the queue manager as
	// daemon.Temporary describes.
	Standalone bool
	Dev        bool // adds the developer objects; needs Standalone
	Bare       bool // has only the default objects, so it admits no client; excludes Standalone
	Log        io.Writer
	LogLevel   zerolog.Level
	Manual     *manual.Manual // as daemon.Options.Manual
	// Exit, if set, ends the process for a preemptive stop that takes too long. The data has been deleted by then.
	Exit func(code int)
}

// Endpoints say how to reach a server. They do not change at a restart.
type Endpoints struct {
	QueueManager string `json:"queueManager"`
	Channel      string `json:"channel"`
	Address      string `json:"address"`
	Host         string `json:"host"`
	Port         int    `json:"port"`
	ConnName     string `json:"connName"`
	MQTT         string `json:"mqtt"`
	AMQP         string `json:"amqp"`
	HTTP         string `json:"http"`
	Data         string `json:"data"`
}

// Server is a temporary queue manager. Its methods may be called concurrently.
type Server struct {
	Endpoints

	options  daemon.Options
	dir      *directory
	restarts sync.WaitGroup // those that HTTP requests have begun
	ended    chan struct{}
	endOnce  sync.Once

	turn    invariants.Turn
	sockets []*net.TCPListener // for clients, AMQP, MQTT and HTTP; they stay bound, so that nothing takes a port during a restart
	current *run               // nil while stopped
	failure error              // of a restart through HTTP
	closed  bool
}

// run is the time from one start of the queue manager to its end.
type run struct {
	controls daemon.Controls
	ctx      context.Context
	stop     func()
	done     chan struct{}
	err      error // set before done is closed
}

// Start creates and starts a queue manager. ctx can cancel only the start. The caller must close the server.
func Start(ctx context.Context, o Options) (*Server, error) {
	dir, err := newDirectory()
	if err != nil {
		return nil, fmt.Errorf("cannot create a temporary directory; set TMPDIR to choose another place: %w", err)
	}
	s := &Server{dir: dir, ended: make(chan struct{})}
	s.turn.Lock()
	err = s.create(ctx, o)
	s.turn.Unlock()
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) create(ctx context.Context, o Options) error {
	s.Endpoints = Endpoints{QueueManager: cmp.Or(o.Name, defaultName), Channel: Channel, Data: s.dir.path}
	client, err := s.bind(cmp.Or(o.Listen, "127.0.0.1:0"))
	if err != nil {
		return err
	}
	files := vfs.OS()
	if o.Standalone {
		files = vfs.Unsynced()
	}
	if _, err := qmdir.Create(ctx, qmdir.CreateOptions{DataDir: s.Data, Name: s.QueueManager, SegmentSize: segmentSize, FS: files}); err != nil {
		return err
	}
	qmDir, err := qmdir.Find(s.Data, s.QueueManager)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(qmDir, config.FileName), fmt.Appendf(nil, "Log:\n SegmentSize=%dM\n", segmentSize>>20), 0o600); err != nil {
		return err
	}
	s.Address, s.Host, s.Port = client.String(), client.IP.String(), client.Port
	s.ConnName = fmt.Sprintf("%s(%d)", s.Host, s.Port)
	temporary := daemon.Temporary{Confined: o.Standalone, Setup: clientSetup, Restart: s.restartInBackground}
	if o.Bare {
		temporary.Setup, temporary.Confined = "", true
	}
	s.options = daemon.Options{Name: s.QueueManager, DataDir: s.Data, Listen: s.Address, Scripts: o.Scripts, Lenient: o.Lenient,
		Variables: o.Variables, Manual: o.Manual, FS: files, Log: o.Log, LogLevel: o.LogLevel, Embedded: true, Temporary: &temporary,
		Exit: func(code int) {
			if o.Exit != nil {
				_ = s.dir.remove() // the next server removes what is left
				o.Exit(code)
			}
		}}
	if o.Standalone {
		amqp, amqpErr := s.bind("127.0.0.1:0")
		mqtt, mqttErr := s.bind("127.0.0.1:0")
		web, webErr := s.bind("127.0.0.1:0")
		if err := cmp.Or(amqpErr, mqttErr, webErr); err != nil {
			return err
		}
		s.AMQP, s.MQTT, s.HTTP = "amqp://"+amqp.String(), "mqtt://"+mqtt.String(), "http://"+web.String()
		temporary.Access = &devaccess.Temporary{Dev: o.Dev}
		s.options.HTTP, s.options.HTTPInsecure = web.String(), true
		temporary.AMQP, temporary.MQTT = amqp.String(), mqtt.String()
		temporary.Setup = clientSetup + fmt.Sprintf(portSetup, amqp.Port, mqtt.Port)
	}
	err = s.start(ctx)
	s.options.Scripts, s.options.Variables, temporary.Setup = nil, nil, "" // a restart must not undo what a test has altered
	return err
}

// bind looks up no name, because a name could lead to any address.
func (s *Server) bind(address string) (*net.TCPAddr, error) {
	parsed, err := netip.ParseAddrPort(strings.Replace(address, "localhost:", "127.0.0.1:", 1))
	if err != nil || !parsed.Addr().IsLoopback() {
		return nil, fmt.Errorf("cannot listen on %q: a temporary queue manager admits every client, so it needs a loopback address "+
			"and a port, such as 127.0.0.1:1414", address)
	}
	l, err := net.Listen("tcp", parsed.String())
	if err != nil {
		return nil, err
	}
	s.sockets = append(s.sockets, l.(*net.TCPListener))
	return l.Addr().(*net.TCPAddr), nil
}

// start runs the queue manager until it is ready. The caller holds the turn.
func (s *Server) start(ctx context.Context) error {
	r, ready := &run{done: make(chan struct{})}, make(chan struct{})
	r.ctx, r.stop = context.WithCancel(context.Background())
	options, temporary := s.options, *s.options.Temporary
	temporary.Sockets, temporary.Attach = s.sockets, func(c daemon.Controls) { r.controls = c }
	options.Temporary, options.Ready = &temporary, func() { close(ready) }
	go func() {
		defer close(r.done)
		r.err = daemon.Run(r.ctx, options)
		if r.ctx.Err() == nil { // it has failed, or a command has stopped it
			closeSockets(temporary.Sockets)
			s.end()
		}
	}()
	select {
	case <-ready:
		s.current = r
		return nil
	case <-ctx.Done():
	case <-r.done:
	}
	r.stop()
	<-r.done
	return cmp.Or(r.err, daemon.ErrCancelled)
}

// stop ends the queue manager as endmqm -i does. The caller holds the turn.
func (s *Server) stop() error {
	r := s.current
	if r == nil {
		return nil
	}
	s.current = nil
	r.stop()
	<-r.done
	return r.err
}

func closeSockets(sockets []*net.TCPListener) {
	for _, l := range sockets {
		l.Close()
	}
}

func (s *Server) end() { s.endOnce.Do(func() { close(s.ended) }) }

// Ended is closed when the queue manager has failed, or a command has stopped it.
func (s *Server) Ended() <-chan struct{} { return s.ended }

// control calls do while the queue manager runs.
func (s *Server) control(do func(daemon.Controls) error) error {
	s.turn.Lock()
	defer s.turn.Unlock()
	if s.current == nil {
		return ErrEnded
	}
	return do(s.current.controls)
}

// Reset discards all messages and retained publications, while applications stay connected.
func (s *Server) Reset() error { return s.control(daemon.Controls.Reset) }

// BreakConnections cuts off all clients as a network failure would.
func (s *Server) BreakConnections() error {
	return s.control(func(c daemon.Controls) error {
		c.BreakConnections()
		return nil
	})
}

// Restart stops the queue manager, and starts it on the same ports. reconnect is the option -r of endmqm.
func (s *Server) Restart(reconnect bool) error {
	s.turn.Lock()
	defer s.turn.Unlock()
	if s.closed {
		return ErrEnded
	}
	if s.current != nil && reconnect {
		s.current.controls.AskToReconnect()
	}
	if err := s.stop(); err != nil {
		return err
	}
	select {
	case <-s.ended:
		if s.options.Temporary.Confined { // the process is ending
			return ErrEnded
		}
		closeSockets(s.sockets)
		s.sockets = nil // the daemon binds the address itself
	default:
	}
	return s.start(context.Background())
}

func (s *Server) restartInBackground(done func(error)) {
	s.restarts.Go(func() {
		err := s.Restart(true)
		done(err)
		if err != nil && !errors.Is(err, ErrEnded) {
			s.turn.Lock()
			defer s.turn.Unlock()
			s.failure = err
			s.end()
		}
	})
}

// Close stops the queue manager and deletes its data. It may be called more than once.
func (s *Server) Close() error {
	defer s.restarts.Wait()
	s.turn.Lock()
	defer s.turn.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	err := s.stop()
	closeSockets(s.sockets)
	return errors.Join(s.failure, err, s.dir.remove())
}
