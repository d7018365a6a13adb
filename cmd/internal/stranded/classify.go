package stranded

import (
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/store"
)

// commonData tells which messages both groups have had.
type commonData struct {
	known  bool
	listed recovery.List
	before int64 // Unix nanoseconds
}

func newCommonData(d recovery.Divergence) (commonData, error) {
	list, err := recovery.ParseList(d.Common)
	return commonData{known: d.HasCommon || d.CommonBefore > 0, listed: list, before: d.CommonBefore * 1e6}, err
}

func (c commonData) has(m recovery.Listed) bool { return c.listed.Messages[m] || m.PutNanos < c.before }

// exportMessages removes the messages that are present from the list, and writes those that the other group may lack to files.
func (e *export) exportMessages() error {
	prepared := map[recovery.Place]bool{}
	err := errors.Join(
		e.store.Range(store.TableObjects, nil, nil, func(key, value []byte) error {
			q, name := qmgr.StoreNames{}.Queue(key, value)
			e.names[q] = name
			return nil
		}),
		qmgr.EachPreparedPut(e.store, func(q store.QID, s store.Seq) { prepared[recovery.Place{Queue: q, Number: s}] = true }))
	var missing []recovery.Listed
	backedOut := map[recovery.Listed]string{}
	err = errors.Join(err, e.store.Live(func(m store.Live) error {
		id, err := recovery.Identify(m)
		heldHere, heldThere := e.batches.held[id.Place()], e.listed.Held[id.Place()]
		switch sent := e.batches.sent[heldHere]; {
		case !e.listed.Messages[id]:
			missing = append(missing, id)
		case heldThere != "" && (heldHere == "" || sent != nil): // the batch that the other group has in doubt was not committed
			missing, backedOut[id] = append(missing, id), heldThere
		case sent != nil:
			sent.listed = append(sent.listed, e.describe(id))
		}
		delete(e.listed.Messages, id)
		return err
	}))
	if err != nil {
		return err
	}
	for _, id := range missing {
		m, delay, err := e.read(id.Queue, id.Number)
		if err == nil {
			f := e.destination(id.Queue, delay)
			switch held := e.batches.held[id.Place()]; {
			case backedOut[id] != "" && held != "":
				f.kind, f.where = inBothBatches, e.batches.describeSent(held)
			case backedOut[id] != "":
				f.kind, f.where = inEarlierBatch, "CHANNEL("+backedOut[id]+")"
			case e.common.has(id) && !prepared[id.Place()] && !e.listed.InDoubt[id]: // the other group may have rolled those back
				f.kind = consumed
			case held != "":
				f.kind, f.where = inSentBatch, e.batches.describeSent(held)
			default:
				if from := e.batches.claim(m, id.PutNanos); from != nil {
					f.kind, f.where = inReceivedBatch, from.String()
				}
			}
			err = e.files.write(f, m)
		}
		if err != nil {
			return fmt.Errorf("queue %s: %w", e.name(id.Queue), err)
		}
	}
	return nil
}

// destination returns the file of a message's queue, or of the one that a delayed message is waiting for.
func (e *export) destination(q store.QID, to *delaymsg.Header) file {
	switch {
	case to == nil:
		return file{queue: e.name(q)}
	case to.Topic != "":
		return file{delayedElsewhere, "topic", fmt.Sprintf("TOPICSTR(%q)", to.Topic)}
	case to.QMgr != "" && to.QMgr != e.files.manager:
		return file{delayedElsewhere, to.Queue, "QMNAME(" + to.QMgr + ")"}
	default:
		return file{queue: to.Queue}
	}
}
