package channel

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Only the partner knows the outcome of a channel's last batch. A sender's batch in doubt may have arrived, and a receiver's last
// batch is sent again to an older copy of the queue manager if its confirmation was lost.

// Received identifies the messages of a receiver's batch. The times tell them from others with the same MsgId.
type Received struct {
	MsgIDs []byte `json:"msgids"` // concatenated
	From   int64  `json:"from"`   // Unix nanoseconds before the first put
	To     int64  `json:"to"`     // and after the last
}

// IDs returns the MsgIds in the order of their arrival.
func (r Received) IDs() (ids []mqi.ID) {
	for rest := r.MsgIDs; len(rest) >= len(mqi.ID{}); rest = rest[len(mqi.ID{}):] {
		ids = append(ids, mqi.ID(rest))
	}
	return ids
}

// batchRecord is a syncRecord as a receiver commits it with a batch. Any other write of the record drops Received.
type batchRecord struct {
	syncRecord
	Received Received `json:"received,omitzero"`
}

// LastBatch is a sender's batch in doubt, or the last batch that a receiver has committed.
type LastBatch struct {
	Channel, Partner string
	Sent             bool
	LUWID            frame.LUWID
	Seq              int32 // of its last message
	Messages         int
	Received         Received // zero unless the receiver had Options.RecordMsgIDs
}

// String names the batch with the keywords of DISPLAY CHSTATUS.
func (b LastBatch) String() string {
	prefix := "LST"
	if b.Sent {
		prefix = "CUR"
	}
	return fmt.Sprintf("CHANNEL(%s) RQMNAME(%s) %sLUWID(%v) %[3]sSEQNO(%[5]d)", b.Channel, b.Partner, prefix, b.LUWID, b.Seq)
}

// EachLastBatch calls fn for each LastBatch, with its entry in store.TableChannels. It needs no running queue manager.
func EachLastBatch(s store.Store, fn func(b LastBatch, key, value []byte)) error {
	return s.Range(store.TableChannels, []byte(syncPrefix), []byte(syncPrefix+"\xff"), func(key, value []byte) error {
		var r batchRecord
		if err := decodeRecord(key, value, &r); err != nil {
			return err
		}
		mark := r.Last
		if r.Type.sends() {
			mark = r.Doubt
		}
		if mark.Messages > 0 {
			fn(LastBatch{Channel: strings.Split(string(key), "\x00")[1], Partner: r.Partner, Sent: r.Type.sends(), LUWID: mark.LUWID,
				Seq: mark.Seq, Messages: mark.Messages, Received: r.Received}, key, value)
		}
		return nil
	})
}
