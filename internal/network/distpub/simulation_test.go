package distpub_test

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// A simulation runs real queue managers in memory, in a synctest bubble. The test plays their channels and cluster repositories.

// topology connects the queue managers A to D.
type topology struct {
	name    string
	parents map[string]string
	members []string // of cluster C, which has the topic N
	hosts   []string // nil for CLROUTE(DIRECT)
}

var (
	tree       = topology{name: "hierarchy", parents: map[string]string{"B": "A", "C": "B", "D": "B"}}
	topologies = []topology{
		tree,
		{"direct", map[string]string{"D": "C"}, []string{"A", "B", "C"}, nil},
		{"one host", map[string]string{"D": "C"}, []string{"A", "B", "C"}, []string{"B"}},
		{"two hosts", nil, []string{"A", "B", "C", "D"}, []string{"B", "D"}},
	}
	simulatedNames = []string{"A", "B", "C", "D"}
)

type simulation struct {
	*testing.T
	topology
	random  *rand.Rand
	sites   map[string]*site
	transit []transmission
	stopped map[[2]string]bool // channels

	identities sync.Map // by name, a directory.Member with the QMID and Joins that the others see
}

type transmission struct {
	from, to string
	xmitq.Header
	body []byte
}

// site is a simulated queue manager. It is its own clock and cluster directory.
type site struct {
	clock.Clock
	sim    *simulation
	name   string
	skew   atomic.Int64 // nanoseconds
	store  store.Store
	m      *qmgr.Manager
	engine *distpub.Engine
	conn   *qmgr.Conn

	outside          atomic.Bool // of the cluster, which the other members do not notice
	unknown          sync.Map    // the names of the members that its directory lacks
	directoryChanged func()
}

func (s *site) Now() time.Time       { return s.Clock.Now().Add(time.Duration(s.skew.Load())) }
func (s *site) Complete(string) bool { return true }
func (s *site) Compared(string) bool { return true }
func (s *site) Current(string) bool  { return true }
func (s *site) Watch(changed func()) { s.directoryChanged = changed }

func (s *site) AwaitsRepository(string) bool { return false }

func (s *site) setOutside(outside bool) {
	s.outside.Store(outside)
	s.directoryChanged()
}

func (s *site) Members(string) (others []directory.Member) {
	for _, name := range s.sim.members {
		if _, unknown := s.unknown.Load(name); name != s.name && !unknown {
			identity, _ := s.sim.identities.LoadOrStore(name, directory.Member{QMID: name})
			member := identity.(directory.Member)
			member.Name, member.PubSub = name, directory.PubSubOn
			others = append(others, member)
		}
	}
	return others
}

func (s *site) Topics() []directory.Topic {
	if s.outside.Load() {
		return nil
	}
	t := directory.Topic{Name: "N", TopicString: "N", Cluster: "C", TopicHost: s.sim.hosts != nil, Hosts: s.sim.hosts}
	if !t.TopicHost {
		t.Hosts = s.sim.members[:1]
	}
	return []directory.Topic{t}
}

func (s *site) ChooseHost(t directory.Topic, _ bool) (string, bool) {
	return t.Hosts[int(s.Now().UnixMilli())%len(t.Hosts)], true
}

// created holds the data of new queue managers by name, because creating it is most of a short simulation's work.
var created = map[string]store.Store{}

// simulate runs a test on a connected network. Each queue manager has a queue LQ, and no dead-letter queue.
func simulate(t *testing.T, shape topology, seed uint64, test func(*simulation)) {
	synctest.Test(t, func(t *testing.T) {
		w := &simulation{T: t, topology: shape, random: rand.New(rand.NewPCG(seed, 0)), sites: map[string]*site{}, stopped: map[[2]string]bool{}}
		for _, name := range simulatedNames {
			if created[name] == nil {
				created[name] = w.create(name)
			}
			s := &site{Clock: clock.Real(), sim: w, name: name}
			w.sites[name] = s
			s.open(created[name])
			defer s.close()
		}
		for child, parent := range shape.parents {
			w.sites[child].mqsc("ALTER QMGR PARENT(" + parent + ")")
		}
		w.settle()
		test(w)
	})
}

