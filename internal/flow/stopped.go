package flow

import (
	"bytes"
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// STOP FLOW is stored, so that the flow stays stopped after a restart. docs/format/aggregation.md describes the record.

// storedStop says how a flow was stopped. A higher value lasts longer.
type storedStop byte

const (
	notStopped storedStop = iota
	// A script begins with STOP FLOW IGNSTATE(YES) only because it could not replace a running flow. Its DEFINE FLOW ends that stop.
	stoppedUntilDefined
	stoppedUntilStarted
)

const stopVersion = 1

func stopKey(flow string) []byte { return []byte("stopped/" + flow + "\x00") }

// storedStopOf takes a record that cannot be read for a stop that lasts until START FLOW.
func (e *Engine) storedStopOf(flow string) (stop storedStop) {
	err := e.qm.RangeState(store.TableFlows, stopKey(flow), func(_, value []byte) error {
		stop = either(bytes.Equal(value, stoppedUntilDefined.encode()), stoppedUntilDefined, stoppedUntilStarted)
		return nil
	})
	if err != nil {
		return stoppedUntilStarted
	}
	return stop
}

func (s storedStop) encode() []byte { return []byte{stopVersion, byte(s)} }

// storeStop works on a full disk too. It returns a warning if it fails.
func (e *Engine) storeStop(flow string, stop storedStop) []attr.Message {
	if e.storedStopOf(flow) >= stop {
		return nil
	}
	err := e.qm.SetSmallState(qmgr.StateEntry{Table: store.TableFlows, Key: stopKey(flow), Value: stop.encode()})
	return stateWarning(err, flow, "may start again at the next restart")
}

// clearStop returns a warning if it fails.
func (e *Engine) clearStop(flow string) []attr.Message {
	if e.storedStopOf(flow) == notStopped {
		return nil
	}
	err := e.qm.SubmitState(qmgr.StateEntry{Table: store.TableFlows, Key: stopKey(flow)}).Wait(context.Background())
	return stateWarning(err, flow, "may need START FLOW after the next restart")
}

func stateWarning(err error, flow, effect string) []attr.Message {
	if err == nil {
		return nil
	}
	text := fmt.Sprintf("flow %s %s, because its state cannot be stored: %v", flow, effect, err)
	return []attr.Message{{ID: msgWarning, Inserts: []string{text}}}
}

// endStop adds the removal of a stored stop to the change of a DEFINE FLOW or DELETE FLOW that ends it.
func (ed *editor) endStop() {
	if ed.key.Class != graph.ClassFlow || ed.cmd.Verb == "ALTER" || ed.request.Scratch() != nil {
		return
	}
	if stop := ed.storedStopOf(ed.owner); stop == stoppedUntilDefined || stop == stoppedUntilStarted && ed.cmd.Verb == "DELETE" {
		ed.request.Change().Tx.Unset(store.TableFlows, stopKey(ed.owner))
	}
}
