package flow_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// webBookings has the HTTP legs A and B, and the MQ leg C. Each try of the fan-out gives its requests a new token, and keeps that on the
// queue HELD. The first try at every seventh booking fails after its legs.
func webBookings(url string) string {
	const mark = `SET OutputRoot = InputRoot; SET OutputRoot.XMLNSC.Reply = InputRoot.XMLNSC.Reply || '/' || UUIDASCHAR;`
	const fails = `IF InputRoot.MQMD.BackoutCount = 0 AND MOD(CAST(SUBSTRING(InputRoot.XMLNSC.Reply BEFORE '/') AS INTEGER), 7) = 0 THEN
		THROW USER EXCEPTION; END IF; SET OutputRoot = InputRoot;`
	leg := func(name string) string {
		return strings.Replace(webLeg(name, ""), "https://"+name+".example/", url+"/"+name, 1)
	}
	return fixtureObjects() + moduleScript("COMPUTE", "Mark", mark) + moduleScript("COMPUTE", "Fails", fails) +
		"ALTER QLOCAL(F.IN) BOTHRESH(99); ALTER QLOCAL(F.REPLY) BOTHRESH(99); ALTER QLOCAL(R.C) BOTHRESH(99)\n" +
		flowScript("BACK", backEnds) + flowScript("FI", fanIn(0)) +
		flowScript("FO", "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); MARK COMPUTE MODULE(Mark); CTL AGGRCTL AGGRNAME(T); IN > MARK > CTL;"+
			leg("A")+";"+leg("B")+`; CQ MQOUTPUT QNAME(R.C) REQUEST(YES) REPLYQ(F.REPLY); CR AGGRREQ FOLDER(C); CTL > CQ > CR
			LAST COMPUTE MODULE(Fails); KEEP MQOUTPUT QNAME(HELD); MARK > LAST > KEEP`)
}

// witness is a back end that echoes its requests, and remembers their keys by path and body.
type witness struct {
	mu    sync.Mutex
	keys  map[[2]string][]string
	calls int
}

func (w *witness) ServeHTTP(response http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	w.mu.Lock()
	request := [2]string{r.URL.Path, string(body)}
	w.keys[request] = append(w.keys[request], r.Header.Get("Idempotency-Key"))
	w.calls++
	pause := time.Duration(w.calls%20) * time.Millisecond
	w.mu.Unlock()
	time.Sleep(pause)
	_, _ = response.Write(body)
}

func (w *witness) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.calls
}

func numberedBookings(first, n int) (list []*mq.Message) {
	for id := first; id < first+n; id++ {
		m := mq.NewText(replyBody(strconv.Itoa(id)))
		m.Persistence = mq.Persistent
		binary.BigEndian.PutUint32(m.CorrelID[:], uint32(id))
		list = append(list, m)
	}
	return list
}

func TestHTTPLegsEndOnceDespiteKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("alone", func(t *testing.T) {
		s := startServer(t)
		killWebBookings(t, func(step func(*testnet.Node)) { step(s.Node) }, func() {
			s.Kill()
			s.Start()
		})
	})
	t.Run("replicated", func(t *testing.T) {
		r := testnet.StartReplicated(t, "QM1")
		killWebBookings(t, func(step func(*testnet.Node)) { step(r.AwaitInSync()) }, func() {
			killed := r.Active()
			killed.Kill()
			r.Active()
			killed.Launch()
		})
	})
}

// killWebBookings kills the queue manager while calls are in progress. onActive runs a step on the instance that serves clients.
func killWebBookings(t *testing.T, onActive func(step func(*testnet.Node)), kill func()) {
	kills, perKill, random := testnet.Rounds(t, 2, 10), testnet.Rounds(t, 30, 100), testnet.Rand(t)
	seen := &witness{keys: map[[2]string][]string{}}
	url := newBackEnd(t, nil, seen.ServeHTTP).URL
	onActive(func(n *testnet.Node) { server{n, t}.run(webBookings(url)) })
	for round := range kills {
		target := seen.count() + 1 + random.IntN(perKill)
		onActive(func(n *testnet.Node) { n.PutMessage("F.IN", numberedBookings(1+round*perKill, perKill)...) })
		for began := time.Now(); seen.count() < target && time.Since(began) < testnet.Timeout; {
			time.Sleep(time.Millisecond)
		}
		kill()
	}
	onActive(func(n *testnet.Node) {
		s := server{n, t}
		s.awaitDepth("O.OUT", kills*perKill)
		// A second response for a folder would be an unknown reply.
		for _, queues := range []string{"F.*", "R.*", requestQueue, stateQueues, "O.UNK", "O.TMO", "BO", "DLQ"} {
			s.awaitEmpty(queues)
		}
		checkWebBookings(t, s, seen, kills*perKill)
	})
}

