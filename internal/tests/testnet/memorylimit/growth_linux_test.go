//go:build !race

package memorylimit

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestEachGrowthIsRefusedInTime(t *testing.T) {
	testtier.Long(t)
	growths := []growth{largePuts, connections}
	if testtier.FullSize() {
		growths = append(growths, backlog, groupedBacklog, absentSubscribers, amqpLinks, temporaryQueues, durableSubscriptions, retained,
			retainedInMemory, openUnits, queues, mqttSessions, flows, preparedBranches)
	}
	for _, g := range growths {
		t.Run(g.name, func(t *testing.T) { startRig(t, testnet.Options{}).survive([]growth{g}) })
	}
	if testtier.FullSize() {
		t.Run("retained, then MQTT clients", func(t *testing.T) {
			startRig(t, testnet.Options{}).survive([]growth{retained}, []growth{mqttClients})
		})
	}
}

func TestAllGrowthsTogether(t *testing.T) {
	testtier.Long(t)
	startRig(t, testnet.Options{}).survive([]growth{connections, backlog, retained, mqttSessions, largePuts})
}

const highMessages = 200

// survive runs the growths of each phase together, until all are refused. It does so before and after a restart.
func (r *rig) survive(phases ...[]growth) {
	t := r.t
	var all []growth
	for _, phase := range phases {
		all = append(all, phase...)
	}
	for _, g := range all {
		if g.setup != nil {
			g.setup(r)
		}
	}
	for i := range highMessages {
		r.PutMessage("HIGH", message(fmt.Sprint(i), mq.NonPersistent))
	}
	r.Put("SERVED", "first", "second", "third", "fourth")
	r.growAndOperate(phases, "first", "second")
	r.Stop() // with the clients still connected
	r.after("the stop")
	r.Start()
	r.after("the start")
	r.endClients()
	if depth := r.Depth("HIGH"); depth != highMessages {
		t.Errorf("%d of %d NPMCLASS(HIGH) messages were kept", depth, highMessages)
	}
	r.checkCounts(all)
	r.growAndOperate(phases, "third", "fourth")
	r.checkCounts(all)
	r.endClients()
	for _, g := range all {
		if g.remedy != nil {
			g.remedy(r, r.added[g.name])
		}
	}
	// A growth may have been refused just below Full, so the level alone does not show that the remedy has worked.
	within(t, "the return of the memory", func() bool { return r.used() < 0.7*float64(*limitMiB<<20) && level(r.Node) == "normal" })
	r.after("the remedy")
	r.MQSC("DEFINE QLOCAL(AFTER)")
	c, q, err := r.open("AFTER", mq.Output)
	for i := 0; i < 1000 && err == nil; i++ {
		err = q.Put(r.ctx, message("again", mq.NonPersistent), mq.PutOptions{})
	}
	check(t, err)
	check(t, c.Publish(r.ctx, "after/the/remedy", mq.NewText("again"), mq.PubOptions{Retain: true}))
	r.Stop()
	r.after("the last stop")
}

// after logs the step that has raised the peak of memory.
func (r *rig) after(step string) {
	if peak := r.PeakUnderLimit(); peak > r.peak {
		r.peak = peak
		r.t.Logf("the peak is %d of %d MiB after %s", peak, *limitMiB, step)
	}
}

func (r *rig) checkCounts(growths []growth) {
	for _, g := range growths {
		if g.counted != "" && r.Depth(g.counted) != r.added[g.name] {
			r.t.Errorf("%s has %d messages, and %d were accepted", g.counted, r.Depth(g.counted), r.added[g.name])
		}
	}
}

var someRefusals = regexp.MustCompile(`qmgrd_memory_refusals_total\S* [1-9]`)

var appInstances = regexp.MustCompile(`ibmmq_channel_cur_inst\{channel="APP".*\} (\d+)`)

func (r *rig) count(display string) string {
	return fmt.Sprint(strings.Count(r.MQSC("DISPLAY %s", display), "STATUS(RUNNING)"))
}

