package qmgr

import (
	"context"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// slowClients runs a function while STOP CHANNEL waits for the instances.
type slowClients struct {
	fakeClients
	meanwhile func()
}

func (s *slowClients) AwaitEnded(context.Context, string) {
	if f := s.meanwhile; f != nil {
		s.meanwhile = nil
		f()
	}
}

func TestWaitingStopDoesNotHoldUpAForcedOne(t *testing.T) {
	r := newRig(t, started, unconnected)
	clients := &slowClients{}
	r.m.conns.SetClientHost(clients)
	r.ok("DEFINE CHANNEL(C) CHLTYPE(SVRCONN)")
	force, serr := mqsc.ParseCommand("STOP CHANNEL(C) MODE(FORCE)")
	if serr != nil {
		t.Fatal(serr)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 2 { // only the first stop changes the stored state
		clients.run("C", "10.1.1.1", 1)
		clients.meanwhile = func() {
			if reply := r.m.Execute(ctx, force, auth.System("QM1")); reply.Failed() {
				t.Error(replyText(reply))
			}
		}
		r.ok("STOP CHANNEL(C)")
		if len(clients.all) != 0 {
			t.Fatal("the instance was not forced to end")
		}
	}
}
