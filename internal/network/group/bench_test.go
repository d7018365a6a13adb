package group_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const callers, callsEach = 64, 100

// rate runs each caller's function callsEach times and returns the calls per second.
func rate(b *testing.B, newCaller func(n int) func() error) float64 {
	calls := make([]func() error, callers)
	for n := range calls {
		calls[n] = newCaller(n)
	}
	var wg sync.WaitGroup
	start := time.Now()
	for _, call := range calls {
		wg.Go(func() {
			for range callsEach {
				if err := call(); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	return callers * callsEach / time.Since(start).Seconds()
}

func putRate(b *testing.B, members []*member) float64 {
	return rate(b, func(n int) func() error {
		c, h, _ := members[n%len(members)].openDirect(b, "Q", mqi.MQOO_OUTPUT)
		return func() error {
			md := mqi.DefaultMD()
			return c.Put(b.Context(), h, &md, &mqi.PMO{Version: 1}, make([]byte, 1024))
		}
	})
}

func getRate(b *testing.B, members []*member) float64 {
	return rate(b, func(n int) func() error {
		c, h, _ := members[n%len(members)].openDirect(b, "Q", mqi.MQOO_INPUT_SHARED)
		return func() error {
			md := mqi.DefaultMD()
			_, _, err := c.Get(b.Context(), h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_WAIT, WaitInterval: 60000}, 1024)
			return err
		}
	})
}

// replayRate records the transactions of a run of puts, and sends their writes to bare etcd again, on keys that no member watches.
func replayRate(b *testing.B, members []*member) (puts, replayed float64) {
	var mu sync.Mutex
	recorded := map[*member][][]clientv3.Op{}
	for _, m := range members {
		record := func(t *txn) (*clientv3.TxnResponse, error) {
			mu.Lock()
			recorded[m] = append(recorded[m], t.then)
			mu.Unlock()
			return t.apply()
		}
		m.faults.onWrite.Store(&record)
	}
	puts = putRate(b, members)
	for _, m := range members {
		m.faults.onWrite.Store(nil)
	}
	var wg sync.WaitGroup
	start := time.Now()
	for m, transactions := range recorded {
		etcd := m.faults.etcd(b)
		wg.Go(func() {
			for _, ops := range transactions {
				for i := range ops {
					ops[i].WithKeyBytes(append([]byte("bare/"), ops[i].KeyBytes()...))
				}
				if _, err := etcd.Txn(b.Context()).Then(ops...).Commit(); err != nil {
					b.Error(err)
				}
			}
		})
	}
	wg.Wait()
	return puts, callers * callsEach / time.Since(start).Seconds()
}

func BenchmarkSharedQueue(b *testing.B) {
	for _, n := range []int{1, 3} {
		b.Run(fmt.Sprint(n, " members"), func(b *testing.B) {
			members := startGroup(b, n, node.Config{}, testnet.Options{})
			members[0].share("Q", "MAXDEPTH(999999) DEFPSIST(YES)")
			for b.Loop() {
				puts, bare := replayRate(b, members)
				b.ReportMetric(puts, "puts/s")
				b.ReportMetric(puts/bare, "puts/bare-etcd")
				b.ReportMetric(getRate(b, members), "gets/s")
			}
			var lost uint64
			for _, m := range members {
				lost += m.service.Stats().ClaimsLost
			}
			b.ReportMetric(float64(lost)/float64(b.N*callers*callsEach), "lost-claims/get")
		})
	}
}

// BenchmarkProposals counts the etcd transactions of getters on one member and on three.
func BenchmarkProposals(b *testing.B) {
	const each = 1000
	members := startGroup(b, 3, node.Config{}, testnet.Options{})
	members[0].share("Q", "")
	for _, c := range []struct{ getters, batch int }{{1, 1}, {1, 50}, {3, 1}, {3, 50}} {
		b.Run(fmt.Sprintf("getters=%d,batch=%d", c.getters, c.batch), func(b *testing.B) {
			for b.Loop() {
				members[0].Put("Q", numbered(c.getters*each)...)
				n := proposals(members, func() {
					var wg sync.WaitGroup
					for _, m := range members[:c.getters] {
						reader := m.open(b, "Q", mq.InputShared)
						wg.Go(func() { reader.getBatches(each, c.batch); reader.end() })
					}
					wg.Wait()
				})
				b.ReportMetric(n/float64(c.getters*each), "proposals/get")
			}
		})
	}
}

// BenchmarkIGQLatency times a persistent request and its reply, through the group and through channels.
func BenchmarkIGQLatency(b *testing.B) {
	one, two := startPair(b, node.Config{})
	testnet.Channel(one.Node, two.Node, "CONNAME('"+two.ConnName()+"')")
	testnet.Channel(two.Node, one.Node, "CONNAME('"+one.ConnName()+"')")
	one.share(sharedXmitQ, "USAGE(XMITQ)")
	one.MQSC("DEFINE QLOCAL(IN) QSGDISP(GROUP)")
	hop := func(from, to *member) func() {
		out, in := from.openWith(b, "IN", mq.Output, mq.OpenOptions{QueueManager: to.Name}), to.open(b, "IN", mq.InputShared)
		return func() {
			check(b, out.send(persistent(string(make([]byte, small)))))
			in.get(mq.GetOptions{Wait: testnet.Timeout})
		}
	}
	for b.Loop() {
		for path, mode := range map[string]string{"igq": "ENABLED", "channel": "DISABLED"} {
			one.MQSC("ALTER QMGR IGQ(%s) CMDSCOPE(*)", mode)
			request, reply, times := hop(one, two), hop(two, one), make([]float64, 300)
			n := proposals([]*member{one, two}, func() {
				for i := range times {
					start := time.Now()
					request()
					reply()
					times[i] = 1000 * time.Since(start).Seconds()
				}
			})
			b.ReportMetric(n/float64(2*len(times)), path+"-proposals/msg")
			slices.Sort(times)
			b.ReportMetric(times[len(times)/2], path+"-median-ms")
		}
	}
}

// BenchmarkPeerRecovery times the return of 1,000 uncommitted gets after their member, the group's first, is killed.
func BenchmarkPeerRecovery(b *testing.B) {
	members := startGroup(b, 3, node.Config{}, testnet.Options{Process: true})
	members[0].share("Q", "")
	for b.Loop() {
		members[0].Start()
		members[0].Put("Q", numbered(999)...)
		last := persistent("last")
		members[0].PutMessage("Q", last)
		holder, heir := members[0].open(b, "Q", mq.InputShared), members[1].open(b, "Q", mq.InputShared)
		for range 1000 {
			holder.get(mq.GetOptions{Syncpoint: true})
		}
		members[0].Kill()
		start := time.Now()
		heir.get(mq.GetOptions{MsgID: last.MsgID, Wait: testnet.Timeout})
		b.ReportMetric(time.Since(start).Seconds()/node.DefaultLease, "leases")
		equal(b, len(members[1].Drain("Q")), 999)
	}
}