// growAndOperate then gets two messages, and looks at the queue manager as an operator would.
func (r *rig) growAndOperate(phases [][]growth, first, second string) {
	t := r.t
	_, consumer, err := r.open("SERVED", mq.InputShared)
	check(t, err)
	refused := false
	for _, phase := range phases {
		var running sync.WaitGroup
		errs := make([]error, len(phase))
		for i, g := range phase {
			running.Go(func() { errs[i] = g.grow(r, g.name) })
		}
		running.Wait()
		for i, err := range errs {
			refused = refused || err != nil
			if !isRefusal(err) && (err != nil || !phase[i].transient) {
				t.Fatalf("%s: %v", phase[i].name, err)
			}
		}
	}
	t.Logf("accepted %v; the level is %s", r.added, level(r.Node))
	r.after("the growth")
	m, err := consumer.Get(r.ctx, mq.GetOptions{})
	check(t, err)
	if got := string(m.Body) + " " + r.getOverHTTP("SERVED"); got != first+" "+second {
		t.Errorf("got %q", got)
	}
	for _, display := range []string{"QSTATUS(*) ALL", "QSTATUS(*) TYPE(HANDLE) ALL", "QLOCAL(*)", "CONN(*) TYPE(ALL) ALL", "CHSTATUS(*) ALL",
		"CHSTATUS(*) CLIENTID(*) ALL", "SBSTATUS(*) ALL", "TPSTATUS('+')"} {
		if out, err := r.TryMQSC("DISPLAY " + display); err != nil && !strings.Contains(out, "AMQ8420I") { // no client is connected
			t.Errorf("DISPLAY %s: %.300s", display, out)
		}
		r.after("DISPLAY " + display)
	}
	page := func(path string) []byte {
		defer r.after(path)
		return r.Request(http.MethodGet, path)
	}
	top, metrics := page("/qmgrd/top"), page("/metrics")
	if instances := appInstances.FindSubmatch(metrics); instances == nil || string(instances[1]) != r.count("CHSTATUS(APP)") {
		t.Errorf("the metrics count the instances of a channel as %q", instances)
	}
	page("/qmgrd/branches")
	page("/qmgrd/overview")
	if refused && (!strings.Contains(string(top), "memory level is") || !someRefusals.Match(metrics)) {
		t.Errorf("top or the metrics do not show the alarm: %.1000s", top)
	}
}

func TestManyConnectionsCanBeEnded(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	for _, end := range []func(){r.stopChannel, r.Quiesce} {
		if err := connections.grow(r, connections.name); !isRefusal(err) {
			t.Fatal(err)
		}
		end()
		r.after("their end")
		r.endClients()
	}
}

func (r *rig) stopChannel() {
	r.MQSC("STOP CHANNEL(APP) STATUS(INACTIVE)")
	within(r.t, "the end of the alarm", func() bool { return level(r.Node) == "normal" })
}

func TestUnitsOfWorkDoNotDelayTheEndOfOtherConnections(t *testing.T) {
	testtier.Long(t)
	r := startRig(t, testnet.Options{})
	working := make([]*mq.Conn, 2*membudget.WaveSize)
	for i := range working {
		c, q, err := r.open("BACKLOG", mq.Output)
		check(t, err)
		check(t, q.Put(r.ctx, message("work", mq.Persistent), mq.PutOptions{Syncpoint: true}))
		working[i] = c
	}
	if err := connections.grow(r, connections.name); !isRefusal(err) {
		t.Fatal(err)
	}
	var stopping errgroup.Group
	stopping.Go(func() error { _, err := r.TryMQSC("STOP CHANNEL(APP) STATUS(INACTIVE)"); return err })
	within(t, "the end of the idle connections", func() bool {
		out, _ := r.TryMQSC("DISPLAY CHSTATUS(APP)") // it fails once there are none
		return strings.Count(out, "CHANNEL(APP)") <= len(working)
	})
	for _, c := range working {
		check(t, c.Commit(r.ctx))
	}
	check(t, stopping.Wait())
}
