package apply_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// generation returns definitions in which the topic object and each subscription differ from those of every other generation. The first
// subscription takes all publications, and half of the others are renamed.
func generation(g, subscriptions int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%sDEFINE TOPIC(GEN.%d.T) TOPICSTR('t') DEFPSIST(YES)\n", twoQueues, g)
	for i := range subscriptions {
		fmt.Fprintf(&b, "DEFINE SUB(S%d.%d) TOPICSTR('t/%d') DEST(A) SELECTOR('x IS NULL OR x = ''GEN.%d.''')\n", i, i%2*g, i, g)
	}
	return b.String()
}

// applyInBackground ignores the outcome, because the queue manager may be killed.
func applyInBackground(t *testing.T, n *testnet.Node, script string, running *sync.WaitGroup) {
	body, err := json.Marshal(apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: apply.Run, Prune: true,
		ID: "killed"})
	request, requestErr := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/apply", bytes.NewReader(body))
	if err != nil || requestErr != nil {
		t.Fatal(err, requestErr)
	}
	request.Header.Set("ibm-mq-rest-csrf-token", "1")
	running.Go(func() {
		if response, err := n.HTTP().Do(request); err == nil {
			response.Body.Close()
		}
	})
}

// The kills close in on the moment of the commit: each comes earlier if the last one left the new definitions, and otherwise later.
func TestKillDuringASwitchLeavesTheOldSubscriptionsOrTheNew(t *testing.T) {
	testtier.Long(t)
	const subscriptions = 300
	n := testnet.Start(t, "QM1", testnet.Options{Process: true})
	base := export(n)
	mustApply(t, n, base+generation(0, subscriptions), true)
	began := time.Now()
	n.Apply(base+generation(1, subscriptions), apply.Run, true)
	delay, current, outcomes := time.Since(began), 1, map[bool]int{}
	for range testnet.Rounds(t, 10, 100) {
		var running sync.WaitGroup
		var accepted []string
		c := n.Connect()
		running.Go(func() {
			for i := 0; c.Publish(t.Context(), "t/0", mq.NewText(strconv.Itoa(i)), mq.PubOptions{}) == nil; i++ {
				accepted = append(accepted, strconv.Itoa(i))
			}
		})
		applyInBackground(t, n, base+generation(current+1, subscriptions), &running)
		time.Sleep(delay)
		n.Kill()
		running.Wait()
		n.Start()
		defined := export(n)
		switched := strings.Contains(defined, fmt.Sprintf("GEN.%d.", current+1))
		if outcomes[switched]++; switched {
			current, delay = current+1, delay*9/10
		} else {
			delay = delay * 11 / 10
		}
		if all, own := strings.Count(defined, "GEN."), strings.Count(defined, fmt.Sprintf("GEN.%d.", current)); all != subscriptions+1 ||
			own != all {
			t.Fatalf("%d of %d objects are of generation %d", own, all, current)
		}
		if got := n.Drain("A"); len(got) < len(accepted) || len(got) > len(accepted)+1 || !slices.Equal(got[:len(accepted)], accepted) {
			t.Fatalf("%d publications were accepted, and %d have arrived", len(accepted), len(got))
		}
	}
	t.Logf("%d kills left the old definitions, and %d the new ones", outcomes[false], outcomes[true])
}

// BenchmarkSwitch reports the longest time that a publisher waits during a switch of 10,000 subscriptions over 100,000 retained
// publications. Each subscription gets ten of them, and another ten after each switch.
func BenchmarkSwitch(b *testing.B) {
	const subscriptions, retained = 10_000, 100_000
	n := testnet.Start(b, "QM1", testnet.Options{Process: true})
	base, c := export(n), n.Connect()
	for i := range retained {
		m := mq.NewText("value")
		m.Persistence = mq.Persistent
		err := c.Publish(b.Context(), fmt.Sprintf("t/%d/%d", i%subscriptions, i), m,
			mq.PubOptions{Retain: true, PutOptions: mq.PutOptions{Syncpoint: true}})
		if err == nil && i%1000 == 999 {
			err = c.Commit(b.Context())
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	run := func(round int) *apply.Report {
		var script strings.Builder
		for i := range subscriptions {
			fmt.Fprintf(&script, "DEFINE SUB(S%d.%d) TOPICSTR('t/%d/+') DEST(A) DESTCORL(%048X) SELECTOR('x IS NULL OR x = %[2]d')\n",
				i, i%2*round, (i+round)%subscriptions, i+1)
		}
		return n.Apply(base+"DEFINE QLOCAL(A) MAXDEPTH(999999999)\n"+script.String(), apply.Run, true)
	}
	run(0)
	reportLongestPut(b, n, run)
}
