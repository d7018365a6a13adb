package flow_test

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/store"
)

// watchedStore counts the commits that need a sync. It can refuse or hold up those of several messages.
type watchedStore struct {
	store.Store
	syncs  atomic.Int64
	refuse atomic.Bool
	hold   atomic.Pointer[chan struct{}]
}

// severalMessages is more intents than any one message of these tests has.
const severalMessages = 10

type heldTicket struct {
	submit  func() store.Ticket
	release <-chan struct{}
}

func (t heldTicket) Wait(ctx context.Context) error {
	<-t.release
	return t.submit().Wait(ctx)
}

func (s *watchedStore) Submit(tx *store.Tx) store.Ticket {
	if !tx.Persistent() {
		return s.Store.Submit(tx)
	}
	s.syncs.Add(1)
	if tx.Len() >= severalMessages && s.refuse.Swap(false) {
		return refusedTicket{}
	}
	if release := s.hold.Load(); release != nil && tx.Len() >= severalMessages {
		return heldTicket{func() store.Ticket { return s.Store.Submit(tx) }, *release}
	}
	return s.Store.Submit(tx)
}

// watchStore also lets the first counted backout on F.IN or F.REPLY move a message to BO.
func (r *rig) watchStore() *watchedStore {
	disk := &watchedStore{Store: r.store}
	r.store = disk
	r.restart()
	r.mqsc("ALTER QLOCAL(F.IN) BOTHRESH(1); ALTER QLOCAL(F.REPLY) BOTHRESH(1)")
	return disk
}

// numbered returns the bodies <n>1</n> and so on.
func numbered(count int) (bodies []string) {
	for i := range count {
		bodies = append(bodies, "<n>"+strconv.Itoa(i+1)+"</n>")
	}
	return bodies
}

// queueBacklog defines flow F without starting it, and queues its messages. Module M runs the statements, and then copies the message.
func (r *rig) queueBacklog(count int, statements string, items ...string) []string {
	r.Helper()
	r.module("COMPUTE", "M", "DECLARE n INTEGER InputRoot.XMLNSC.n;"+statements+"SET OutputRoot = InputRoot;")
	r.flow("F", append([]string{simple}, items...)...)
	r.mqsc("STOP FLOW(F)")
	bodies := numbered(count)
	for _, body := range bodies {
		r.send("F.IN", body)
	}
	return bodies
}

// pauseAt20 leaves 19 units waiting for 5 ms.
const pauseAt20 = "IF n = 20 THEN SET Environment.s = SLEEP(5); END IF;"

func (r *rig) counters() []int {
	const status = "DISPLAY FLSTATUS(F) ALL"
	return []int{r.sum(status, "MSGSIN"), r.sum(status, "MSGSOUT"), r.sum(status, "BACKOUTS")}
}

func TestBacklogSharesSyncs(t *testing.T) {
	const count = 150
	for name, c := range map[string]struct {
		statements, items, script string
		noFastPaths, shares       bool
	}{
		"by default":         {shares: true},
		"a small MAXUMSGS":   {script: "ALTER QMGR MAXUMSGS(2)", shares: true},
		"FastPaths=NO":       {noFastPaths: true},
		"an MQGET node":      {items: "G MQGET QNAME(GATE) WAITINT(0); T TRACE TRDEST(NONE); OUT > G > T; G.NOMSG > T"},
		"a SHARED variable":  {statements: "A: BEGIN ATOMIC END A;"},
		"ORDMODE(USERID)":    {items: "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC) ORDMODE(USERID)"},
		"no syncpoint":       {items: "OUT MQOUTPUT QNAME(O.OUT) TRANMODE(NO)"},
		"a small queue":      {script: "ALTER QLOCAL(O.OUT) MAXDEPTH(200)"},
		"a streaming output": {script: "ALTER QLOCAL(O.OUT) STREAMQ(HELD)"},
	} {
		scenario(t, name, func(r *rig) {
			r.noFastPaths = c.noFastPaths
			disk := r.watchStore()
			bodies := r.queueBacklog(count, c.statements, c.items)
			before := disk.syncs.Load()
			r.mqsc(c.script + "\nSTART FLOW(F)") // no time passes, so no timer has made the last commit
			syncs := disk.syncs.Load() - before
			if c.shares && syncs > 6 || !c.shares && syncs < count {
				r.Errorf("%d messages took %d syncs", count, syncs)
			}
			r.want("O.OUT", bodies...)
		})
	}
	scenario(t, "fan-out and fan-in", func(r *rig) {
		disk := r.watchStore()
		r.pair(600, 0)
		r.mqsc("STOP FLOW(FO); STOP FLOW(FI)")
		r.startMany(count)
		syncsOf := func(command string) int64 {
			before := disk.syncs.Load()
			r.mqsc(command)
			return disk.syncs.Load() - before
		}
		syncs := syncsOf("START FLOW(FO)")
		r.reply("ABC")
		if syncs += syncsOf("START FLOW(FI)"); syncs > 20 {
			r.Errorf("%d aggregations took %d syncs", count, syncs)
		}
		r.equal("replies", r.endedOnce(count), 3*count)
		r.finished()
	})
	scenario(t, "a slow message does not hold up earlier ones", func(r *rig) {
		bodies := r.queueBacklog(21, "IF n = 20 THEN SET Environment.s = SLEEP(60000); END IF;")
		r.mqsc("START FLOW(F)")
		r.pass(0.02)
		r.want("O.OUT", bodies[:19]...)
		r.pass(60)
	})
}

