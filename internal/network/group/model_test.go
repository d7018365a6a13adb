package group_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"
)

// The model is the life of one message. A consumer gets it under syncpoint and, in the same
// unit, puts a receipt to a private queue. Histories are checked message by message.

type action string

const (
	put     action = "put"
	get     action = "get"
	commit  action = "commit"
	pass    action = "pass"     // a get returned nothing, or a message that was put later
	lostGet action = "lost get" // a get failed, and may have claimed the message
	audit   action = "audit"    // the shared queue is empty, and these are the message's receipts
)

// unanswered is the end of a call whose outcome the caller did not learn.
const unanswered = math.MaxInt64

type event struct {
	action           action
	message, receipt string
	start, end       int64
}

type life struct{ phase, receipt string }

var messageModel = porcupine.Model{
	Init: func() any { return life{phase: "absent"} },
	Step: func(state, input, _ any) (bool, any) {
		s, e := state.(life), input.(event)
		switch e.action {
		case put:
			return s.phase == "absent", life{phase: "queued"}
		case get: // a second get means that the first was backed out
			return s.phase == "queued" || s.phase == "claimed", life{"claimed", e.receipt}
		case commit:
			return s == life{"claimed", e.receipt}, life{"consumed", e.receipt}
		case pass:
			return s.phase != "queued", s
		case lostGet:
			if s.phase == "queued" {
				s.phase = "claimed"
			}
			return true, s
		}
		return (s.phase == "absent" || s.phase == "consumed") && s.receipt == e.receipt, s
	},
}

type history struct {
	clock   atomic.Int64
	backlog atomic.Int64 // puts minus gets
	mu      sync.Mutex
	events  []event
}

func (h *history) now() int64 { return h.clock.Add(1) }

// record notes a call that has just returned. One that was refused must have had no effect.
func (h *history) record(e event, err error) {
	if refused(err) {
		return
	}
	if e.end = h.now(); err != nil {
		e.end = unanswered
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
}

// check returns the history of a message that the model does not allow.
func (h *history) check(receipts []string) error {
	byMessage, puts := map[string][]event{}, map[string]event{}
	for _, e := range h.events {
		if e.action == put {
			puts[e.message] = e
		}
		// The receipt tells the outcome of an unanswered commit.
		if e.message != "" && (e.action != commit || e.end != unanswered || slices.Contains(receipts, e.receipt)) {
			byMessage[e.message] = append(byMessage[e.message], e)
		}
	}
	for message, events := range byMessage {
		own := slices.DeleteFunc(slices.Clone(receipts), func(r string) bool { return !strings.HasPrefix(r, message+"@") })
		events = slices.Concat(events, h.witnesses(puts[message], events, puts), []event{{audit, message, strings.Join(own, ","), h.now(), h.now()}})
		var operations []porcupine.Operation
		for _, e := range events {
			operations = append(operations, porcupine.Operation{Input: e, Call: e.start, Return: e.end})
		}
		if !porcupine.CheckOperations(messageModel, operations) {
			return fmt.Errorf("message %s has an impossible history: %v", message, events)
		}
	}
	return nil
}

// witnesses returns the gets that did not return a message between its put and its first get.
func (h *history) witnesses(stored event, own []event, puts map[string]event) (events []event) {
	firstGet := int64(unanswered)
	for _, e := range own {
		if e.action == get {
			firstGet = min(firstGet, e.start)
		}
	}
	for _, e := range h.events {
		if e.action == get && puts[e.message].start > stored.end {
			e.action = pass
		}
		if (e.action == pass || e.action == lostGet) && e.end > stored.start && e.start < firstGet {
			events = append(events, e)
		}
	}
	return events
}
