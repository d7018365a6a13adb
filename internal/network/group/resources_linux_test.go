package group_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestEtcdIsRestartedAndEndsWithItsParent(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	a := startGroup(t, 1, node.Config{}, testnet.Options{Process: true})[0]
	a.share("Q", "")
	a.Put("Q", "kept")
	check(t, syscall.Kill(a.etcdPID(t), syscall.SIGKILL))
	a.WaitLog("AMQ8599E", "killed")
	waitJoined(t, a)
	wantTexts(t, a.Drain("Q"), "kept")
	pid := a.etcdPID(t)
	check(t, syscall.Kill(pid, syscall.SIGSTOP))
	a.Kill()
	testnet.Eventually(t, "the end of etcd", func() bool { return processField(pid, "VmRSS") == 0 })
}

func TestFillingDiskRefusesPutsAndKeepsRunning(t *testing.T) {
	testtier.Long(t)
	if t.Parallel(); ranWithMounts(t) {
		return
	} else if !canMount() {
		t.Skip("needs user namespaces to mount a small file system")
	}
	a := newMember(t, "QMG1", node.Config{}, onOwnDisk(t, "QMG1"))
	b := newMember(t, "QMG2", node.Config{}, testnet.Options{Process: true}, a)
	a.Start()
	b.Start()
	waitJoined(t, a, b)
	a.MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	a.share("Q", "")
	check(t, os.WriteFile(filepath.Join(a.DataDir, "other"), make([]byte, testnet.Rounds(t, 170e6, 0)), 0o600))
	accepted := 0
	for _, m := range []*member{b, a} {
		writer, err := m.open(t, "Q", mq.Output), error(nil)
		for err = writer.put(1e6); err == nil; err = writer.put(1e6) {
			accepted++
		}
		wantReason(t, err, mqi.MQRC_STORAGE_MEDIUM_FULL)
	}
	t.Logf("%d messages of 1 MB were accepted", accepted)
	a.Put("DLQ", "private")
	a.Stop()
	_, err := os.Stat(a.config.Path("reserve"))
	check(t, err)
	free := a.fillDisk(t)
	a.Start()
	waitJoined(t, a, b)
	equal(t, len(a.Drain("Q")), max(accepted, 1))
	free()
	writer := b.open(t, "Q", mq.Output)
	testnet.Eventually(t, "space", func() bool { return writer.put(1e6) == nil })
	constrained := a.etcdPID(t)
	a.enlargeDisk(t)
	testnet.Eventually(t, "etcd to restart with its usual settings", func() bool { return a.etcdPID(t) != constrained })
	testnet.Eventually(t, "a put after the restart", func() bool { return writer.put(1e6) == nil })
	equal(t, strings.Contains(a.Log(), "AMQ8599E"), false)
}

func TestLargeUnitOfWorkStaysWithinTheMemoryBudget(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	messages, budget := testnet.Rounds(t, 70/testtier.Stride(5), 400), testnet.Rounds(t, 64, 256)
	a := startGroup(t, testnet.Rounds(t, 1, 3), node.Config{}, testnet.Options{Process: true,
		Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", budget), "GODEBUG=gctrace=1"}})[0]
	a.share("Q", "")
	user := a.open(t, "Q", mq.Output|mq.InputShared)
	body := func(n int) string { return strings.Repeat(fmt.Sprintf("%10d", n), 1e5) }
	for n := range messages {
		check(t, user.q.Put(t.Context(), persistent(body(n)), inUnit))
	}
	check(t, user.Commit(t.Context()))
	etcd := a.etcdPID(t)
	t.Logf("etcd holds %d MiB besides mapped files, and its directory %d MiB", processField(etcd, "RssAnon")>>10, a.storeSize()>>20)
	for n := range messages {
		equal(t, string(user.get(mq.GetOptions{Syncpoint: true}).Body) == body(n), true)
	}
	check(t, user.Commit(t.Context()))
	heap := 0
	for _, collection := range regexp.MustCompile(`->(\d+)->\d+ MB`).FindAllStringSubmatch(a.Log(), -1) {
		size, _ := strconv.Atoi(collection[1])
		heap = max(heap, size)
	}
	t.Logf("peaks: heap %d MiB, queue manager %d MiB, etcd with mapped files %d MiB", heap, a.PeakMemory(), processField(etcd, "VmHWM")>>10)
	equal(t, heap > 0 && heap <= budget, true)
	testnet.Eventually(t, "the store to shrink", func() bool { return a.storeSize() < 64<<20 })
	t.Logf("afterwards etcd holds %d MiB, and its directory %d MiB", processField(etcd, "VmRSS")>>10, a.storeSize()>>20)
}

func (m *member) storeSize() (size int64) {
	files, _ := filepath.Glob(m.config.Path("etcd/member/*/*"))
	for _, name := range files {
		if info, err := os.Stat(name); err == nil {
			size += info.Size()
		}
	}
	return size
}
