// Package mqtest runs a throwaway queue manager inside a Go test, in the manner of net/http/httptest.
//
//	server := mqtest.Start(t, "DEFINE QLOCAL(ORDERS)")
//	conn := server.Connect(t)
//
// It is the real server, with a temporary data directory and a free loopback port. Servers are independent, so tests
// may run in parallel. Unless the script says otherwise, any local process can connect to Channel as an administrator.
package mqtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/daemon/temporary"
	"github.com/qmgrd/qmgrd/mq"
)

// Channel is the server-connection channel that every Server has.
const Channel = temporary.Channel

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

	server *temporary.Server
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
	log := io.Discard
	if c.Log != nil {
		log = zerolog.SyncWriter(c.Log)
	}
	server, err := temporary.Start(context.Background(), temporary.Options{Name: c.Name, Log: log, LogLevel: zerolog.InfoLevel})
	if err != nil {
		return nil, fmt.Errorf("mqtest: %w", err)
	}
	s := &Server{Name: server.QueueManager, Addr: server.Address, server: server}
	if _, err := s.MQSC(c.MQSC); err != nil {
		return nil, fmt.Errorf("mqtest: %w", errors.Join(err, s.Close()))
	}
	return s, nil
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

// Reset discards all messages and retained publications, including those of open units of work. Connections, definitions and
// subscriptions stay.
func (s *Server) Reset() error { return s.server.Reset() }

// BreakConnections cuts off all clients as a network failure would, and backs out their units of work. They can connect again at once.
func (s *Server) BreakConnections() error { return s.server.BreakConnections() }

// Restart stops the queue manager as endmqm -i does, and starts it at the same address with its persistent data.
func (s *Server) Restart() error { return s.server.Restart(false) }

// Close stops the queue manager and deletes its data. It may be called more than once.
func (s *Server) Close() error { return s.server.Close() }
