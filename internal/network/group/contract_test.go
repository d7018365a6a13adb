package group_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/memetcd"
)

// The simulator's store must behave like etcd in everything that a member relies on.
func TestStoreContract(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	run := func(t *testing.T, client *clientv3.Client) {
		start, err := client.Get(t.Context(), "k/")
		check(t, err)
		c := contract{t, client, start.Header.Revision}
		c.transactions()
		c.history()
		c.leases()
	}
	t.Run("memory", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { run(t, memetcd.New(0).Connect(0).Client()) })
	})
	t.Run("etcd", func(t *testing.T) {
		etcd := node.Open(newMember(t, "QMG1", node.Config{}, testnet.Options{}).config, new(zerolog.Nop()))
		defer etcd.Close()
		var client *clientv3.Client
		testnet.Eventually(t, "etcd", func() bool {
			client, _ = etcd.Client()
			return client != nil && etcd.Settled()
		})
		run(t, client)
	})
}

type contract struct {
	t      *testing.T
	client *clientv3.Client
	base   int64 // revisions are counted from here
}

func (c contract) apply(ops ...clientv3.Op) error {
	_, err := c.client.Txn(c.t.Context()).Then(ops...).Commit()
	return err
}

// list shows each key's value, its revisions of creation and change, and its version.
func (c contract) list(options ...clientv3.OpOption) (text string) {
	resp, err := c.client.Get(c.t.Context(), "k/", append(options, clientv3.WithPrefix())...)
	if err != nil {
		return err.Error()
	}
	for _, kv := range resp.Kvs {
		text += fmt.Sprintf("%s=%s %d-%d v%d, ", kv.Key, kv.Value, kv.CreateRevision-c.base, kv.ModRevision-c.base, kv.Version)
	}
	return text + fmt.Sprintf("%d at %d, more %t", resp.Count, resp.Header.Revision-c.base, resp.More)
}

func (c contract) transactions() {
	t, put, compare := c.t, clientv3.OpPut, clientv3.Compare
	check(t, c.apply(put("k/b", "1"), put("k/a", "1"), put("other", "")))
	unchanged := []clientv3.Cmp{compare(clientv3.Value("k/a"), "=", "1")} // a nested condition sees the state before the transaction
	check(t, c.apply(put("k/a", "2"), clientv3.OpTxn(unchanged, []clientv3.Op{put("k/b/c", "1")}, nil)))
	check(t, c.apply(clientv3.OpDelete("k/none"), clientv3.OpTxn(unchanged, []clientv3.Op{put("k/d", "")}, nil)))
	equal(t, c.apply(put("k/d", ""), put("k/d", "")), rpctypes.ErrDuplicateKey)
	equal(t, c.apply(slices.Repeat([]clientv3.Op{clientv3.OpGet("k/a")}, 129)...), rpctypes.ErrTooManyOps)
	equal(t, c.list(), "k/a=2 1-2 v2, k/b=1 1-1 v1, k/b/c=1 2-2 v1, 3 at 2, more false")
	equal(t, c.list(clientv3.WithLimit(1)), "k/a=2 1-2 v2, 3 at 2, more true")
	equal(t, c.list(clientv3.WithCountOnly()), "3 at 2, more false")
	for holds, conditions := range map[bool][]clientv3.Cmp{
		true: {compare(clientv3.ModRevision("k/none"), "=", 0), compare(clientv3.CreateRevision("k/a"), "=", c.base+1),
			compare(clientv3.Version("k/a"), "<", 3), compare(clientv3.Version("k/a"), ">", 0)},
		false: {compare(clientv3.Value("k/none"), "=", ""), compare(clientv3.ModRevision("k/a"), "=", c.base+1),
			compare(clientv3.Version("k/a"), "<", 2), compare(clientv3.Version("k/none"), ">", 0)},
	} {
		for i := range conditions {
			resp, err := c.client.Txn(t.Context()).If(conditions[i : i+1]...).Then(clientv3.OpGet("k/a")).Else(clientv3.OpGet("k/none")).Commit()
			check(t, err)
			equal(t, resp.Succeeded, holds)
			equal(t, len(resp.Responses[0].GetResponseRange().Kvs) == 1, holds)
		}
	}
}

func (c contract) watch(from int64, events int) string {
	ctx, cancel := context.WithTimeout(c.t.Context(), testnet.Timeout)
	defer cancel()
	var seen []string
	for resp := range c.client.Watch(ctx, "k/", clientv3.WithPrefix(), clientv3.WithRev(c.base+from)) {
		if resp.Err() != nil {
			return fmt.Sprint("compacted at ", resp.CompactRevision-c.base)
		}
		for _, e := range resp.Events {
			seen = append(seen, fmt.Sprintf("%v %s %d", e.Type, e.Kv.Key, e.Kv.ModRevision-c.base))
		}
		if len(seen) >= events {
			break
		}
	}
	return strings.Join(seen, ", ")
}

func (c contract) history() {
	t := c.t
	check(t, c.apply(clientv3.OpDelete("k/b", clientv3.WithPrefix())))
	check(t, c.apply(clientv3.OpPut("k/b", "2")))
	equal(t, c.list(), "k/a=2 1-2 v2, k/b=2 4-4 v1, 2 at 4, more false")
	equal(t, c.list(clientv3.WithRev(c.base+1)), "k/a=1 1-1 v1, k/b=1 1-1 v1, 2 at 4, more false")
	equal(t, c.watch(1, 7), "PUT k/b 1, PUT k/a 1, PUT k/a 2, PUT k/b/c 2, DELETE k/b 3, DELETE k/b/c 3, PUT k/b 4")
	for _, want := range []error{nil, rpctypes.ErrCompacted} {
		_, err := c.client.Compact(t.Context(), c.base+4)
		equal(t, err, want)
	}
	equal(t, c.list(clientv3.WithRev(c.base+3)), rpctypes.ErrCompacted.Error())
	equal(t, c.list(clientv3.WithRev(c.base+5)), rpctypes.ErrFutureRev.Error())
	equal(t, c.watch(3, 1), "compacted at 4")
	equal(t, c.watch(4, 1), "PUT k/b 4")
}

func (c contract) leases() {
	t := c.t
	long, err := c.client.Grant(t.Context(), 600)
	check(t, err)
	check(t, c.apply(clientv3.OpPut("k/a", "", clientv3.WithLease(long.ID)), clientv3.OpPut("k/b", "", clientv3.WithLease(long.ID))))
	_, err = c.client.KeepAliveOnce(t.Context(), long.ID)
	check(t, err)
	testnet.Eventually(t, "a put within a short lease", func() bool {
		short, err := c.client.Grant(t.Context(), 2)
		return err == nil && c.apply(clientv3.OpPut("k/b", "", clientv3.WithLease(short.ID))) == nil
	})
	equal(t, c.watch(7, 1), "DELETE k/b 7")
	_, err = c.client.Revoke(t.Context(), long.ID)
	check(t, err)
	_, err = c.client.KeepAliveOnce(t.Context(), long.ID)
	equal(t, err, rpctypes.ErrLeaseNotFound)
	equal(t, c.apply(clientv3.OpPut("k/c", ""), clientv3.OpPut("k/a", "", clientv3.WithLease(long.ID))), rpctypes.ErrLeaseNotFound)
	equal(t, c.list(), "0 at 8, more false")
}
