package group_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve/resolvetest"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// seemingRemote names a loopback address in a way that the proxy rules do not exempt.
func seemingRemote(address string) string {
	return strings.Replace(address, "127.0.0.1", "LOCALHOST", 1)
}

func behindProxy(t *testing.T, target string) testnet.Options {
	return testnet.Options{Process: true, Env: []string{"HTTPS_PROXY=" + resolvetest.StartProxy(t, target), "NO_PROXY=", "no_proxy="}}
}

func TestMembersIgnoreTheProxy(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	var members []*member
	for i := range 3 {
		address := testnet.FreeAddr(t)
		config := node.Config{Listen: address, Advertise: seemingRemote(address)}
		members = append(members, newMember(t, fmt.Sprint("QMG", i+1), config, behindProxy(t, ""), members...))
		members[i].Start()
	}
	waitVoting(t, members...)
}

func TestExternalClusterIsReachedWithOrWithoutTheProxy(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	config, _, _ := startEtcd(t, new(network))
	etcd := strings.TrimPrefix(config.Endpoints[0], "https://")
	join := func(name, address, proxyTarget string) {
		config.Endpoints = []string{"https://" + seemingRemote(address)}
		m := newMember(t, name, config, behindProxy(t, proxyTarget))
		m.Start()
		waitJoined(t, m)
	}
	join("DIRECT", etcd, "")
	join("PROXIED", testnet.FreeAddr(t), etcd)
}
