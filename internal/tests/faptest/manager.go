// Package faptest sets up tests of the client protocol: a real queue manager with its store in memory, and a proxy that
// negotiates as IBM MQ does.
package faptest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/server/fap/engine"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// Manager is a fap.Backend whose clients are all administrators. Set its fields before it serves.
type Manager struct {
	QMgr     *qmgr.Manager
	Instance fap.Instance      // the settings of every channel; Channel, QMgr and QMID are filled in
	Refuse   map[string]error  // by channel name
	Users    map[string]string // passwords; nil: none is required

	name   string
	engine engine.Backend
	broken atomic.Int64
}

// New starts QM1 with the given local queues, and stops it when the test ends.
func New(t testing.TB, queues ...string) *Manager {
	t.Helper()
	log := zerolog.Nop()
	m, err := Open("QM1", &log, queues...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m
}

// Open starts a queue manager with the given local queues.
func Open(name string, log *zerolog.Logger, queues ...string) (*Manager, error) {
	qm, err := qmgrtest.Open(qmgr.Options{Name: name, Dir: "memory", Log: log, User: "root", Version: "test"})
	if err != nil {
		return nil, err
	}
	m := &Manager{QMgr: qm, name: name, Instance: fap.Instance{Heartbeat: 300, ShareCnv: 10, PlainPasswords: true}}
	m.engine = engine.Backend{Manager: qm, Start: m.Channel, Identify: m.identify}
	err = qm.Start(context.Background())
	for i := 0; err == nil && i < len(queues); i++ {
		err = m.define(queues[i])
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

func (m *Manager) define(queue string) error {
	cmd, bad := mqsc.ParseCommand("DEFINE QLOCAL(" + queue + ") DESCR('a test queue')")
	if bad != nil {
		return fmt.Errorf("queue %s: %v", queue, bad)
	}
	if r := executor.For(m.QMgr).Execute(context.Background(), cmd, auth.System("root")); r.Failed() {
		return fmt.Errorf("queue %s: %v", queue, r.Msgs)
	}
	return nil
}

// Close stops the queue manager.
func (m *Manager) Close() { _ = m.QMgr.Stop(context.Background(), store.Immediate) }

// Channel implements fap.Backend.
func (m *Manager) Channel(_ context.Context, p fap.Peer) (*fap.Instance, error) {
	if err := m.Refuse[p.Channel]; err != nil {
		return nil, err
	}
	i := m.Instance
	i.Channel, i.QMgr, i.QMID = p.Channel, m.name, m.name+"_2026-01-01_00.00.00"
	return &i, nil
}

func (m *Manager) identify(_ context.Context, r fap.ConnectRequest) (auth.Identity, error) {
	if m.Users != nil && (r.Auth == nil || r.Protected || m.Users[r.Auth.User] != r.Auth.Password) {
		return auth.Identity{}, mqi.E("MQCONN", m.name, mqi.MQRC_NOT_AUTHORIZED)
	}
	return auth.Identity{User: r.User, Admin: true, Origin: "channel " + r.Instance.Channel}, nil
}

// Connect implements fap.Backend.
func (m *Manager) Connect(ctx context.Context, r fap.ConnectRequest) (fap.Conn, error) {
	c, err := m.engine.Connect(ctx, r)
	if err != nil {
		return nil, err
	}
	return &counted{c, m}, nil
}

// counted is a connection that counts its Break.
type counted struct {
	fap.Conn
	m *Manager
}

func (c *counted) Break() {
	c.Conn.Break()
	c.m.broken.Add(1)
}

// Ended counts the connections that were broken, not disconnected.
func (m *Manager) Ended() int { return int(m.broken.Load()) }

// Depth is the CURDEPTH of a queue. It panics if there is no such queue.
func (m *Manager) Depth(queue string) int {
	ctx := context.Background()
	c, err := m.QMgr.Connect(ctx, auth.System("root"), qmgr.ConnectOptions{})
	if err != nil {
		panic(err)
	}
	defer c.Break()
	od := mqi.DefaultOD()
	od.ObjectName = queue
	h, err := c.Open(ctx, &od, mqi.MQOO_INQUIRE)
	if err != nil {
		panic(err)
	}
	depth, _, err := c.Inq(ctx, h, []int32{mqi.MQIA_CURRENT_Q_DEPTH}, 1, 0)
	if err != nil {
		panic(err)
	}
	return int(depth[0])
}
