//go:build !race

package memorylimit

import (
	"bytes"
	"errors"
	"net/http"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// connectUntil adds connections until one fails, or there are enough.
func (r *rig) connectUntil(enough func() bool) error {
	for !enough() {
		for range 20 {
			if _, _, err := r.open("SERVED", mq.Output); err != nil {
				return err
			}
		}
	}
	return nil
}

func TestAChangedLimitIsFollowed(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	if err := connections.grow(r, connections.name); !isRefusal(err) {
		t.Fatal(err)
	}
	r.WaitLog("the memory level is crowded", "raise the limit")
	if page := r.Request(http.MethodGet, "/qmgrd/overview"); !bytes.Contains(page, []byte(`"level":"c`)) {
		t.Errorf("the overview is %s", page)
	}
	r.SetMemoryLimit(2 * *limitMiB)
	within(t, "a further connection", func() bool { _, err := r.connect(); return err == nil })
	r.WaitLog("the memory level is normal")
	r.SetMemoryLimit(0)
	r.WaitTop("Memory limit unknown")
	if err := connections.grow(r, connections.name); !isRefusal(err) { // the last limit still holds
		t.Fatal(err)
	}
}

func TestALoweredLimitRaisesTheAlarm(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	check(t, r.connectUntil(func() bool { return level(r.Node) == "full" }))
	r.SetMemoryLimit(*limitMiB * 15 / 16)
	within(t, "a higher level", func() bool { return level(r.Node) == "crowded" || level(r.Node) == "critical" })
}

func TestRefusalsCanBeTurnedOff(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{INI: "Process:\n MemoryAlarm=NO\n"})
	check(t, r.connectUntil(func() bool { return level(r.Node) == "crowded" }))
	r.MQSC("DEFINE QLOCAL(NEW)")
	_, err := r.connect()
	check(t, err)
	r.WaitLog("nothing is refused, because of MemoryAlarm=NO")
	r.SetMemoryLimit(1024) // for the stop
}

func TestABudgetWithoutALimitRefusesNothing(t *testing.T) {
	testtier.Long(t)
	r := setUp(t, testnet.Start(t, "QM1", testnet.Options{Process: true, Env: []string{"GOMEMLIMIT=32MiB"}}))
	check(t, r.connectUntil(func() bool { return r.AnonymousMiB() > 64 }))
	r.MQSC("DEFINE QLOCAL(NEW)")
	for range 300 {
		r.PutMessage("NEW", message("deep", mq.NonPersistent))
	}
	_, err := r.dialMQTT("device", false)
	check(t, err)
}

func TestAMessageLargerThanTheMemoryEndsOnlyItsConnection(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	r.MQSC(`ALTER QMGR MAXMSGL(104857600)
ALTER QLOCAL(BACKLOG) MAXMSGL(104857600)
ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MAXMSGL(104857600)`)
	_, q, err := r.open("BACKLOG", mq.Output)
	check(t, err)
	if err := q.Put(r.ctx, mq.NewMessage(make([]byte, 70<<20)), mq.PutOptions{}); !errors.Is(err, mq.ConnectionBroken) {
		t.Errorf("got %v", err)
	}
	r.WaitLog("a message of 70 MiB does not fit")
	_, q, err = r.open("BACKLOG", mq.Output)
	check(t, err)
	check(t, q.Put(r.ctx, mq.NewMessage(make([]byte, 8<<20)), mq.PutOptions{}))
}
