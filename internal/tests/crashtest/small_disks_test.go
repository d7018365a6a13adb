package crashtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// site is a queue manager on one small disk, or a replicated one on three. It runs in the simulated time of testing/synctest.
type site struct {
	*world
	t       *testing.T
	size    int64
	volumes []*volume
	active  *volume
	network sync.Map // address → *pipeListener

	mu      sync.Mutex
	journal strings.Builder
}

type volume struct {
	fs      *errfs.FS
	options store.Options
	node    *replica.Node // nil unless it is a running instance
	store   atomic.Value  // set when the node has become active
}

// newSite uses real small file systems where it may mount them.
func newSite(t *testing.T, instances int, size int64, o store.Options) *site {
	return newSiteOn(t, mountSmall, instances, size, o)
}

// mounter mounts a file system at dir, and reports whether it could.
type mounter func(t *testing.T, dir string, size int64) bool

func newSiteOn(t *testing.T, mount mounter, instances int, size int64, o store.Options) *site {
	o.JoinDelay, o.SpillAll = 200*time.Microsecond, spillAll
	s := &site{t: t, size: size}
	for i := range instances {
		dir, v := t.TempDir(), &volume{fs: errfs.New(vfs.OS()), options: o}
		if !mount(t, dir, size) {
			if os.Getenv("QMGRD_REQUIRE_MOUNTS") != "" {
				t.Fatal("the file system cannot be mounted")
			}
			v.fs.SetRoom(size)
			v.fs.SetInside(true)
		}
		v.options.FS, v.options.Dir = v.fs, filepath.Join(dir, "QM1")
		v.options.Notice = func(n store.Notice) { s.note("disk %d: %s", i, n.Text) }
		s.volumes = append(s.volumes, v)
	}
	t.Cleanup(func() {
		if t.Failed() {
			lines := strings.Split(s.notes(), "\n")
			t.Log("\n" + strings.Join(lines[max(len(lines)-25, 0):], "\n") + s.describe())
		}
		for _, v := range s.volumes {
			v.closeNode()
		}
		if s.world != nil {
			s.end(store.Preempt)
		}
	})
	s.start()
	return s
}

func (s *site) replicated() bool { return len(s.volumes) > 1 }

func (s *site) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal.Write(p)
}

func (s *site) note(format string, args ...any) { fmt.Fprintf(s, format+"\n", args...) }

func (s *site) notes() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal.String()
}

// describe lists the space that each kind of file takes.
func (s *site) describe() (text string) {
	for i, v := range s.volumes {
		kinds := map[string]int64{}
		_ = filepath.Walk(v.options.Dir, func(path string, info os.FileInfo, err error) error {
			if err == nil && info.Size() > 4096 {
				kinds[strings.TrimLeft(info.Name(), "0123456789abcdef")] += info.Sys().(*syscall.Stat_t).Blocks / 2
			}
			return nil
		})
		text += fmt.Sprintf("disk %d, active %v, KiB: %d free, %v\n", i, v == s.active, v.free()>>10, kinds)
	}
	return text
}

func (v *volume) free() int64 {
	n, _ := v.fs.Free(filepath.Dir(v.options.Dir))
	return int64(n)
}

// used is the largest use of any disk.
func (s *site) used() (most int64) {
	for _, v := range s.volumes {
		most = max(most, s.size-v.free())
	}
	return most
}

func (v *volume) closeNode() {
	if v.node != nil {
		v.node.Close()
		v.node = nil
	}
}

func (s *site) start() {
	s.t.Helper()
	log := zerolog.New(s).Level(zerolog.WarnLevel)
	o := qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Store: s.openStore(), Clock: clock.Real(), Log: &log, User: "root",
		Version: "test", NoFlowControl: true}
	m, err := qmgr.Open(o)
	if err != nil && strings.Contains(err.Error(), "create it first") {
		must(s.t, qmgr.Create(o))
		m, err = qmgr.Open(o)
	}
	must(s.t, err)
	s.world = &world{st: o.Store, m: m, h: map[string]qmgr.Handle{}}
	must(s.t, s.connect())
}

func (s *site) openStore() store.Store {
	if !s.replicated() {
		s.active = s.volumes[0]
		st, err := store.Start(s.active.options)
		must(s.t, err)
		return st
	}
	for range 1200 {
		for i, v := range s.volumes {
			if v.node == nil || v.node.Err() != nil {
				s.startNode(i)
			}
			if st, _ := v.store.Load().(store.Store); st != nil && v.node.Status().Quorum == len(s.volumes) {
				s.active = v
				return st
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	for _, v := range s.volumes {
		s.note("%+v", v.node.Status())
	}
	s.t.Fatal("the instances do not get in sync")
	return nil
}

func (s *site) startNode(i int) {
	v := s.volumes[i]
	v.closeNode()
	instances := []replica.Instance{{Name: "a", Address: "127.0.0.1:1"}, {Name: "b", Address: "127.0.0.1:2"}, {Name: "c", Address: "127.0.0.1:3"}}
	listener := &pipeListener{accepted: make(chan net.Conn)}
	listener.open, listener.close = context.WithCancel(bg)
	s.network.Store(instances[i].Address, listener)
	log := zerolog.New(s).Level(zerolog.WarnLevel).With().Int("disk", i).Logger()
	node, err := replica.Start(replica.Config{QueueManager: "QM1", Name: instances[i].Name, Instances: instances, Store: v.options,
		Listener: listener, Dial: s.dial, Log: &log})
	must(s.t, err)
	v.node, v.store = node, atomic.Value{}
	go func() {
		if st, err := node.AwaitActive(bg); err == nil {
			v.store.Store(st)
		}
	}()
}

// stop is an orderly stop of the active instance.
func (s *site) stop() {
	s.t.Helper()
	s.note("stop")
	w := s.world
	s.world = nil
	must(s.t, w.m.Stop(bg, store.Immediate))
	s.active.closeNode()
}

// kill ends the active instance within the nth transaction of a checkpoint, or without a checkpoint if n is 0.
func (s *site) kill(n int) {
	s.note("kill")
	s.active.fs.Set(&errfs.Rule{Kind: errfs.Durable, N: max(n, 1), Sticky: true, Err: syscall.EIO})
	if n > 0 {
		_ = s.st.Checkpoint(bg)
	}
	s.active.closeNode()
	s.end(store.Preempt)
	s.active.fs.Set(nil)
	s.world = nil
}

func (s *site) mqsc(format string, args ...any) {
	s.t.Helper()
	_, err := s.command(fmt.Sprintf(format, args...))
	must(s.t, err)
}

type pipeListener struct {
	accepted chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (l *pipeListener) Close() error   { l.close(); return nil }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// dial relays between two pipes, because both ends may write first.
func (s *site) dial(ctx context.Context, address string) (net.Conn, error) {
	found, ok := s.network.Load(address)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	l := found.(*pipeListener)
	client, near := net.Pipe()
	server, far := net.Pipe()
	select {
	case l.accepted <- server:
	case <-l.open.Done():
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = errors.Join(to.Close(), from.Close())
	}
	go relay(near, far)
	go relay(far, near)
	return client, nil
}
