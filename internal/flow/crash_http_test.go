package flow_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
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
	payments := &witness{keys: map[[2]string][]string{}}
	onActive(func(n *testnet.Node) {
		server{n, t}.run(webBookings(url) + webPayments(newBackEnd(t, nil, payments.serveOrFail).URL))
	})
	for round := range kills {
		target := seen.count() + 1 + random.IntN(perKill)
		onActive(func(n *testnet.Node) {
			n.PutMessage("PAY.IN", numberedBookings(1+round*perKill, perKill)...)
			n.PutMessage("F.IN", numberedBookings(1+round*perKill, perKill)...)
		})
		for began := time.Now(); seen.count() < target && time.Since(began) < testnet.Timeout; {
			time.Sleep(time.Millisecond)
		}
		kill()
	}
	onActive(func(n *testnet.Node) {
		s := server{n, t}
		s.awaitDepth("O.OUT", kills*perKill)
		s.awaitDepth("PAY.DONE", kills*perKill)
		// A second response for a folder would be an unknown reply.
		for _, queues := range []string{"F.*", "R.*", requestQueue, stateQueues, "O.UNK", "O.TMO", "BO"} {
			s.awaitEmpty(queues)
		}
		checkWebBookings(t, s, seen, kills*perKill)
		checkWebPayments(t, s, payments, kills*perKill)
	})
}

// webPayments has a leg that belongs to no aggregation.
func webPayments(url string) string {
	return "DEFINE QLOCAL(PAY.IN) BOTHRESH(99) MAXDEPTH(999999); DEFINE QLOCAL(PAY.DONE) MAXDEPTH(999999)\n" +
		flowScript("PAY", "IN MQINPUT QNAME(PAY.IN); CALL HTTPREQ URL('"+url+"') REPLYQ(PAY.DONE) REPEAT(YES); IN > CALL")
}

// serveOrFail answers 500 to the requests whose number ends in 0.
func (w *witness) serveOrFail(response http.ResponseWriter, r *http.Request) {
	echoed := httptest.NewRecorder()
	w.ServeHTTP(echoed, r)
	if strings.HasSuffix(echoed.Body.String(), "0</Reply>") {
		response.WriteHeader(http.StatusInternalServerError)
	}
	_, _ = response.Write(echoed.Body.Bytes())
}

// checkWebPayments wants one key and one response for each request, and one dead letter for each that has failed.
func checkWebPayments(t *testing.T, s server, seen *witness, total int) {
	responses, failed, dead := map[[24]byte]int{}, map[[24]byte]int{}, map[[24]byte]int{}
	s.browse("PAY.DONE", func(m *mq.Message) {
		responses[m.CorrelID]++
		if strings.HasSuffix(string(m.Body), "0</Reply>") {
			failed[m.CorrelID]++
		}
	})
	s.browse("DLQ", func(m *mq.Message) { dead[m.MsgID]++ })
	if len(responses) != total || len(failed) != total/10 || !maps.Equal(failed, dead) {
		t.Errorf("of %d payments, %d have a response, %d have failed, and %d are dead letters",
			total, len(responses), len(failed), len(dead))
	}
	seen.mu.Lock()
	defer seen.mu.Unlock()
	distinct := map[string]bool{}
	for _, keys := range seen.keys {
		for _, key := range keys {
			distinct[key] = true
		}
	}
	if len(seen.keys) != total || len(distinct) != total {
		t.Errorf("%d payments were sent as %d requests with %d keys", total, len(seen.keys), len(distinct))
	}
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

// A replicated queue manager moves between the releases while calls are in progress. Each call keeps its key, except that the
// previous release derives another for a step whose input the current one has put.
func TestCallsKeepTheirKeysBetweenReleases(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := testnet.NewReleasedReplicated(t, "QM1", testnet.EleventhRelease)
	r.Start()
	seen, available := &witness{keys: map[[2]string][]string{}}, make(chan struct{})
	b := newBackEnd(t, nil, func(w http.ResponseWriter, request *http.Request) {
		seen.ServeHTTP(httptest.NewRecorder(), request)
		select {
		case <-available:
		case <-request.Context().Done():
		}
	})
	awaitCalls := func(n int) { testnet.Eventually(t, fmt.Sprint(n, " calls"), func() bool { return seen.count() >= n }) }
	old := r.AwaitInSync()
	server{old, t}.run(fixtureObjects() +
		flowScript("STEP", "IN MQINPUT QNAME(R.A); CALL HTTPREQ URL('"+b.URL+"/step') TIMEOUT(3600); IN > CALL") +
		flowScript("LEG", "IN MQINPUT QNAME(R.B); CALL HTTPREQ URL('"+b.URL+"/leg') TIMEOUT(3600) REPLYQ(O.OUT); IN > CALL"))
	old.PutMessage("R.A", numberedBookings(1, 1)...)
	old.PutMessage("R.B", numberedBookings(2, 1)...)
	awaitCalls(2)

	upgraded := r.Instances[slices.IndexFunc(r.Instances, func(n *testnet.Node) bool { return n != old })]
	upgraded.Upgrade()
	makeActive(t, r, upgraded)
	awaitCalls(4)
	upgraded.PutMessage("R.B", numberedBookings(3, 1)...)
	awaitCalls(5)
	r.AwaitInSync()
	upgraded.Kill()
	awaitCalls(8)
	close(available)
	r.WaitFor("DISPLAY QLOCAL(O.OUT) CURDEPTH", "CURDEPTH(2)")
	r.WaitFor("DISPLAY QLOCAL(R.A) CURDEPTH", "CURDEPTH(0)")

	seen.mu.Lock()
	defer seen.mu.Unlock()
	for request, keys := range seen.keys {
		if len(seen.keys) != 3 || len(keys) < 2 || len(slices.Compact(slices.Clone(keys))) != 1 {
			t.Errorf("of %d requests, %v was sent with the keys %v", len(seen.keys), request, keys)
		}
	}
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
