package routes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// trial is a plan on its way through the network. It plays the applications and the operator.
type trial struct {
	*plan
	w *network

	origin                 *site
	entry                  string // the name to which the sender puts
	reference, destination object
	originals              []object    // queues that have a STREAMQ
	flows                  []object    // input queues
	moves                  [][2]object // from and to
	gates                  []object    // disabled until they have caused a dead letter, the last one first

	blocked      bool // the destination
	sent         int
	deadLettered bool // other than by a gate
	received     bool
	replies      map[string]int
	waitsFor     string
	failed       bool
}

func (x *trial) name(suffix string) string { return fmt.Sprintf("S%d.%s", x.seed, suffix) }

func (x *trial) failf(format string, a ...any) {
	x.failed = true
	x.w.Errorf("%v:\n\t%s", x.plan, fmt.Sprintf(format, a...))
}

// blockedReasons are the reason codes with which a blocked destination refuses a put.
var blockedReasons = map[blockage][]mqi.RC{
	full:     {mqi.MQRC_Q_FULL},
	disabled: {mqi.MQRC_PUT_INHIBITED},
	absent:   {mqi.MQRC_UNKNOWN_OBJECT_NAME, mqi.MQRC_UNKNOWN_ALIAS_BASE_Q},
}

// causedByBlockage reports whether the destination explains a refusal or a dead letter.
func (x *trial) causedByBlockage(rc mqi.RC) bool {
	return slices.Contains(blockedReasons[x.blockage], rc) || x.blockage != unblocked &&
		(rc == mqi.MQRC_BACKOUT_THRESHOLD_REACHED && x.count(flow) > 0 || rc == mqi.MQRC_CLUSTER_PUT_INHIBITED && x.blockage == disabled)
}

var reasonInText = regexp.MustCompile(`\b2\d\d\d\b`)

// refused handles the failure of a put by an application or by the console. It is tried again if there is a cause.
func (x *trial) refused(what string, err error) {
	x.waitsFor = fmt.Sprintf("%s: %v", what, err)
	for _, number := range reasonInText.FindAllString(err.Error(), -1) {
		n, _ := strconv.Atoi(number)
		if x.causedByBlockage(mqi.RC(n)) {
			x.unblock()
			return
		}
		if n == mqi.MQRC_CF_NOT_AVAILABLE || n == mqi.MQRC_CLUSTER_RESOLUTION_ERROR {
			return
		}
	}
	x.failf("%s", x.waitsFor)
}

func (x *trial) unblock() {
	if !x.blocked {
		return
	}
	x.blocked = false
	command := x.destination.command("ALTER", "MAXDEPTH(100) PUT(ENABLED)")
	if x.blockage == absent {
		command = x.destination.command("DEFINE", "")
	}
	x.destination.at.MQSC("%s", command)
}

// send sends what has not been accepted yet.
func (x *trial) send() {
	for x.sent < len(x.messages) && !x.failed {
		if err := x.w.clients[x.sender].send(x.origin, x.entry, &x.messages[x.sent]); err != nil {
			x.refused("send", err)
			return
		}
		x.sent++
	}
}

// advance does what can be done now, and reports whether the trial is over. depths has the depth of each queue by its site.
func (x *trial) advance(depths map[*site]map[string]int, table map[route][]string) bool {
	depth := func(o object) int { return depths[o.at][o.name] }
	x.waitsFor = "the message"
	x.send()
	for _, m := range x.moves {
		if depth(m[0]) > 0 {
			x.move(m[0], m[1])
		}
	}
	if !x.received && depth(x.destination) >= len(x.messages) {
		x.received = true
		if err := x.receive(table); err != nil {
			x.failf("%v", err)
		}
	}
	return x.failed || x.received && x.collectReplies()
}

func (x *trial) move(from, to object) {
	_, out, err := request(from.at, http.MethodPost, "/qmgrd/messages/move?queue="+from.name, http.Header{"Content-Type": {"application/json"}},
		`{"all": true, "to": "`+to.name+`"}`)
	if err == nil && strings.Contains(out, `"problem"`) {
		err = errors.New(out)
	}
	if err != nil {
		x.refused("move", err)
	}
}

