package node

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve"
)

// etcd exits or panics when its storage fails, so everything that opens its files runs in a child process.
// The child reads a task from standard input, and writes reports to standard output.

const (
	childName      = "qmgrd-etcd"
	pendingReports = 256
	pulseInterval  = time.Second
)

// The actions of a task.
const (
	actionServe   = "serve"
	actionCheck   = "check"
	actionRecover = "recover"
)

type task struct {
	Action  string
	Config  Config
	Dir     string
	Debug   bool
	Suspect string // why the parent distrusts the node's data
}

// report is a status, a sign that slow work continues, or else a line of text.
type report struct {
	Status *status
	Busy   bool
	Level  zerolog.Level
	Text   string
}

// The child starts here and not in main, so that every program that links this package can be its own child.
func init() {
	if len(os.Args) != 2 || os.Args[0] != childName {
		return
	}
	if err := runChild(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// child is the child process's end of the pipes.
type child struct {
	task
	reports chan report
	busy    atomic.Int32 // tasks under way that may delay the status for any length of time
}

func runChild() error {
	// A signal to the process group is for the parent, which needs etcd until its applications have disconnected.
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	nameProcess()
	resolve.SkipSilentServers() // etcd's limits for a connection include the lookup
	runtime.MemProfileRate = 0  // etcd links the heap profiler, but the node serves no profiles
	wal.SegmentSizeBytes = segmentSize
	c, in := &child{reports: make(chan report, pendingReports)}, json.NewDecoder(os.Stdin)
	if err := in.Decode(&c.task); err != nil {
		return err
	}
	c.Config.Dir = c.Dir
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		for in.Decode(new(struct{})) == nil {
			stop()
		}
		os.Exit(1) // the parent is gone
	}()
	dir, err := os.Open(c.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil { // the child of a killed parent may still be exiting
		return err
	}
	done, pulse := make(chan error), time.Tick(pulseInterval)
	c.busy.Add(1) // until the node has started
	go func() { done <- c.perform(ctx) }()
	for out := json.NewEncoder(os.Stdout); done != nil || len(c.reports) > 0; {
		select {
		case r := <-c.reports:
			_ = out.Encode(r) // fails only when the parent is gone
		case <-pulse:
			if c.busy.Load() > 0 && c.Action == actionServe {
				c.send(report{Busy: true})
			}
		case err = <-done:
			done = nil
		}
	}
	return err
}

func (c *child) perform(ctx context.Context) error {
	if c.Action != actionCheck {
		c.Config.resolveNodes(ctx)
		if err := c.Config.finishRecovery(); err != nil {
			return err
		}
	}
	switch c.Action {
	case actionCheck:
		problems, err := c.Config.verify()
		for _, problem := range problems {
			c.logf(zerolog.ErrorLevel, "%s", problem)
		}
		return err
	case actionRecover:
		return c.rebuild(ctx)
	}
	return c.serve(ctx)
}

// send drops the report if the parent is not reading, so that a paused parent does not stall the cluster.
func (c *child) send(r report) {
	select {
	case c.reports <- r:
	default:
	}
}

func (c *child) logf(level zerolog.Level, format string, a ...any) {
	c.send(report{Level: level, Text: fmt.Sprintf(format, a...)})
}

// etcdLogger reports etcd's errors as warnings. Fatal ones go to standard error, where the parent finds the cause of an exit.
func (c *child) etcdLogger() *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message"})
	from, as := zapcore.ErrorLevel, zerolog.WarnLevel
	if c.Debug {
		from, as = zapcore.InfoLevel, zerolog.DebugLevel
	}
	survivable := zap.LevelEnablerFunc(func(l zapcore.Level) bool { return l >= from && l < zapcore.PanicLevel })
	return zap.New(zapcore.NewTee(zapcore.NewCore(encoder, zapcore.AddSync(logWriter{c, as}), survivable),
		zapcore.NewCore(encoder, os.Stderr, zapcore.PanicLevel)))
}

type logWriter struct {
	child *child
	level zerolog.Level
}

func (w logWriter) Write(line []byte) (int, error) {
	// The first is normal in a new node, and the second follows a caller's timeout.
	if bytes.HasPrefix(line, []byte("failed to update storage version")) || bytes.Contains(line, []byte("context cancelled")) {
		w.level = zerolog.DebugLevel
	}
	w.child.logf(w.level, "etcd: %s", bytes.TrimSpace(line))
	return len(line), nil
}
