package qsgtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/memetcd"
)

// StartSimulated is Start within testnet.Simulate. The group's store is in memory and outlives every member. Direct delivery is off.
func StartSimulated(t testing.TB, members ...*testnet.Node) {
	t.Helper()
	etcd := memetcd.New(time.Millisecond)
	if err := sharing.SetDirect(t.Context(), etcd.Connect(0).Client(), "QSG", direct.Off); err != nil {
		t.Fatal(err)
	}
	openStore := func(node.Config, *zerolog.Logger) node.Store {
		return memoryStore{memetcd.ClientSource{Conn: etcd.Connect(0)}, etcd}
	}
	for i, n := range members {
		c := node.Config{Group: "QSG", Member: n.Name, Dir: filepath.Join(n.Dir(), daemon.GroupDir), Listen: fmt.Sprint("127.0.0.1:", 2380+i)}
		if err := node.Create(t.Context(), &c, "", nil); err != nil {
			t.Fatal(err)
		}
		n.OpenGroup = func(dir string, o *qmgr.Options) (obs.Source, error) {
			s, err := group.NewOn(dir, o, openStore)
			return s.Samples, err
		}
		n.Start()
		n.WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	}
	enableIGQ(members)
}

// memoryStore is a store without nodes, links or a quota.
type memoryStore struct {
	memetcd.ClientSource
	etcd *memetcd.Server
}

func (memoryStore) Defragment(context.Context) error { return nil }
func (memoryStore) Verify()                          {}
func (memoryStore) Settled() bool                    { return true }
func (memoryStore) Replicas() int                    { return 0 }
func (memoryStore) Roles() map[string]node.Role      { return nil }
func (memoryStore) Problem() error                   { return nil }
func (memoryStore) Close()                           {}

func (s memoryStore) Usage(context.Context) (sharing.Usage, error) {
	return sharing.Usage{Revision: s.etcd.Revision()}, nil
}

func (memoryStore) DialLink(context.Context, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

func (memoryStore) ServeLinks(ctx context.Context, _ func(net.Conn)) error {
	<-ctx.Done()
	return nil
}