func checkWebBookings(t *testing.T, s server, seen *witness, total int) {
	committed, results := map[string]bool{}, map[uint32]int{}
	s.browse("HELD", func(m *mq.Message) { committed[string(m.Body)] = true })
	s.browse("O.OUT", func(m *mq.Message) {
		id, folders := binary.BigEndian.Uint32(m.CorrelID[:]), strings.Fields(string(m.Body))
		results[id]++
		slices.Sort(folders)
		token := regexp.MustCompile(`\d+/\S+`).FindString(string(m.Body))
		if !slices.Equal(folders, []string{"A=" + token, "B=" + token, "C=" + token}) || !strings.HasPrefix(token, fmt.Sprint(id, "/")) {
			t.Errorf("booking %d has the result %s", id, m.Body)
		}
	})
	if len(committed) != total || len(results) != total || slices.Max(slices.Collect(maps.Values(results))) != 1 {
		t.Errorf("%d bookings have %d committed fan-outs, and these results: %v", total, len(committed), results)
	}
	seen.mu.Lock()
	defer seen.mu.Unlock()
	distinct := map[string]bool{}
	for request, keys := range seen.keys {
		if distinct[keys[0]] = true; !committed[request[1]] || len(slices.Compact(keys)) != 1 {
			t.Errorf("%v was sent with the keys %v; its fan-out was committed: %t", request, keys, committed[request[1]])
		}
	}
	if len(distinct) != 2*total {
		t.Errorf("%d requests have %d keys", 2*total, len(distinct))
	}
	t.Logf("%d bookings; %d calls were repeated", total, seen.calls-2*total)
}

// The previous release cannot run the flow, but must start, run the others, and keep the flow and its requests for the upgrade.
func TestStoredCallsAndTimersBetweenReleases(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := testnet.NewReleasedReplicated(t, "QM1", testnet.PreviousRelease)
	r.Start()
	upgraded := r.Instances[0]
	upgraded.Upgrade()
	makeActive(t, r, upgraded)
	available := make(chan struct{})
	b := newBackEnd(t, nil, func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		select {
		case <-available:
			_, _ = w.Write(body)
		case <-request.Context().Done():
		}
	})
	server{upgraded, t}.run(webBookings(b.URL) + flowScript("TICK", "T TIMER INTERVAL(3600); SEE TRACE TRDEST(NONE); T > SEE"))
	upgraded.PutMessage("F.IN", numberedBookings(1, 3)...)
	upgraded.WaitFor("DISPLAY FLSTATUS(FO) ALL", "WAITING(6)")
	upgraded.Kill()

	r.WaitFor("DISPLAY FLSTATUS(FO) ALL", "STATUS(STOPPED)", "HTTPREQ")
	r.WaitFor("DISPLAY FLSTATUS(TICK) ALL", "STATUS(STOPPED)")
	r.WaitFor("DISPLAY FLSTATUS(FI) ALL", "STATUS(RUNNING)")
	r.WaitFor("DISPLAY QLOCAL("+requestQueue+") CURDEPTH", "CURDEPTH(6)")
	for _, n := range r.Instances[1:] { // each opens a store that has the definitions
		n.Stop()
		n.Launch()
	}
	r.WaitFor("DISPLAY FLSTATUS(FI) ALL", "STATUS(RUNNING)")

	close(available)
	for _, n := range r.Instances {
		n.Upgrade()
	}
	r.WaitFor("DISPLAY QLOCAL(O.OUT) CURDEPTH", "CURDEPTH(3)")
	r.WaitFor("DISPLAY FLSTATUS(TICK) ALL", "STATUS(RUNNING)")
	r.WaitFor("DISPLAY FNODE(A) FLOW(FO) ALL", b.URL)
}

// makeActive moves the active role to one instance. It leaves that instance with the only running copy of a change, so that no other
// can win the election.
func makeActive(t *testing.T, r *testnet.Replicated, next *testnet.Node) {
	active := r.AwaitInSync()
	if active == next {
		return
	}
	third := r.Instances[slices.IndexFunc(r.Instances, func(n *testnet.Node) bool { return n != active && n != next })]
	third.Stop()
	r.MQSC("ALTER QMGR DESCR('the third instance lacks this')")
	active.Kill()
	third.Launch()
	r.Active()
	active.Launch()
	if r.AwaitInSync() != next {
		t.Fatal("an instance without the last change has become active")
	}
}