func (w *simulation) create(name string) store.Store {
	data := store.OpenMem()
	m, err := qmgrtest.Open(qmgr.Options{Name: name, User: "admin", Store: data})
	must(w, err)
	must(w, m.Start(w.Context()))
	qmgrtest.MustRun(w, m, "admin", "DEFINE QLOCAL(LQ) MAXDEPTH(999999)")
	for _, other := range simulatedNames {
		qmgrtest.MustRun(w, m, "admin", "DEFINE QLOCAL("+other+") USAGE(XMITQ)")
	}
	defer func() { must(w, m.Stop(context.Background(), store.Immediate)) }()
	return w.copyOf(data)
}

// copyOf returns what a crash would leave of a store.
func (w *simulation) copyOf(from store.Store) store.Store {
	to, tx := store.OpenMem(), new(store.Tx)
	for table := store.TableMeta; table <= store.TableIndoubt; table++ {
		must(w, from.Range(table, nil, nil, func(k, v []byte) error {
			tx.Set(table, slices.Clone(k), slices.Clone(v))
			return nil
		}))
	}
	var messages []store.Live
	must(w, from.Live(func(m store.Live) error {
		messages = append(messages, m)
		return nil
	}))
	for _, m := range messages {
		if m.Persistent {
			rec, err := from.Read(m.Q, m.S)
			must(w, err)
			tx.Put(m.Q, m.S, rec)
		}
	}
	must(w, to.Commit(w.Context(), tx))
	return to
}

func (s *site) open(data store.Store) {
	s.store = s.sim.copyOf(data)
	o := qmgr.Options{Name: s.name, User: "admin", Store: s.store, Clock: s, Log: new(zerolog.Nop()), Components: executor.With(admin.Commands())}
	var repository directory.Directory
	if slices.Contains(s.sim.members, s.name) {
		repository = s
	}
	s.engine = distpub.New(&o, repository)
	var err error
	s.m, err = qmgr.Open(o)
	must(s.sim, err)
	must(s.sim, s.m.Start(s.sim.Context()))
	s.conn, err = s.m.Connect(s.sim.Context(), auth.System("admin"), qmgr.ConnectOptions{})
	must(s.sim, err)
}

func (s *site) close() {
	s.conn.Break()
	must(s.sim, s.m.Stop(context.Background(), store.Immediate))
}

func (s *site) backUp() store.Store {
	synctest.Wait()
	return s.sim.copyOf(s.store)
}

func (s *site) restartFrom(data store.Store) {
	s.close()
	time.Sleep(10 * time.Millisecond)
	s.open(data)
}

func (s *site) crash() { s.restartFrom(s.backUp()) }

// restore also does what the channels do when their sequence numbers are reset.
func (s *site) restore(backup store.Store) {
	s.restartFrom(backup)
	for _, other := range s.sim.sites {
		if other != s {
			s.engine.PartnerRecreated(other.name)
			other.engine.PartnerRecreated(s.name)
		}
	}
	s.sim.pass(100 * time.Millisecond)
}

func (s *site) mqsc(commands ...string) {
	s.sim.Helper()
	qmgrtest.MustRun(s.sim, s.m, "admin", commands...)
}

func (s *site) subscribe(name, topic string) {
	s.sim.Helper()
	s.mqsc("DEFINE SUB(" + name + ") TOPICSTR('" + topic + "') DEST(LQ) PSPROP(NONE)")
}

func (s *site) tryRetain(c *qmgr.Conn, topic, text string, persistence, options int32) error {
	time.Sleep(time.Millisecond)
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	md.Persistence, pmo.Options = persistence, mqi.MQPMO_RETAIN|options
	return c.Put1(s.sim.Context(), mover.Destination{Topic: topic}.Descriptor(), &md, &pmo, []byte(text))
}

