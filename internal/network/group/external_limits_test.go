package group_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestNodeThatMissedADefragmentationIsShrunk(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const quota = 4 << 20
	config, _, _ := startEtcd(t, new(network), fmt.Sprint("quota-backend-bytes: ", quota))
	a := startGroup(t, 1, config, testnet.Options{})[0]
	a.share("Q", "")
	etcd, ctx := a.faults.etcd(t), t.Context()
	size := func(endpoint string) int64 {
		status, err := etcd.Status(ctx, endpoint)
		check(t, err)
		return status.DbSize
	}
	missed := config.Endpoints[0]
	if missed == etcd.Endpoints()[0] {
		missed = config.Endpoints[1]
	}

	a.faults.cut.Store(true)
	testnet.Eventually(t, "a full etcd", func() bool {
		_, err := etcd.Put(ctx, "other", strings.Repeat("x", 16_000))
		return err == rpctypes.ErrNoSpace
	})
	deleted, err := etcd.Delete(ctx, "other")
	check(t, err)
	_, err = etcd.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical())
	check(t, err)
	for _, endpoint := range config.Endpoints {
		if endpoint != missed {
			testnet.Eventually(t, "a small file", func() bool {
				_, err := etcd.Defragment(ctx, endpoint)
				return err == nil && size(endpoint) < quota/2
			})
		}
	}
	testnet.Eventually(t, "one large file", func() bool { return size(missed) > quota/10*9 })
	a.faults.cut.Store(false)

	testnet.Eventually(t, "the last small file", func() bool { return size(missed) < quota/2 })
	a.WaitLog("had reached its quota")
	a.waitUsable(t, "Q")
	a.Put("Q", numbered(20)...)
	wantTexts(t, a.Drain("Q"), numbered(20)...)
}

// received counts the requests of one gRPC method on all nodes.
func received(t *testing.T, c node.Config, method string) (total int) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: etcdTLS(t, c)}}
	counter := regexp.MustCompile(`grpc_server_msg_received_total\{grpc_method="` + method + `".* (\d+)`)
	for _, endpoint := range c.Endpoints {
		resp, err := client.Get(endpoint + "/metrics")
		check(t, err)
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		check(t, err)
		if match := counter.FindSubmatch(text); match != nil {
			n, _ := strconv.Atoi(string(match[1]))
			total += n
		}
	}
	return total
}

func TestHeartbeatsNeedNoLogin(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	config, _, _ := startEtcd(t, new(network))
	a := startGroup(t, 1, config, testnet.Options{})[0]
	var logins, renewals int
	testnet.Eventually(t, "three renewals without a login", func() bool {
		renewed := received(t, config, "LeaseKeepAlive")
		if now := received(t, config, "Authenticate"); now != logins {
			logins, renewals = now, renewed
		}
		return logins > 0 && renewed >= renewals+3
	})

	// Setting the password ends the stream's token. That must not cost a renewal.
	etcd := a.faults.etcd(t)
	lease, err := etcd.Grant(t.Context(), longLease)
	check(t, err)
	_, err = etcd.UserChangePassword(t.Context(), config.User, "secret")
	check(t, err)
	_, err = etcd.KeepAliveOnce(t.Context(), lease.ID)
	check(t, err)
}

func TestRequestAboveTheLimitOfEtcdFails(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	config, _, _ := startEtcd(t, new(network), "max-request-bytes: 262144")
	a := startGroup(t, 1, config, testnet.Options{})[0]
	a.share("Q", "")
	writer := a.open(t, "Q", mq.Output)
	for _, size := range []int{400_000, 900_000, 3_000_000} { // etcd refuses the first, and gRPC the others
		wantReason(t, writer.put(size), mqi.MQRC_CF_STRUC_ERROR)
		a.Put("Q", "small")
		wantTexts(t, a.Drain("Q"), "small")
	}
	a.WaitLog("request limits", "larger than max")
}

// One node applies a put, but its reply is lost. Another node, with a lower limit, rejects the repetition.
func TestRejectedRepetitionHasAnUnknownOutcome(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.faults.once("/m/Q/", func(tx *txn) (*clientv3.TxnResponse, error) {
		_, _ = tx.apply()
		a.faults.once("/m/Q/", func(*txn) (*clientv3.TxnResponse, error) { return nil, rpctypes.ErrRequestTooLarge })
		return nil, errInjected
	})
	err := a.open(t, "Q", mq.Output).send(persistent("first"))
	a.waitUsable(t, "Q")
	a.Put("Q", "second")
	wantTexts(t, a.Drain("Q"), "first", "second")
	wantReason(t, err, mqi.MQRC_CALL_INTERRUPTED)
}

func TestLastingErrorOfATransactionIsLogged(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{})[0]
	a.share("Q", "")
	a.faults.onWrite.Store(new(func(tx *txn) (*clientv3.TxnResponse, error) {
		if !strings.Contains(a.Log(), errInjected.Error()) {
			return nil, errInjected
		}
		return tx.apply()
	}))
	a.Put("Q", "late")
	a.WaitLog("keeps failing")
}