// stopConnections ends the connections of flow F that have a unit of work: that of the waiting units, that of the thread, or both.
func (r *rig) stopConnections(waiting, thread bool) {
	r.Helper()
	out := r.mqsc("DISPLAY CONN(*) UOWSTATE WHERE(APPLTAG EQ F)")
	active := regexp.MustCompile(`\sCONN\((\w+)\)[^:]*UOWSTATE\(ACTIVE\)`).FindAllStringSubmatch(out, -1)
	r.equal("connections with a unit of work in "+out, len(active), 2)
	for i, stop := range []bool{thread, waiting} { // the thread has connected first
		if stop {
			r.mqsc("STOP CONN(" + active[i][1] + ")")
		}
	}
}

func TestFailedSharedCommitKeepsEveryMessageInOrder(t *testing.T) {
	const slow = "SET Environment.s = SLEEP(1);" // so that the timer commits, in the middle of a message
	refuse := func(_ *rig, disk *watchedStore) { disk.refuse.Store(true) }
	for name, c := range map[string]struct {
		statements, items string
		fail              func(*rig, *watchedStore)
	}{
		"a full disk":              {fail: refuse},
		"a full disk at the timer": {statements: "IF n > 20 THEN " + slow + " END IF;", fail: refuse},
		"a full disk, and a CATCH path": {statements: "IF n > 20 THEN " + slow + " END IF;", fail: refuse,
			items: caught + "; IN.CATCH > C; OUT.FAILURE > C"},
		"STOP CONN": {fail: func(r *rig, _ *watchedStore) { r.stopConnections(true, false) }},
	} {
		for _, count := range []int{20, 150} { // the commit is due because the queue is empty, or because many units wait
			scenario(t, fmt.Sprint(name, " ", count), func(r *rig) {
				disk := r.watchStore()
				bodies := r.queueBacklog(count, pauseAt20+c.statements, c.items)
				r.mqsc("START FLOW(F)")
				c.fail(r, disk)
				r.pass(0.5)
				r.logged("the commit of several messages has failed")
				r.equal("MSGSOUT after the failure", r.counters()[1], 0)
				r.pass(5)
				r.want("O.OUT", bodies...)
				r.want("BO")
				r.want("O.CATCH.IN")
				counters := r.counters()
				r.equal("MSGSIN less BACKOUTS, and MSGSOUT", []int{counters[0] - counters[2], counters[1]}, []int{count, count})
			})
		}
	}
	for _, waiting := range []bool{false, true} {
		scenario(t, fmt.Sprint("STOP CONN of the thread, and of the waiting units: ", waiting), func(r *rig) {
			r.watchStore()
			r.mqsc("ALTER QLOCAL(F.IN) BOTHRESH(2)") // as for any application, a backout is counted for the running message
			bodies := r.queueBacklog(40, pauseAt20+"IF InputRoot.MQMD.BackoutCount > 0 AND n <> 20 THEN RETURN FALSE; END IF;")
			r.mqsc("START FLOW(F)")
			r.stopConnections(waiting, true)
			r.pass(5)
			r.want("O.OUT", bodies...)
			r.want("BO")
		})
	}
	scenario(t, "the output queue becomes full", func(r *rig) {
		r.watchStore()
		bodies := r.queueBacklog(60, pauseAt20)
		r.mqsc("START FLOW(F); ALTER QLOCAL(O.OUT) MAXDEPTH(5)")
		var got []string
		for range 100 {
			r.pass(0.05)
			for _, m := range r.drain("O.OUT") {
				got = append(got, m.body)
			}
		}
		r.equal("outputs", got, bodies)
		r.want("BO")
	})
	scenario(t, "the next message is got without a unit of work", func(r *rig) {
		disk := r.watchStore()
		r.mqsc("ALTER QLOCAL(F.IN) NPMCLASS(HIGH)")
		bodies := r.queueBacklog(20, pauseAt20, "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC) TRANMODE(AUTO)")
		last := r.send("F.IN", "<n>21</n>", nonpersistent)
		disk.refuse.Store(true)
		r.mqsc("START FLOW(F)")
		r.pass(5)
		r.logged("the commit of several messages has failed")
		r.want("O.OUT", append(bodies, last.body)...)
	})
	scenario(t, "the next message is put outside syncpoint", func(r *rig) {
		disk := r.watchStore()
		bodies := r.queueBacklog(30, "IF n = 20 THEN SET OutputRoot = InputRoot; PROPAGATE TO TERMINAL 'out1'; RETURN FALSE; END IF;",
			"ONCE MQOUTPUT QNAME(O.OUT) TRANMODE(NO); N.OUT1 > ONCE")
		disk.refuse.Store(true)
		r.mqsc("START FLOW(F)")
		r.pass(5)
		r.logged("the commit of several messages has failed")
		r.want("O.OUT", bodies...)
	})
	scenario(t, "a fan-out, and a fan-in whose timeouts are due", func(r *rig) {
		const count = 30
		disk := r.watchStore()
		r.pair(20, 0)
		r.mqsc("STOP FLOW(FO); STOP FLOW(FI)")
		r.startMany(count)
		disk.refuse.Store(true)
		r.mqsc("START FLOW(FO)")
		r.pass(2)
		r.equal("a refusal is still due", disk.refuse.Swap(true), false)
		r.reply("ABC")
		r.pass(30)
		r.mqsc("START FLOW(FI)")
		r.pass(10)
		r.equal("a refusal is still due", disk.refuse.Load(), false)
		r.mqsc("DISPLAY AGGRSTATUS(T) ALL", "COMPLETED(30)")
		r.equal("replies", r.endedOnce(count), 3*count)
		r.finished()
	})
}