func (s *site) retain(topic, text string, persistence int32) {
	s.sim.Helper()
	must(s.sim, s.tryRetain(s.conn, topic, text, persistence, mqi.MQPMO_NO_SYNCPOINT))
}

// retained returns the body of a topic's retained publication, or "".
func (s *site) retained(topic string) string {
	var m retain.Message
	must(s.sim, s.m.Subscriptions().Retained().ReadCurrent(&pubsub.RetainedAt{Topic: topic}, &m))
	return string(m.Body)
}

func (s *site) depth(queue string) int {
	return s.m.Lookup(qmgr.ClassQueue, queue).Queue.Use().Depth
}

// take removes up to n messages from a queue.
func (s *site) take(queue string, n int) (list []*mover.Message) {
	if s.depth(queue) == 0 {
		return nil
	}
	ctx := s.sim.Context()
	h, err := s.conn.Open(ctx, mover.Destination{Queue: queue}.Descriptor(), mqi.MQOO_INPUT_SHARED)
	must(s.sim, err)
	defer s.conn.Close(ctx, h, mqi.MQCO_NONE)
	for range n {
		m, err := mover.Get(ctx, s.conn, h, mover.Request{})
		if mover.IsEmpty(err) {
			break
		}
		must(s.sim, err)
		list = append(list, m)
	}
	return list
}

const everything = 1 << 30

// received takes the publications from LQ.
func (s *site) received() (texts []string) {
	for _, m := range s.take("LQ", everything) {
		texts = append(texts, string(m.Data))
	}
	return texts
}

// transmit moves up to n messages from a transmission queue into transit.
func (w *simulation) transmit(from, to string, n int) {
	for _, m := range w.sites[from].take(to, n) {
		header, body, err := xmitq.ParseHeader(m.Data, m.MD.Encoding)
		must(w, err)
		w.transit = append(w.transit, transmission{from, to, header, body})
	}
}

func (w *simulation) deliver(m transmission) {
	must(w, mover.Put1(w.Context(), w.sites[m.to].conn, mover.Destination{Queue: m.RemoteQName}, m.MD, m.body, mover.PutOptions{NoSyncpoint: true}))
	synctest.Wait()
}

func (w *simulation) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// exchange delivers, in order, what is in transit and what the running channels find. It reports whether there was anything.
func (w *simulation) exchange() bool {
	for _, from := range slices.Sorted(maps.Keys(w.sites)) {
		for _, to := range simulatedNames {
			if !w.stopped[[2]string{from, to}] {
				w.transmit(from, to, everything)
			}
		}
	}
	list := w.transit
	w.transit = nil
	for _, m := range list {
		w.deliver(m)
	}
	return len(list) > 0
}

// settle runs the channels until nothing has been sent for longer than the longest pause between retries.
func (w *simulation) settle() {
	w.Helper()
	for pause, rounds := 25*time.Millisecond, 0; pause < time.Minute; rounds++ {
		w.pass(pause)
		if pause *= 2; w.exchange() {
			pause = 25 * time.Millisecond
		}
		if rounds > 5000 {
			w.Fatal("the traffic does not stop")
		}
	}
}

// intercept returns the messages that an action causes on one channel, without delivering them.
func (w *simulation) intercept(from, to string, action func()) []transmission {
	action()
	w.pass(time.Second)
	w.transmit(from, to, everything)
	list := w.transit
	w.transit = nil
	return list
}

func (w *simulation) equal(what string, got []string, want ...string) {
	w.Helper()
	if !slices.Equal(got, want) {
		w.Fatalf("%s: got %d, %.20q; want %d, %.20q", what, len(got), got[:min(len(got), 20)], len(want), want[:min(len(want), 20)])
	}
}

func (w *simulation) allRetain(topic, want string, names ...string) {
	w.Helper()
	for _, name := range names {
		if got := w.sites[name].retained(topic); got != want {
			w.Fatalf("%s retains %q on %s, want %q", name, got, topic, want)
		}
	}
}
