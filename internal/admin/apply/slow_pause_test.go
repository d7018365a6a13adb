package apply_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// pauseRig has a fake clock, and the subscription S on queue A.
type pauseRig struct {
	*qmgrtest.Rig
	mu  sync.Mutex
	log strings.Builder
}

func newPauseRig(t *testing.T, routers ...qmgr.Router) *pauseRig {
	r := &pauseRig{}
	r.Rig = qmgrtest.NewRig(t, func(o *qmgr.Options) { o.Log, o.Routers = new(zerolog.New(r)), routers })
	r.OK("DEFINE QLOCAL(A)")
	r.OK("DEFINE SUB(S) TOPICSTR('old') DEST(A)")
	return r
}

func (r *pauseRig) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(line)
}

func (r *pauseRig) logged() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String()
}

// moveSubscription applies another topic string. It calls before ahead of the switch.
func (r *pauseRig) moveSubscription(before func(*putgate.Pause)) *apply.Report {
	id, commands := auth.System("root"), executor.For(r.Manager)
	caller := apply.Caller{Identity: id, Executor: commands.NewScript(id)}
	caller.Switch = func(ctx context.Context, list []*attr.Command, pause *putgate.Pause) (int, *attr.Reply) {
		before(pause)
		return commands.Switch(ctx, list, id, pause)
	}
	script := diff.Script{Name: "script", Text: []byte("DEFINE QLOCAL(A); DEFINE SUB(S) TOPICSTR('new') DEST(A)")}
	report, err := apply.New(r.Manager, diff.New(r.Manager, func() []executor.Command { return admin.Commands() })).
		Apply(r.T.Context(), caller, apply.Request{Scripts: []diff.Script{script}, Mode: apply.Run, ID: "test"})
	if err != nil {
		r.T.Fatal(err)
	}
	return report
}

func TestOverrunSaysWhatIsInEffect(t *testing.T) {
	r := newPauseRig(t)
	report := r.moveSubscription(func(pause *putgate.Pause) {
		if err := pause.Begin(t.Context()); err != nil {
			t.Error(err)
		}
		r.Clock.Advance(putgate.MaxPause)
	})
	mustExit(t, report, 0, "puts resumed before its end", "the commands above are in effect", "Applied. Commands run: 2.")
	contains(t, r.logged(), "all puts were paused for 30s")
}

// stuckRouter keeps an open of the queue STUCK inside the gate, as no real router does.
type stuckRouter struct{ entered, release chan struct{} }

func (s stuckRouter) Resolve(_ context.Context, req qmgr.RouteRequest) (qmgr.Route, mqi.RC) {
	if req.QName == "STUCK" {
		close(s.entered)
		<-s.release
	}
	return nil, 0
}

func TestPauseThatCannotBeginNamesTheConnection(t *testing.T) {
	router := stuckRouter{make(chan struct{}), make(chan struct{})}
	r := newPauseRig(t, router)
	c, err := r.Manager.Connect(t.Context(), auth.System("root"), qmgr.ConnectOptions{ApplName: "till", Channel: "APP", ConnName: "192.0.2.1"})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer close(router.release)
	running.Go(func() {
		_, _ = c.Open(t.Context(), &mqi.OD{Version: 1, ObjectType: mqi.MQOT_Q, ObjectName: "STUCK"}, mqi.MQOO_OUTPUT) // it does not exist
	})
	<-router.entered
	running.Go(func() {
		for {
			select {
			case <-router.release:
				return
			case <-time.After(time.Millisecond):
				r.Clock.Advance(time.Second)
			}
		}
	})
	mustExit(t, r.moveSubscription(func(*putgate.Pause) {}), 10, "puts could not be paused", "CONN(",
		"APPLTAG(till) USERID(root) CHANNEL(APP) CONNAME(192.0.2.1)", "Nothing was changed.")
}
