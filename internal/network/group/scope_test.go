package group_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// stalledDirectory knows no user, and takes until ended is closed to say so of trainee.
type stalledDirectory struct {
	auth.UserDirectory
	ended chan struct{}
	asked atomic.Bool
}

func (d *stalledDirectory) Directory(*qmgr.Def) (auth.UserDirectory, error) { return d, nil }
func (*stalledDirectory) Tokens() auth.TokenVerifier                        { return nil }
func (*stalledDirectory) Canonical(name string) string                      { return name }
func (*stalledDirectory) Responsive() bool                                  { return true }
func (*stalledDirectory) Status() string                                    { return "CONNECTED" }

func (d *stalledDirectory) Cached(user string) (auth.Entry, <-chan struct{}, error) {
	if user != "trainee" {
		return auth.Entry{}, nil, auth.ErrNoEntry
	}
	return auth.Entry{}, d.ended, auth.ErrUnavailable
}

func (d *stalledDirectory) FindQuickly(string) (auth.Entry, error) {
	d.asked.Store(true)
	<-d.ended
	return auth.Entry{}, auth.ErrNoEntry
}

func TestLookupDelaysOnlyItsOwnScopedCommand(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	d := &stalledDirectory{ended: make(chan struct{})}
	m := newMember(t, "QMG1", node.Config{}, testnet.Options{})
	m.identities = d
	m.Start()
	waitJoined(t, m)
	m.MQSC(`ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP) AUTHTYPE(IDPWLDAP) AUTHORMD(SEARCHGRP) CHCKLOCL(NONE)
ALTER QMGR CONNAUTH(SYSTEM.DEFAULT.AUTHINFO.IDPWLDAP)
REFRESH SECURITY`)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer close(d.ended)
	waiting.Go(func() {
		c, _ := mqsc.ParseSource(&mqsc.Source{Text: "DISPLAY QMGR CMDSCOPE(*)"})
		executor.For(m.service.Manager()).Execute(t.Context(), c, auth.Identity{User: "trainee", Admin: true})
	})
	testnet.Eventually(t, "the lookup", d.asked.Load)
	m.MQSC("DISPLAY QMGR CMDSCOPE(*)")
}
