package qmgr

import (
	"bytes"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// StoreNames lets the store report damage by queue, topic and MsgId.
type StoreNames struct{}

// Queue implements store.Namer.
func (StoreNames) Queue(_, value []byte) (store.QID, string) {
	var decoder objdef.Decoder
	def, id, err := decoder.Def(value)
	if err != nil {
		return 0, ""
	}
	return store.QID(id), def.Name
}

// Message implements store.Namer.
func (StoreNames) Message(head []byte) string {
	var h msghead.Head
	if h.Decode(head, false, nil) != nil {
		return ""
	}
	return fmt.Sprintf("MsgId %X and put time %s", h.MD.MsgID[:], time.Unix(0, h.PutNanos).UTC().Format(time.RFC3339)) + aggregationOf(head)
}

// aggregationOf names the aggregation of a record in docs/format/aggregation.md. That is its MsgId, unless the MsgId was generated.
func aggregationOf(head []byte) string {
	h, err := msghead.Decode(head)
	if err != nil || h.MD.Format != "QMGDAGGR" {
		return ""
	}
	id := h.MD.MsgID
	if bytes.HasPrefix(id[:], []byte("AMQ ")) {
		id = h.MD.CorrelID
	}
	return fmt.Sprintf(" (state of the aggregation or unknown reply %X)", id[:])
}

// Entry implements store.Namer.
func (StoreNames) Entry(table store.Table, key []byte) string {
	switch table {
	case store.TableRetained:
		return retain.Describe(key)
	case store.TableObjects, store.TableSubs, store.TableAuthority:
		if k, ok := catalog.ParseKey(key); ok {
			return fmt.Sprintf("the definition %.200q", string(k.Class)+" "+k.Name)
		}
	}
	return ""
}
