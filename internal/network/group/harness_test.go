package group_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// longLease, in seconds, outlasts the pauses of a busy machine. Tests end it with expireLease or cutOff.
const longLease = 60

var membersByDir sync.Map

func TestMain(m *testing.M) {
	runEtcdChild()
	// The tests mostly wait for elections. The command line overrides this.
	_ = flag.Set("test.parallel", "4")
	qsgtest.Enable()
	testnet.OpenGroup = func(dir string, o *qmgr.Options) (obs.Source, error) {
		found, inProcess := membersByDir.Load(dir)
		managerClock := o.Clock
		if inProcess {
			o.Clock = &found.(*member).clock
		}
		s, err := group.New(dir, o)
		if o.Clock = managerClock; err != nil {
			return nil, err
		}
		s.SetAwaitLimit(longLease * time.Second / 3)
		if inProcess {
			found.(*member).service = s
			for _, component := range o.Components {
				if flows, ok := component.(*flow.Engine); ok {
					found.(*member).flows = flows
				}
			}
			s.WrapStore(found.(*member).faults.wrap)
			if host := found.(*member).identities; host != nil {
				o.Identities = host
			}
			if d := found.(*member).disk; d != nil {
				d.Store, o.Store = o.Store, d
			}
		}
		return s.Samples, nil
	}
	testnet.Main(m)
}

// member is a queue manager in group QSG1. Only one that runs in the test process has a service and faults.
type member struct {
	*testnet.Node
	config  node.Config
	service *group.Service
	flows   *flow.Engine
	faults  faults
	clock   leaseClock
	disk    *disk // if set before the start

	identities access.IdentityHost // if set before the start
}

func newMember(t testing.TB, name string, c node.Config, o testnet.Options, earlier ...*member) *member {
	t.Helper()
	m := &member{Node: testnet.New(t, name, o), config: c}
	m.config.Group, m.config.Member, m.config.Dir = "QSG1", name, filepath.Join(m.Dir(), daemon.GroupDir)
	m.config.LeaseSeconds = cmp.Or(c.LeaseSeconds, longLease)
	if !c.External() && c.Listen == "" {
		m.config.Listen = testnet.FreeAddr(t)
	}
	var neighbors []node.Config
	for _, e := range slices.Backward(earlier) {
		neighbors = append(neighbors, e.config)
	}
	check(t, node.Create(t.Context(), &m.config, "", neighbors))
	membersByDir.Store(m.config.Dir, m)
	return m
}

// startGroup starts members QMG1 to QMGn and defines the structure APP.
func startGroup(t testing.TB, n int, c node.Config, o testnet.Options) (members []*member) {
	t.Helper()
	for i := range n {
		members = append(members, newMember(t, fmt.Sprint("QMG", i+1), c, o, members...))
		members[i].Start()
	}
	waitJoined(t, members...)
	members[0].MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	return members
}

func startPair(t testing.TB, c node.Config) (a, b *member) {
	t.Helper()
	members := startGroup(t, 2, c, testnet.Options{})
	return members[0], members[1]
}

func waitJoined(t testing.TB, members ...*member) {
	t.Helper()
	for _, m := range members {
		m.WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	}
}

func (m *member) share(queue, attributes string) {
	m.MQSC("DEFINE QLOCAL(%s) QSGDISP(SHARED) CFSTRUCT(APP) %s", queue, attributes)
}

func (m *member) refuses(t testing.TB, command, text string) {
	t.Helper()
	if out, err := m.TryMQSC(command); err == nil || !strings.Contains(out, text) {
		t.Fatalf("%s: want a refusal with %q, got:\n%s", command, text, out)
	}
}

// app is a client connection with one open queue.
type app struct {
	*mq.Conn
	t testing.TB
	q *mq.Queue
}

func (m *member) open(t testing.TB, queue string, mode mq.OpenMode) *app {
	t.Helper()
	return m.openWith(t, queue, mode, mq.OpenOptions{})
}

func (m *member) openWith(t testing.TB, queue string, mode mq.OpenMode, o mq.OpenOptions) *app {
	t.Helper()
	c := m.Connect()
	q, err := c.OpenWith(t.Context(), queue, mode, o)
	check(t, err)
	return &app{c, t, q}
}

func (m *member) tryOpen(t testing.TB, queue string, mode mq.OpenMode) error {
	c := m.Connect()
	defer c.Disconnect(t.Context())
	_, err := c.Open(t.Context(), queue, mode)
	return err
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

var inUnit = mq.PutOptions{Syncpoint: true}

func (a *app) put(size int) error { return a.send(mq.NewMessage(make([]byte, size))) }

func (a *app) send(m *mq.Message) error { return a.q.Put(a.t.Context(), m, mq.PutOptions{}) }

func (a *app) tryGet(o mq.GetOptions) error {
	_, err := a.q.Get(a.t.Context(), o)
	return err
}

func (a *app) get(o mq.GetOptions) *mq.Message {
	a.t.Helper()
	m, err := a.q.Get(a.t.Context(), o)
	check(a.t, err)
	return m
}

// move gets a message and puts it to another queue, without committing.
func (a *app) move(to string) {
	a.t.Helper()
	check(a.t, a.Put1(a.t.Context(), to, a.get(mq.GetOptions{Syncpoint: true, Wait: testnet.Timeout}), inUnit))
}

func (a *app) end() {
	a.t.Helper()
	check(a.t, a.Disconnect(a.t.Context()))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func is(err error, reason mqi.RC) bool { return errors.Is(err, mq.Reason(reason)) }

func wantReason(t testing.TB, err error, reason mqi.RC) {
	t.Helper()
	if !is(err, reason) {
		t.Fatalf("got %v, want %s", err, reason.Name())
	}
}

func equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func wantTexts(t testing.TB, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got %d messages %.20q, want %d %.20q", len(got), got, len(want), want)
	}
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprint(i))
	}
	return texts
}
