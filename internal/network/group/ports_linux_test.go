package group_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func listeningPorts(t *testing.T, pid int) (count int) {
	descriptors, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	check(t, err)
	open := map[string]bool{}
	for _, path := range descriptors {
		target, _ := os.Readlink(path)
		open[target] = true
	}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // absent without IPv6
		for line := range strings.Lines(string(text)) {
			const listening = "0A"
			if fields := strings.Fields(line); fields[3] == listening && open["socket:["+fields[9]+"]"] {
				count++
			}
		}
	}
	return count
}

func TestOnlyMembersRunEtcd(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	alone := testnet.Start(t, "ALONE", testnet.Options{Process: true})
	equal(t, listeningPorts(t, pidOf(t, alone)), 1)
	_, err := os.Stat(filepath.Join(alone.Dir(), daemon.GroupDir))
	equal(t, os.IsNotExist(err), true)
	m := startGroup(t, 1, node.Config{}, testnet.Options{Process: true})[0]
	equal(t, listeningPorts(t, pidOf(t, m.Node))+listeningPorts(t, m.etcdPID(t)), 2)
}
