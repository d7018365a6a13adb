package stranded

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// batch is the last one of a channel. Only the partner knows its outcome.
type batch struct {
	channel.LastBatch
	exported map[mqi.ID]bool // of a received batch
	listed   []string        // of a sent batch: the messages that the other group has too
}

// batches are those of which the other group has no record.
type batches struct {
	all      []*batch
	sent     map[string]*batch // by channel
	received map[mqi.ID][]*batch
	held     map[recovery.Place]string // the channels of all messages in doubt
}

func readBatches(s store.Store, listed recovery.List, common commonData) (batches, error) {
	b := batches{sent: map[string]*batch{}, received: map[mqi.ID][]*batch{}, held: map[recovery.Place]string{}}
	err := channel.EachLastBatch(s, func(last channel.LastBatch, key, value []byte) {
		digest := recovery.Digest(store.TableChannels, key, value)
		if listed.Entries[digest] || !last.Sent && (common.listed.Entries[digest] || last.Received.To != 0 && last.Received.To < common.before) {
			return
		}
		next := &batch{LastBatch: last, exported: map[mqi.ID]bool{}}
		b.all = append(b.all, next)
		if last.Sent {
			b.sent[last.Channel] = next
		}
		for _, id := range last.Received.IDs() {
			if !slices.Contains(b.received[id], next) {
				b.received[id] = append(b.received[id], next)
			}
		}
	})
	if err != nil {
		return b, err
	}
	return b, qmgr.EachHeldGet(s, func(name string, q store.QID, number store.Seq) {
		b.held[recovery.Place{Queue: q, Number: number}] = name
	})
}

// describeSent names the batch that a channel has in doubt.
func (b batches) describeSent(name string) string {
	if sent := b.sent[name]; sent != nil {
		return sent.String()
	}
	return "CHANNEL(" + name + ")"
}

// claim returns the received batch that put a message, or nil, and notes that the message is exported.
func (b batches) claim(m *mq.Message, putNanos int64) *batch {
	id := mqi.ID(m.MsgID)
	if m.Format == mqi.MQFMT_XMIT_Q_HEADER { // it was on its way to another queue manager
		if header, _, err := xmitq.ParseHeader(m.Body, m.Encoding); err == nil {
			id = header.MD.MsgID
		}
	}
	for _, from := range b.received[id] {
		if from.Received.From <= putNanos && putNanos <= from.Received.To {
			from.exported[id] = true
			return from
		}
	}
	return nil
}

// reportBatches names each batch, and its messages that are in no file.
func (e *export) reportBatches() {
	fmt.Fprintln(&e.report, "The last batches of channels, with those of their messages that are in no file. These may have been delivered twice.")
	for _, b := range e.batches.all {
		fmt.Fprintf(&e.report, "  %v MESSAGES(%d)\n", b, b.Messages)
		lines := b.listed
		for _, id := range b.Received.IDs() {
			if !b.exported[id] {
				lines = append(lines, fmt.Sprintf("MSGID(%X)", id[:]))
			}
		}
		for _, line := range lines {
			fmt.Fprintf(&e.report, "    %s\n", line)
		}
		e.Consumed += len(lines)
		if !b.Sent && len(b.Received.MsgIDs) == 0 {
			fmt.Fprintln(&e.report, "    Its MsgIds were not recorded. If the sender sends it again, the files to load may repeat its messages.")
		}
	}
	e.endSection(len(e.batches.all))
}
