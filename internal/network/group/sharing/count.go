package sharing

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// countPage is how many keys CountMessages reads at once.
const countPage = 500

// CountMessages counts the messages with a CorrelId on a shared queue, without a running member. It leaves out damaged ones.
func CountMessages(ctx context.Context, c clientv3.KV, group, queue string, correlID mqi.ID) (n int, err error) {
	k := keysOf(group)
	from := k.key(messages, Scoped(queue, ""))
	end := clientv3.GetPrefixRangeEnd(from)
	for {
		page, err := c.Get(ctx, from, clientv3.WithRange(end), clientv3.WithLimit(countPage))
		if err != nil {
			return 0, err
		}
		for _, kv := range page.Kvs {
			from = string(kv.Key) + "\x00"
			_, name := k.split(string(kv.Key))
			if _, suffix, _ := parseMessageKey(name); suffix == "" && hasCorrelID(kv.Value, correlID) {
				n++
			}
		}
		if !page.More {
			return n, nil
		}
	}
}

func hasCorrelID(value []byte, correlID mqi.ID) bool {
	r, err := decodeRecord(value)
	if err != nil {
		return false
	}
	head, err := msghead.Decode(r.head)
	return err == nil && head.MD.CorrelID == correlID
}