// receive takes the messages and their references, compares them and replies.
func (x *trial) receive(table map[route][]string) error {
	if len(x.gates) > 0 {
		return fmt.Errorf("the message passed %s, which is disabled", x.gates[0].name)
	}
	var want, got []view
	for i := range x.messages {
		m := x.messages[i]
		m.delay = min(m.delay, 1) // the same call, without the wait
		if err := x.w.clients[x.sender].send(x.origin, x.reference.name, &m); err != nil {
			return fmt.Errorf("send the reference: %w", err)
		}
		reference, err := x.w.clients[x.receiver].receive(x.origin, x.reference.name, false)
		if err != nil {
			return fmt.Errorf("receive the reference: %w", err)
		}
		routed, err := x.w.clients[x.receiver].receive(x.destination.at, x.destination.name, true)
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		want, got = append(want, reference), append(got, routed)
		for _, o := range x.originals {
			if _, err := (goClient{}).receive(o.at, o.name, false); err != nil {
				return fmt.Errorf("get the original of a streaming copy: %w", err)
			}
		}
	}
	if x.blockage != unblocked || x.count(retry) > 0 { // a dead letter loses its place
		slices.SortFunc(got, func(a, b view) int { return strings.Compare(a["MsgId"], b["MsgId"]) })
	}
	for i := range x.messages {
		x.compare(&x.messages[i], want[i], got[i], x.mayDiffer(table))
	}
	return nil
}

// collectReplies reports whether the replies and reports have all returned.
func (x *trial) collectReplies() bool {
	for {
		m, err := get(x.origin, x.name("REPLY"), 0)
		if err != nil {
			x.failf("get a reply: %v", err)
		}
		if m == nil {
			break
		}
		x.replies[x.kindOf(m)]++
	}
	want := x.expectedReplies()
	x.waitsFor = fmt.Sprintf("the replies and reports %v; it has %v", want, x.replies)
	for kind, n := range x.replies {
		// A message that is dead-lettered reports the exception, and passes a flow's queue again.
		if n > want[kind] && !(x.deadLettered && kind != "reply" && kind != "stray message") {
			x.failf("%d of kind %s have returned, want %d", n, kind, want[kind])
		}
	}
	for kind, n := range want {
		if x.replies[kind] < n {
			return x.failed
		}
	}
	return true
}

// deadLetter is a kind of message on a dead-letter queue.
type deadLetter struct {
	queue  string
	reason mqi.RC
}

// browseDeadLetters counts the messages on a dead-letter queue.
func browseDeadLetters(s *site) (map[deadLetter]int, error) {
	ctx, found := context.Background(), map[deadLetter]int{}
	q, err := s.connection().Open(ctx, "DLQ", mq.BrowseMode)
	if err != nil {
		return nil, err
	}
	defer q.Close(ctx)
	for m, err := range q.Browse(ctx, mq.GetOptions{}) {
		if err != nil {
			return nil, err
		}
		h, _, err := xmitq.ParseDeadLetter(m.Body, m.Encoding)
		if err != nil {
			return nil, err
		}
		found[deadLetter{h.DestQName, mqi.RC(h.Reason)}]++
	}
	return found, nil
}

// explain checks that MQ defines n dead letters of a kind, and removes their cause. It reports whether to retry them now.
func (x *trial) explain(d deadLetter, n int) bool {
	if last := len(x.gates) - 1; last >= 0 && d.queue == x.gates[last].name &&
		(d.reason == mqi.MQRC_PUT_INHIBITED || d.reason == mqi.MQRC_CLUSTER_PUT_INHIBITED || x.gates[last] == x.destination && x.blockage == absent) {
		if n < len(x.messages) {
			return false
		}
		gate := x.gates[last]
		if x.gates = x.gates[:last]; gate == x.destination {
			x.unblock()
		}
		gate.at.MQSC("%s", gate.command("ALTER", "PUT(ENABLED)"))
		return true
	}
	switch {
	case x.outage == stopWhileFull && x.legs[len(x.legs)-1].route == channel:
		x.failf("a receiver that should wait dead-lettered a message with %s", d.reason.Name())
		return false
	case x.causedByBlockage(d.reason):
		x.deadLettered = true
		x.unblock()
	case d.reason == mqi.MQRC_CF_NOT_AVAILABLE && x.outage == groupAbsent && x.legs[0].route == topic && d.queue == x.name("IN1") &&
		n <= len(x.messages):
		x.deadLettered = true // the copy of an application's own publication follows USEDLQ
	case d.reason == mqi.MQRC_PUT_INHIBITED && x.count(retry) > 0: // its first retry has failed
		x.unblock()
	default:
		x.failf("a message for %s was dead-lettered with %s", d.queue, d.reason.Name())
		return false
	}
	return true
}
