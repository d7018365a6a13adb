package flow_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/move"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// The rules of calls hold for any history of messages with equal descriptors, faults of the service, forced stops, deployments and
// retries. The flows STEP and LEG have one call each, and FO has a leg in an aggregation with a deadline.
func TestCallsFollowTheirRulesInAnyHistory(t *testing.T) {
	t.Parallel()
	for seed := range testtier.Rounds(5, 300) {
		scenario(t, strconv.Itoa(seed), func(r *rig) {
			h := newCallHistory(r, uint64(seed))
			for range 50 {
				h.step()
				h.checkRules()
			}
			h.finish()
		})
	}
}

const (
	historyDeadline = 10 * time.Second
	historyType     = "application/vnd.api+json"
	// historyRequest has something new in each request, and headers with an unusual spelling.
	historyRequest = `SET OutputRoot.HTTPRequestHeader.client_id = 'shop';
		SET OutputRoot.HTTPRequestHeader."content-TYPE" = '` + historyType + `';
		SET OutputRoot.JSON.Data = ROW(InputRoot.JSON.Data.n AS N, InputRoot.MQMD.BackoutCount AS Backouts, UUIDASCHAR AS Token);`
)

// historyNode is an HTTPREQ node, and what its service has seen.
type historyNode struct {
	flow, queue, script string
	maxCalls            int
	repeats             bool
	put                 []time.Time       // of each input, by its number
	open                map[int]time.Time // the calls in progress, and when their try began
	tries               int               // that have ended since the queue manager started
	keys                map[int]string
	effects             map[[2]int]bool // by call and backout count, since the last event that allows a repeat
}

type callHistory struct {
	*rig
	steps    *rand.Rand
	answered int // responses of LEG that are no failure

	mu      sync.Mutex
	faults  *rand.Rand
	healthy bool
	nodes   map[string]*historyNode // by host
	calls   map[string]string       // by key
}

func newCallHistory(r *rig, seed uint64) *callHistory {
	h := &callHistory{rig: r, steps: rand.New(rand.NewPCG(seed, 1)), faults: rand.New(rand.NewPCG(seed, 2)),
		nodes: map[string]*historyNode{}, calls: map[string]string{}}
	r.web.answers(h.serve)
	r.module("COMPUTE", "Request", historyRequest)
	r.module("COMPUTE", "Statuses", statuses)
	r.flow("FI", fanIn(0), showStatuses)
	for _, f := range []struct{ name, queue, attributes, wires string }{
		{"STEP", "R.A", "", "ADDINST(3); OUT MQOUTPUT QNAME(R.C); IN > PRE > CALL > OUT"},
		{"LEG", "R.B", "REPLYQ(HELD)", "IN > PRE > CALL"},
		{"FO", "F.IN", "REPLYQ(F.REPLY) FOLDER(A)", "CTL AGGRCTL AGGRNAME(T) TIMEOUT(10); IN > CTL > PRE > CALL"},
	} {
		n := &historyNode{flow: f.name, queue: f.queue, maxCalls: 1 + h.steps.IntN(3), repeats: h.steps.IntN(3) == 0,
			open: map[int]time.Time{}, keys: map[int]string{}, effects: map[[2]int]bool{}}
		if n.repeats {
			f.attributes += " REPEAT(YES)"
		}
		n.script = flowScript(f.name, fmt.Sprintf("IN MQINPUT QNAME(%s) DOMAIN(JSON); PRE COMPUTE MODULE(Request);"+
			"CALL HTTPREQ URL('https://%s/pay') TIMEOUT(30) MAXCALLS(%d) %s; %s",
			f.queue, strings.ToLower(f.name), n.maxCalls, f.attributes, f.wires))
		h.nodes[strings.ToLower(f.name)] = n
		r.mqsc(n.script)
	}
	return h
}

// serve plays the services. Only some of their faults leave a request without effect.
func (h *callHistory) serve(c webCall) (*http.Response, error) {
	var request struct{ N, Backouts int }
	if err := json.Unmarshal([]byte(c.body), &request); err != nil {
		h.Errorf("%s: %v", c.body, err)
	}
	n, fault := h.beginTry(c, request.N, request.Backouts)
	defer h.endTry(c, n, request.N)
	if fault == "refuse" {
		return nil, errors.New("connection refused")
	}
	c.arrives()
	switch fault {
	case "slow":
		return c.echoAfter(2.345)
	case "hang":
		return c.echoAfter(1e6)
	case "break":
		return nil, errors.New("connection reset")
	case "429 later", "503 later":
		status, _ := strconv.Atoi(fault[:3])
		return webResponse(status, "", "Retry-After", "3"), nil
	}
	status, _ := strconv.Atoi(fault)
	return webResponse(status, "{}"), nil
}

var (
	harmlessFaults = []string{"refuse", "refuse", "refuse", "429", "429 later", "503 later", "401"}
	historyFaults  = append([]string{"200", "200", "200", "slow", "hang", "hang", "break", "404", "500", "503"}, harmlessFaults...)
)

