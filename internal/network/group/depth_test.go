package group_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// The bodies exceed the eighth of the memory budget that a view may hold, so the restart loads only the headers of the last ones.
func TestDeepQueueSurvivesARestartWithinTheMemoryBudget(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	messages, size, budget := testnet.Rounds(t, 2500, 100000), testnet.Rounds(t, 4000, 1024), testnet.Rounds(t, 64, 256)
	a := startGroup(t, 1, node.Config{}, testnet.Options{Process: true, Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", budget), "GODEBUG=gctrace=1"}})[0]
	a.share("Q", "MAXDEPTH(999999)")
	body := func(n int) string { return strings.Repeat(fmt.Sprintf("%8d", n), size/8) }
	var batch []string
	for n := range messages {
		if batch = append(batch, body(n)); len(batch) == 500 {
			a.Put("Q", batch...)
			batch = nil
		}
	}
	a.Restart()
	waitJoined(t, a)
	reader := a.open(t, "Q", mq.InputShared)
	for n := range messages {
		equal(t, string(reader.get(mq.GetOptions{Syncpoint: true}).Body) == body(n), true)
		if n%500 == 499 {
			check(t, reader.Commit(t.Context()))
		}
	}
	heap := a.peakHeap()
	t.Logf("peaks: heap %d MiB, queue manager since the restart %d MiB", heap, a.PeakMemory())
	equal(t, heap > 0 && heap <= budget, true)
}

// peakHeap returns the largest heap in MiB of a member that runs with GODEBUG=gctrace=1.
func (m *member) peakHeap() (heap int) {
	for _, collection := range regexp.MustCompile(`->(\d+)->\d+ MB`).FindAllStringSubmatch(m.Log(), -1) {
		size, _ := strconv.Atoi(collection[1])
		heap = max(heap, size)
	}
	return heap
}