func TestExceptionBacksOutOnlyItsOwnMessage(t *testing.T) {
	scenario(t, "in a backlog", func(r *rig) {
		r.watchStore()
		bodies := r.queueBacklog(40, "IF n = 20 THEN SET OutputRoot = InputRoot; PROPAGATE; THROW USER EXCEPTION; END IF;")
		r.mqsc("START FLOW(F)")
		r.want("BO", bodies[19])
		r.want("O.OUT", append(bodies[:19], bodies[20:]...)...)
		r.equal("MSGSIN, MSGSOUT and BACKOUTS", r.counters(), []int{41, 39, 1})
		r.equal("runs of the module", r.node("F", "N", "MSGS"), 40)
	})
}

// runAndWait runs a command that may wait for the flows, and so needs a goroutine of its own.
func (r *rig) runAndWait(command string) {
	result, err := mqsc.Run(r.Context(), strings.NewReader(command), io.Discard, executor.For(r.qm).NewScript(r.user), mqsc.RunOptions{})
	if err != nil || result.ExitCode() != 0 {
		r.Errorf("%s failed: %v", command, err)
	}
}

func TestStopWaitsForSharedCommit(t *testing.T) {
	for name, stop := range map[string]func(*rig){
		"STOP FLOW":    func(r *rig) { r.runAndWait("STOP FLOW(F)") },
		"MODE(FORCE)":  func(r *rig) { r.runAndWait("STOP FLOW(F) MODE(FORCE)") },
		"a deployment": func(r *rig) { r.deploy("STOP FLOW(F)", true) },
	} {
		scenario(t, name, func(r *rig) {
			disk, release := r.watchStore(), make(chan struct{})
			bodies := r.queueBacklog(40, pauseAt20)
			r.mqsc("START FLOW(F)")
			disk.hold.Store(&release)
			var stopped atomic.Bool
			go func() {
				stop(r)
				stopped.Store(true)
			}()
			r.pass(8)
			r.equal("returned before the commit", stopped.Load(), false)
			r.equal("MSGSIN, MSGSOUT and BACKOUTS before the commit", r.counters(), []int{0, 0, 0})
			close(release)
			r.pass(0)
			r.equal("returned after the commit", stopped.Load(), true)
			r.want("O.OUT", bodies[:20]...)
			r.want("F.IN", bodies[20:]...)
		})
	}
}