func (h *callHistory) beginTry(c webCall, number, backouts int) (n *historyNode, fault string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	n, fault = h.nodes[c.URL.Host], historyFaults[h.faults.IntN(len(historyFaults))]
	if h.healthy {
		fault = "200"
	}
	call, key := fmt.Sprint(n.flow, " ", number), c.key()
	if other, known := h.calls[key]; known && other != call || n.keys[number] != "" && n.keys[number] != key || key == "" {
		h.Errorf("%s has the key %q, and had %q; that key was of %q", call, key, n.keys[number], other)
	}
	h.calls[key], n.keys[number] = call, key
	if effect := [2]int{number, backouts}; !slices.Contains(harmlessFaults, fault) {
		if n.effects[effect] && !n.repeats {
			h.Errorf("%s has taken effect twice", call)
		}
		n.effects[effect] = true
	}
	if n.open[number] = time.Now(); len(n.open) > n.maxCalls {
		h.Errorf("%s has %d calls, and MAXCALLS is %d", n.flow, len(n.open), n.maxCalls)
	}
	spelled := map[string][]string(c.Header) // the names must arrive as they were written
	if !slices.Equal(spelled["client_id"], []string{"shop"}) || !slices.Equal(spelled["content-TYPE"], []string{historyType}) ||
		c.Header["Content-Type"] != nil {
		h.Errorf("%s has the headers %v", call, c.Header)
	}
	return n, fault
}

func (h *callHistory) endTry(c webCall, n *historyNode, number int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(n.open, number)
	if cause := context.Cause(c.Context()); cause != nil && strings.Contains(cause.Error(), "stopped") {
		n.allowRepeat(number)
	} else {
		n.tries++
	}
}

func (n *historyNode) allowRepeat(number int) {
	for effect := range n.effects {
		if effect[0] == number {
			delete(n.effects, effect)
		}
	}
}

func (h *callHistory) step() {
	n := h.nodes[[]string{"step", "leg", "fo"}[h.steps.IntN(3)]]
	switch choice := h.steps.IntN(20); {
	case choice < 9:
		for range 1 + h.steps.IntN(3) {
			h.putTwin(n.queue, fmt.Sprintf(`{"n":%d}`, len(n.put)))
			n.put = append(n.put, time.Now())
		}
	case choice < 13:
		h.pass(20 * h.steps.Float64())
	case choice < 15 && n.flow != "STEP": // that would wait for its calls, and so delay the inputs of the others
		h.contains(h.deploy(strings.Replace(n.script, "TIMEOUT(30)", fmt.Sprintf("TIMEOUT(%d)", 20+choice), 1), false), "is running")
	case choice == 15:
		h.mqsc(fmt.Sprintf("STOP FLOW(%[1]s) MODE(FORCE); START FLOW(%[1]s)", n.flow))
	case choice == 16:
		h.close()
		for _, n := range h.nodes {
			n.tries = 0
		}
		h.open()
	case choice == 17:
		h.retryDeadLetters(false)
	case choice == 18:
		h.retryEverything()
	}
	h.pass(0.2345)
}

// retryEverything is the operator who decides that repeats are safe.
func (h *callHistory) retryEverything() {
	for queue, n := range map[string]*historyNode{"DLQ": h.nodes["leg"], "BO": h.nodes["step"]} {
		h.eachMessage(queue, func(body string) {
			_, digits, _ := strings.Cut(strings.ToLower(body), `{"n":`)
			number, err := strconv.Atoi(digits[:strings.IndexAny(digits, ",}")])
			h.check(err)
			h.mu.Lock()
			defer h.mu.Unlock()
			n.allowRepeat(number)
		})
	}
	failedInputs := h.depth("BO")
	h.retryDeadLetters(true)
	operator := h.operator()
	defer operator.Break()
	_, err := move.All(h.Context(), h.qm, operator, "BO", "R.A", failedInputs)
	h.check(err)
}

func (h *callHistory) checkRules() {
	for _, m := range h.drain("HELD") {
		if strings.Contains(m.body, "Status-Code: 200") || strings.Contains(m.body, "Status-Code: 404") {
			h.answered++
		}
	}
	h.equal("requests of LEG that wait, are dead letters or have their answer",
		h.node("LEG", "CALL", "WAITING")+h.depth("DLQ")+h.answered, len(h.nodes["leg"].put))
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, n := range h.nodes {
		h.equal("CALLS of "+n.flow, h.node(n.flow, "CALL", "CALLS"), n.tries)
	}
	fo := h.nodes["fo"]
	if h.node("FO", "CALL", "WAITING") == h.node("FO", "CALL", "CALLING") || time.Since(fo.put[len(fo.put)-1]) >= historyDeadline {
		return
	}
	for number, began := range fo.open {
		if time.Since(began) > historyDeadline+10*time.Millisecond { // a put time has hundredths of a second
			h.Fatalf("a request that is in time waits behind the overdue call %d", number)
		}
	}
}

// finish shows that nothing is lost: once the services work, retries end every payment.
func (h *callHistory) finish() {
	h.mu.Lock()
	h.healthy = true
	h.mu.Unlock()
	h.pass(100)
	h.retryEverything()
	h.pass(100)
	h.checkRules()
	h.equal("answers of LEG and STEP", []int{h.answered, h.depth("R.C")}, []int{len(h.nodes["leg"].put), len(h.nodes["step"].put)})
	h.equal("results of FO", h.depth("O.OUT")+h.depth("O.TMO"), len(h.nodes["fo"].put))
}
