// Package mqtest runs a throwaway queue manager inside a Go test, in the manner of net/http/httptest.
//
//	server := mqtest.Start(t, "DEFINE QLOCAL(ORDERS)")
//	conn := server.Connect(t)
//
// It is the real server, with a temporary data directory and a free loopback port. Servers are independent, so tests
// may run in parallel. Unless the script says otherwise, any local process can connect to Channel as an administrator.
package mqtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/mq"
)

// Channel is the server-connection channel that every Server has.
const Channel = "TEST.SVRCONN"

const setup = `DEFINE CHANNEL(` + Channel + `) CHLTYPE(SVRCONN) MCAUSER('mqm') MAXMSGL(104857600)
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
`

// Config describes a Server. The zero value is an empty queue manager named QM1.
type Config struct {
	Name string
	MQSC string    // a script that must run without a failure
	Log  io.Writer // receives the log as JSON lines; nil discards it
}

// Server is a running queue manager. Restart and Close must not be called concurrently with other methods.
type Server struct {
	Name string
	Addr string // host:port of the listener

	dataDir string
	log     io.Writer
	stop    func() error // nil while stopped
}

// Start starts a queue manager named QM1, runs an MQSC script, and closes the server when the test ends.
func Start(t testing.TB, script string) *Server {
	t.Helper()
	s, err := NewServer(Config{MQSC: script})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// NewServer starts a queue manager. The caller must close it.
func NewServer(c Config) (*Server, error) {
	dir, err := os.MkdirTemp("", "mqtest-")
	if err != nil {
		return nil, fmt.Errorf("mqtest: %w", err)
	}
	s := &Server{Name: cmp.Or(c.Name, "QM1"), Addr: "127.0.0.1:0", dataDir: dir, log: io.Discard}
	if c.Log != nil {
		s.log = zerolog.SyncWriter(c.Log)
	}
	if err := s.create(c.MQSC); err != nil {
		return nil, fmt.Errorf("mqtest: %w", errors.Join(err, s.Close()))
	}
	return s, nil
}

func (s *Server) create(script string) error {
	if _, err := qmdir.Create(context.Background(), qmdir.CreateOptions{DataDir: s.dataDir, Name: s.Name}); err != nil {
		return err
	}
	ini := filepath.Join(paths.Dir(s.dataDir, s.Name), "qm.ini")
	if err := os.WriteFile(ini, []byte("Log:\n SegmentSize=4M\n"), 0o600); err != nil {
		return err
	}
	if err := s.start(); err != nil {
		return err
	}
	status, err := qmdir.StatusOf(context.Background(), s.dataDir, s.Name)
	if err != nil || len(status.Listeners) == 0 {
		return errors.Join(errors.New("cannot find the listener's address"), err)
	}
	s.Addr = status.Listeners[0].Address
	if _, err = s.MQSC(setup); err == nil {
		_, err = s.MQSC(script)
	}
	return err
}

func (s *Server) start() error {
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	options := daemon.Options{Name: s.Name, DataDir: s.dataDir, Listen: s.Addr, Log: s.log, LogLevel: zerolog.InfoLevel,
		Embedded: true, Ready: func() { close(ready) }, Exit: func(int) {}}
	go func() { ended <- daemon.Run(ctx, options) }()
	select {
	case <-ready:
		s.stop = func() error { cancel(); return <-ended }
		return nil
	case err := <-ended:
		cancel()
		return cmp.Or(err, daemon.ErrCancelled)
	}
}

func (s *Server) shutDown() error {
	stop := s.stop
	if s.stop = nil; stop == nil {
		return nil
	}
	return stop()
}

// Options returns the options with which mq.Connect reaches the server.
func (s *Server) Options() mq.Options {
	return mq.Options{Addr: s.Addr, Channel: Channel, QueueManager: s.Name}
}

// Connect returns a connection that is closed when the test ends.
func (s *Server) Connect(t testing.TB) *mq.Conn {
	t.Helper()
	conn, err := mq.Connect(t.Context(), s.Options())
	if err != nil {
		t.Fatalf("mqtest: %v", err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// Restart stops the queue manager as endmqm -i does, and starts it at the same address with its persistent data.
func (s *Server) Restart() error {
	if err := s.shutDown(); err != nil {
		return err
	}
	return s.start()
}

// Close stops the queue manager and deletes its data. It may be called more than once.
func (s *Server) Close() error { return errors.Join(s.shutDown(), os.RemoveAll(s.dataDir)) }