func TestHTTPReplyFollowsSharedCommit(t *testing.T) {
	for _, status := range []int{200, 404} {
		scenario(t, "with status "+strconv.Itoa(status), func(r *rig) {
			disk := r.watchStore()
			r.module("COMPUTE", "ASK", `SET OutputRoot.MQMD.CorrelId = InputLocalEnvironment.Destination.HTTP.RequestIdentifier;
			SET OutputRoot.MQMD.Persistence = 1; SET OutputRoot.XMLNSC.n = 21;`)
			r.flow("WEB", "IN HTTPINPUT URLPATH('/a') CLNTWAIT(60); N COMPUTE MODULE(ASK); OUT MQOUTPUT QNAME(F.IN); IN > N > OUT")
			bodies := r.queueBacklog(20, `IF n = 21 THEN SET OutputRoot = InputRoot;
			SET OutputLocalEnvironment.Destination.HTTP.ReplyStatusCode = `+strconv.Itoa(status)+`; PROPAGATE TO TERMINAL 'out1'; END IF;`,
				"N COMPUTE MODULE(M) CMPMODE(ALL); R HTTPREPLY; N.OUT1 > R")
			answered, awaitReply := make(chan struct{}), r.request("/a", "")
			go func() {
				awaitReply(status, "<n>21</n>")
				close(answered)
			}()
			disk.refuse.Store(true)
			r.mqsc("START FLOW(F)")
			r.logged("the commit of several messages has failed")
			select {
			case <-answered:
				r.Error("the client got a reply although the commit failed")
			default:
			}
			r.pass(2)
			<-answered
			r.want("O.OUT", append(bodies, "<n>21</n>")...)
		})
	}
}

func TestStopOfTheIdleSecondConnectionFailsNoMessage(t *testing.T) {
	scenario(t, "after a backlog", func(r *rig) {
		bodies := r.queueBacklog(20, "")
		r.mqsc("START FLOW(F)")
		r.want("O.OUT", bodies...)
		conns := regexp.MustCompile(`\sCONN\((\w+)\)`).FindAllStringSubmatch(r.mqsc("DISPLAY CONN(*) WHERE(APPLTAG EQ F)"), -1)
		r.mqsc("STOP CONN(" + conns[len(conns)-1][1] + "); ALTER QLOCAL(F.IN) GET(DISABLED)")
		for _, body := range bodies {
			r.send("F.IN", body)
		}
		r.mqsc("ALTER QLOCAL(F.IN) GET(ENABLED)")
		r.pass(60)
		r.want("O.OUT", bodies...)
		r.equal("backouts", r.counters()[2], 0)
	})
}

func TestReplyFindsARequestThatWaitsForItsCommit(t *testing.T) {
	scenario(t, "on one input queue", func(r *rig) {
		r.module("FILTER", "ISREPLY", "RETURN Root.MQMD.MsgType = 2;")
		r.module("COMPUTE", "PASS", "SET OutputRoot = InputRoot; SET OutputRoot.MQMD.Report = MQRO_PASS_CORREL_ID;")
		r.flow("F", strings.Replace(fanIn(0), "STEP > AGG", "STEP > F", 1), `F FILTER MODULE(ISREPLY); F.TRUE > AGG
			CTL AGGRCTL AGGRNAME(T); P COMPUTE MODULE(PASS); Q MQOUTPUT QNAME(R.A); A AGGRREQ FOLDER(A); F.FALSE > CTL > P > Q > A`)
		r.mqsc("STOP FLOW(F)")
		r.send("F.REPLY", "<Go/>", correlated(mqi.ID{1}))
		r.send("F.REPLY", replyBody("A"), correlated(mqi.ID{1}), func(md *mqi.MD) { md.MsgType = mqi.MQMT_REPLY })
		r.mqsc("START FLOW(F)")
		r.want("O.OUT", "A=a")
	})
}
