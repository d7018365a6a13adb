//go:build !race && !invariants

package programs

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// end is a queue manager at one end of the channels, with an application's connection.
type end struct {
	name string
	host *haHost
	conn *mq.Conn
}

// log returns the error log, without its line breaks.
func (e *end) log() string {
	text, _ := os.ReadFile(filepath.Join(e.host.data, e.name, "errors", "AMQERR01.LOG"))
	return strings.Join(strings.Fields(string(text)), " ")
}

// lane is a channel, and the messages that applications have sent through it.
type lane struct {
	from, to  *end
	link      *testnet.Link
	sent      []mq.ID
	delivered map[mq.ID]int
	failure   string // the error at its sending end after the switch
}

func (l *lane) channel() string { return l.from.name + "." + l.to.name }

// disaster is a forced switch of QM1, which has channels to and from P. Its operator does only what the programs print.
type disaster struct {
	t           *testing.T
	east, west  *region
	qm, partner *end
	out, in     *lane
	report      string
	meanwhile   func() // runs between the forced switch and the return of the link, unless it is nil
}

func newDisaster(t *testing.T, senderAttrs string) *disaster {
	const channels = `DEFINE QLOCAL(%[2]s) USAGE(XMITQ)
DEFINE CHANNEL(%[1]s.%[2]s) CHLTYPE(SDR) XMITQ(%[2]s) CONNAME('%[3]s') %[4]s SHORTTMR(0) SHORTRTY(999999)
DEFINE CHANNEL(%[2]s.%[1]s) CHLTYPE(RCVR)
DEFINE QREMOTE(TO.%[2]s) RNAME(Q) RQMNAME(%[2]s) DEFPSIST(YES)
`
	d := &disaster{t: t, qm: &end{name: "QM1"}, partner: &end{name: "P", host: newHAHosts(t)[0]}}
	d.east, d.west = newRegions(t, 1)
	addr := testnet.FreeAddr(t)
	d.out = &lane{from: d.qm, to: d.partner, link: testnet.NewLink(t, addr), delivered: map[mq.ID]int{}}
	d.in = &lane{from: d.partner, to: d.qm, link: testnet.NewLink(t, d.east.listeners[0]), delivered: map[mq.ID]int{}}
	d.west.start()
	d.east.start()
	d.partner.host.want(0, "", "qmgrd", "create", "P")
	d.east.ok(os.WriteFile(filepath.Join(d.partner.host.data, "P", "qm.ini"), []byte("Log:\n SegmentSize=1M\n"), 0o600))
	d.partner.host.want(0, "", "qmgrd", "start", "P", "--detach", "--listen", addr)
	d.qm.host = d.east.serving()
	d.mqsc(d.qm, fmt.Sprintf(channels, "QM1", "P", d.out.link.ConnName(), senderAttrs)+regionObjects)
	d.mqsc(d.partner, fmt.Sprintf(channels, "P", "QM1", d.in.link.ConnName()+","+testnet.ConnName(d.west.listeners[0]), senderAttrs)+regionObjects)
	var err error
	d.partner.conn, err = mq.Connect(t.Context(), mq.Options{Addr: addr, Channel: "APP"})
	d.east.ok(err)
	t.Cleanup(func() {
		if d.partner.conn.Close(); t.Failed() {
			t.Logf("sent: %s\nreceived: %s\n%s", d.out.failure, d.in.failure, d.report)
		}
	})
	d.qm.conn = d.east.connect()
	d.east.awaitCopy()
	return d
}

func (d *disaster) mqsc(e *end, script string) {
	d.t.Helper()
	if out, code := e.host.run(script+"\n", "runmqsc", e.name); code != 0 {
		d.t.Fatal(out)
	}
}

func (d *disaster) startChannels() {
	for _, l := range []*lane{d.out, d.in} {
		d.mqsc(l.from, "START CHANNEL("+l.channel()+")")
	}
}

// send puts messages in one unit of work.
func (d *disaster) send(l *lane, count, priority int) {
	d.t.Helper()
	for range count {
		m := mq.NewText(fmt.Sprint(l.channel(), " ", len(l.sent)))
		m.Priority = priority
		d.east.ok(l.from.conn.Put1(d.t.Context(), "TO."+l.to.name, m, mq.PutOptions{Syncpoint: true}))
		l.sent = append(l.sent, m.MsgID)
	}
	d.east.ok(l.from.conn.Commit(d.t.Context()))
}

// consume gets up to count of the messages that have arrived.
func (d *disaster) consume(l *lane, count int) {
	d.t.Helper()
	ctx := d.t.Context()
	q, err := l.to.conn.Open(ctx, "Q", mq.InputShared)
	d.east.ok(err)
	for range count {
		m, err := q.Get(ctx, mq.GetOptions{Syncpoint: true})
		if errors.Is(err, mq.NoMsgAvailable) {
			break
		}
		d.east.ok(err)
		l.delivered[m.MsgID]++
	}
	d.east.ok(l.to.conn.Commit(ctx), q.Close(ctx))
}

// awaitArrival waits until the last message that was sent is on its queue.
func (d *disaster) awaitArrival(l *lane) {
	d.t.Helper()
	ctx := d.t.Context()
	q, err := l.to.conn.Open(ctx, "Q", mq.BrowseMode)
	d.east.ok(err)
	testnet.Eventually(d.t, "a message through "+l.channel(), func() bool {
		for m, err := range q.Browse(ctx, mq.GetOptions{}) {
			if d.east.ok(err); m.MsgID == l.sent[len(l.sent)-1] {
				return true
			}
		}
		return false
	})
	d.east.ok(q.Close(ctx))
}

// awaitStatus waits until the saved status at the sending end matches a pattern.
func (d *disaster) awaitStatus(l *lane, pattern string) {
	d.t.Helper()
	testnet.Eventually(d.t, pattern, func() bool {
		out, _ := l.from.host.run("DISPLAY CHSTATUS("+l.channel()+") SAVED ALL\n", "runmqsc", l.from.name)
		return regexp.MustCompile(pattern).MatchString(out)
	})
}

// deliver sends one batch, and waits until the sender has its confirmation.
func (d *disaster) deliver(l *lane, count int) {
	d.t.Helper()
	d.send(l, count, 0)
	d.awaitStatus(l, fmt.Sprintf(`LSTSEQNO\(%d\)`, len(l.sent)))
}

// deliverInDoubt sends one batch that arrives, and whose confirmation is lost.
func (d *disaster) deliverInDoubt(l *lane, count int) {
	d.t.Helper()
	l.link.Mute(false, true)
	d.send(l, count, 0)
	d.awaitArrival(l)
}

func (l *lane) reconnect() {
	l.link.Heal()
	l.link.Drop()
}

func (d *disaster) cutReplication() { d.east.eachLink((*testnet.Link).Cut) }

// strike kills east, and follows the manual.
func (d *disaster) strike() {
	d.t.Helper()
	d.east.kill()
	d.in.link.Cut()
	d.out.reconnect()
	steps := d.west.recover("failover", "--accept-loss")
	d.qm.host, d.qm.conn = d.west.serving(), d.west.connect()
	for _, l := range []*lane{d.out, d.in} {
		l.from.host.run("START CHANNEL("+l.channel()+")\n", "runmqsc", l.from.name) // unless it runs already
		d.flush(l, steps)
	}
	if d.meanwhile != nil {
		d.meanwhile()
	}
	d.east.eachLink((*testnet.Link).Heal)
	d.east.start()
	diverged := false
	d.east.await("the other group", func(s *recovery.Status) bool {
		diverged = s.Status == recovery.Partitioned
		return s.Local.Role == history.Recovery && (diverged || s.InSync())
	})
	if diverged {
		export := d.t.TempDir()
		d.east.recover("rejoin", "-o", export)
		d.load(export)
	}
	d.flush(d.out, steps)
}

// flush passes a message through a channel, after all others. If the channel fails, it runs the steps that failover has printed.
func (d *disaster) flush(l *lane, steps string) {
	d.t.Helper()
	d.send(l, 1, 0)
	failure := regexp.MustCompile(`AMQ95(?:07|26)E: [Cc]hannel ` + regexp.QuoteMeta(l.channel()) + ` .*?(RESET|RESOLVE) CHANNEL`)
	testnet.Eventually(d.t, "a message through "+l.channel(), func() bool {
		if l.failure == "" {
			l.failure = failure.FindString(l.from.log())
			d.followSteps(l, steps)
		}
		d.consume(l, 1000)
		return l.delivered[l.sent[len(l.sent)-1]] > 0
	})
}

func (d *disaster) followSteps(l *lane, steps string) {
	d.t.Helper()
	if l.failure == "" {
		return
	}
	inDoubt, actions := strings.HasPrefix(l.failure, "AMQ9507E"), regexp.MustCompile(`ACTION\(\w+\)`).FindAllString(l.failure, -1)
	if inDoubt && (len(actions) != 1 || !strings.Contains(l.failure, "CURSEQNO is")) || !strings.Contains(l.failure, "LSTSEQNO is") {
		d.t.Fatalf("the error lacks the sequence numbers or one action: %s", l.failure)
	}
	if !strings.Contains(steps, "record the partner's DISPLAY CHSTATUS(name) SAVED ALL") {
		d.t.Fatalf("the steps do not keep the partner's status: %s", steps)
	}
	var script []string
	for _, step := range regexp.MustCompile(`(?m)^  (\w+) CHANNEL\(name\)`).FindAllStringSubmatch(steps, -1) {
		if command := step[1] + " CHANNEL(" + l.channel() + ")"; step[1] != "RESOLVE" {
			script = append(script, command)
		} else if inDoubt {
			script = append(script, command+" "+actions[0])
		}
	}
	d.mqsc(l.from, strings.Join(script, "\n"))
}

// submatch returns the first group of a pattern, or "".
func submatch(pattern, text string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// load applies to each file the rule that the report prints above it.
func (d *disaster) load(export string) {
	d.t.Helper()
	text, err := os.ReadFile(filepath.Join(export, "report.txt"))
	d.east.ok(err)
	d.report = string(text)
	rule := ""
	for line := range strings.Lines(d.report) {
		if strings.HasPrefix(line, "Exported") || strings.HasPrefix(line, "Set apart") {
			rule = ""
		}
		if !strings.HasPrefix(line, " ") {
			rule += line
		}
		value := func(keyword string) string { return submatch(` `+keyword+`\((.*?)\)`, line) }
		load, committed := false, strings.Contains(d.out.failure, "ACTION(COMMIT)")
		arrived := strings.Contains(rule, "only if its CURLUWID is the receiver's LSTLUWID") &&
			strings.Contains(d.qm.log()+d.partner.log(), "receiver's LSTLUWID is "+value("CURLUWID"))
		switch {
		case value("FILE") == "":
		case strings.HasPrefix(rule, "Exported"):
			load = true
		case strings.Contains(rule, "unless its batch has arrived"):
			load = !arrived
		case strings.Contains(rule, "only if you resolved the channel there with ACTION(COMMIT)."):
			load = committed
		case strings.Contains(rule, "only if you used ACTION(COMMIT) there and this batch has not arrived"):
			load = committed && !arrived
		case strings.Contains(rule, `AMQ8025I "backed out in-doubt batch" with this LSTLUWID`):
			load = !strings.Contains(d.partner.log(), "backed out in-doubt batch "+value("LSTLUWID"))
		default:
			d.t.Fatalf("no rule fits %s", line)
		}
		if load {
			d.qm.host.want(0, "", "dmpmqmsg", "-m", "QM1", "-f", filepath.Join(export, value("FILE")), "-o", value("QUEUE"))
		}
	}
}

// audit checks that each message was delivered, and more than once only if the report warns of that. It returns the number of repeats.
func (d *disaster) audit(l *lane) (repeats int) {
	d.t.Helper()
	d.consume(l, 1000)
	_, warned, _ := strings.Cut(d.report, "They may have been delivered twice.")
	for n, id := range l.sent {
		times := l.delivered[id]
		if times == 0 || times > 2 || times == 2 && !strings.Contains(warned, fmt.Sprintf("ID(%X)", id[:])) {
			d.t.Errorf("message %d through %s, %X, was delivered %d times", n, l.channel(), id[:], times)
		}
		repeats += max(times-1, 0)
	}
	if len(l.delivered) > len(l.sent) {
		d.t.Errorf("%s has delivered %d different messages, and %d were sent", l.channel(), len(l.delivered), len(l.sent))
	}
	return repeats
}

// wantExactlyOnce also checks the errors of the two channels, and the report.
func (d *disaster) wantExactlyOnce(out, in, report string) {
	d.t.Helper()
	if repeats := d.audit(d.out) + d.audit(d.in); repeats > 0 {
		d.t.Errorf("%d messages were repeated", repeats)
	}
	for _, c := range [][2]string{{out, d.out.failure}, {in, d.in.failure}, {report, d.report}} {
		if !regexp.MustCompile(c[0]).MatchString(c[1]) {
			d.t.Errorf("%s is missing", c[0])
		}
	}
}

func TestRecoveryForcedSwitchWithBatchesInDoubt(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("the partner is further on", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "BATCHSZ(3) BATCHINT(200)")
		d.startChannels()
		lanes := []*lane{d.out, d.in}
		for _, l := range lanes {
			d.deliver(l, 3)
			d.deliverInDoubt(l, 3)
		}
		d.east.awaitCopy()
		d.cutReplication()
		for _, l := range lanes {
			l.reconnect()
			d.deliver(l, 2)
			d.deliverInDoubt(l, 3)
		}
		d.strike()
		d.wantExactlyOnce(`CURSEQNO is 6, and the receiver's LSTSEQNO is 11.*ACTION\(COMMIT\)`,
			`CURSEQNO is 11, and the receiver's LSTSEQNO is 6.*ACTION\(BACKOUT\). It also lacks 2 earlier`,
			`(?s)MESSAGES\(2\) FILE\(Q.msgs\).*MESSAGES\(3\) FILE\(apart/in-doubt-P.msgs\) CHANNEL\(QM1.P\).*MESSAGES\(3\) FILE\(apart/received-Q.msgs\) CHANNEL\(P.QM1\)`)
		if !strings.Contains(d.qm.log(), "CURSEQNO is 11, and the receiver's LSTSEQNO is 6") {
			t.Error("the receiving end has not logged the partner's error")
		}
	})
	t.Run("without an error, and overtaken", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "BATCHSZ(2) BATCHINT(200)")
		d.startChannels()
		d.deliver(d.in, 1)
		d.deliver(d.out, 1)
		d.out.link.Mute(true, false)
		d.send(d.out, 2, 0)
		d.awaitStatus(d.out, `INDOUBT\(YES\)`)
		d.east.awaitCopy()
		d.cutReplication()
		d.deliverInDoubt(d.in, 2)
		d.overtakeBatchInDoubt()
		d.strike()
		d.wantExactlyOnce(`ACTION\(COMMIT\)`, `^$`, `(?s)MESSAGES\(2\) FILE\(apart/(backed-out|sent-again)-P.msgs\).*MESSAGES\(2\) FILE\(apart/received-Q.msgs\)`)
	})
	t.Run("overtaken after a restart", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "BATCHSZ(2) BATCHINT(200)")
		d.startChannels()
		d.deliver(d.out, 1)
		d.out.link.Mute(true, false)
		d.send(d.out, 2, 0)
		d.awaitStatus(d.out, `INDOUBT\(YES\)`)
		d.east.awaitCopy()
		d.cutReplication()
		d.east.kill()
		d.east.start()
		d.qm.host, d.qm.conn = d.east.serving(), d.east.connect()
		d.overtakeBatchInDoubt()
		d.strike()
		d.wantExactlyOnce(`ACTION\(COMMIT\)`, `^$`, `FILE\(apart/(backed-out|sent-again)-P.msgs\)`)
	})
	t.Run("both sites use the same numbers", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "")
		d.startChannels()
		d.deliver(d.out, 3)
		d.east.awaitCopy()
		d.cutReplication()
		d.out.link.Mute(true, false)
		d.send(d.out, 1, 0)
		d.awaitStatus(d.out, `INDOUBT\(YES\)`)
		old := *d.qm
		d.meanwhile = func() {
			d.awaitStatus(d.out, `LSTSEQNO\(4\)`)
			d.mqsc(d.qm, "STOP CHANNEL(QM1.P)")
			d.east.start()
			d.east.serving().run("START CHANNEL(QM1.P)\n", "runmqsc", "QM1") // unless it runs already
			testnet.Eventually(t, "the old site's error", func() bool {
				return strings.Contains(old.log(), "CURSEQNO is 4, and the receiver's LSTSEQNO is 4")
			})
			if log := old.log(); strings.Contains(log, "has arrived") || !strings.Contains(log, "At the old site of a forced switch, only run") {
				t.Error(log)
			}
			d.east.kill()
			d.mqsc(d.qm, "START CHANNEL(QM1.P)")
		}
		d.strike()
		d.wantExactlyOnce(`^$`, `^$`, `MESSAGES\(1\) FILE\(apart/in-doubt-P.msgs\)`)
	})
	t.Run("backed out and sent again", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "BATCHSZ(2) BATCHINT(200)")
		d.startChannels()
		d.deliver(d.out, 1)
		d.out.link.Mute(true, false)
		d.send(d.out, 2, 0)
		d.awaitStatus(d.out, `INDOUBT\(YES\)`)
		d.east.awaitCopy()
		d.cutReplication()
		d.mqsc(d.partner, "ALTER QLOCAL(Q) PUT(DISABLED)\nALTER CHANNEL(QM1.P) CHLTYPE(RCVR) MRRTY(999999) MRTMR(20)") // delays the confirmation
		d.out.reconnect()
		testnet.Eventually(t, "the backout", func() bool { return strings.Contains(d.qm.log(), "backed out in-doubt batch") })
		d.awaitStatus(d.out, `INDOUBT\(YES\)`)
		d.out.link.Mute(false, true)
		d.mqsc(d.partner, "ALTER QLOCAL(Q) PUT(ENABLED)")
		d.awaitArrival(d.out)
		d.strike()
		d.wantExactlyOnce(`ACTION\(COMMIT\)`, `^$`, `MESSAGES\(2\) FILE\(apart/sent-again-P.msgs\)`)
	})
	t.Run("arrived, with only a sequence error", func(t *testing.T) {
		t.Parallel()
		d := newDisaster(t, "BATCHSZ(2) BATCHINT(200)")
		d.startChannels()
		d.deliver(d.out, 1)
		d.east.awaitCopy()
		d.cutReplication()
		d.deliverInDoubt(d.out, 2)
		d.strike()
		d.wantExactlyOnce(`^AMQ9526E.*LSTLUWID is`, `^$`, `MESSAGES\(2\) FILE\(apart/in-doubt-P.msgs\)`)
	})
}

// traffic runs applications at both ends, and disturbs the channels.
func (d *disaster) traffic(r *rand.Rand, steps int, priorities bool) {
	for range steps {
		switch l := []*lane{d.out, d.in}[r.IntN(2)]; r.IntN(12) {
		case 0:
			toReceiver := r.IntN(3) == 0
			l.link.Mute(toReceiver, !toReceiver)
		case 1:
			l.reconnect()
		case 2, 3:
			d.consume(l, 1+r.IntN(6))
		case 4, 5:
			time.Sleep(time.Duration(r.IntN(80)) * time.Millisecond) // the copy is sent every 50 ms
		default:
			priority := 0
			if priorities {
				priority = r.IntN(3)
			}
			d.send(l, 1+r.IntN(8), priority)
		}
	}
}

func TestRecoveryForcedSwitchesAccountForEveryMessage(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	seeds, running := testnet.Rand(t), make(chan struct{}, 4) // most of a switch is spent waiting
	var all sync.WaitGroup
	for round := range testtier.Rounds(1, 50) {
		r := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint(round), func(t *testing.T) { forceSwitchUnderTraffic(t, r) })
		})
	}
	all.Wait()
}

func forceSwitchUnderTraffic(t *testing.T, r *rand.Rand) {
	d := newDisaster(t, fmt.Sprintf("BATCHSZ(%d)", []int{1, 3, 50}[r.IntN(3)]))
	priorities, startLate := r.IntN(4) == 0, r.IntN(8) == 0
	if !startLate {
		d.startChannels()
	}
	d.traffic(r, r.IntN(25), priorities)
	d.cutReplication()
	if startLate {
		d.startChannels()
	}
	d.traffic(r, r.IntN(30), priorities)
	d.strike()
	out, in := d.audit(d.out), d.audit(d.in)
	announced, _ := strconv.Atoi(submatch(`(?:also has|which repeats|receiver has) (\d+)`, d.out.failure))
	if out > announced && !priorities { // the count assumes that messages leave in the order of their puts
		t.Errorf("the partner got %d messages again, and the error announced %d", out, announced)
	}
	outcome := func(l *lane) string {
		return l.failure[:min(len(l.failure), 8)] + " " + submatch(`ACTION\((\w+)`, l.failure)
	}
	files := regexp.MustCompile(`FILE\(\S+\)`).FindAllString(d.report, -1)
	t.Logf("sent %d, repeated %d (%s); received %d, repeated %d (%s); %s", len(d.out.sent), out, outcome(d.out), len(d.in.sent), in, outcome(d.in), files)
}

// overtakeBatchInDoubt delivers two urgent messages with the sequence numbers of the outgoing batch in doubt, and cuts the channel.
func (d *disaster) overtakeBatchInDoubt() {
	d.send(d.out, 2, 9)
	d.mqsc(d.partner, "ALTER QLOCAL(Q) MAXDEPTH(3)\nALTER QMGR DEADQ(' ')") // only the urgent messages fit
	d.out.reconnect()
	d.qm.host.run("START CHANNEL(QM1.P)\n", "runmqsc", "QM1") // it may be running
	d.awaitStatus(d.out, `LSTSEQNO\(3\)`)
	d.out.link.Cut()
	d.mqsc(d.partner, "STOP CHANNEL(QM1.P) MODE(FORCE) STATUS(INACTIVE) IGNSTATE(YES)\nALTER QLOCAL(Q) MAXDEPTH(100)")
}

// publishQoS2 resumes an MQTT session, publishes one byte on the topic t with packet id 3, and leaves after the PUBREC.
func (d *disaster) publishQoS2(addr string, payload byte) {
	d.t.Helper()
	var conn net.Conn
	testnet.Eventually(d.t, "the MQTT channel", func() bool {
		conn, _ = net.Dial("tcp", addr)
		return conn != nil
	})
	defer conn.Close()
	d.east.ok(conn.SetDeadline(time.Now().Add(testnet.Timeout)))
	_, err := conn.Write(append([]byte("\x10\x0d\x00\x04MQTT\x04\x00\x00\x00\x00\x01p"+"\x34\x06\x00\x01t\x00\x03"), payload))
	d.east.ok(err)
	replies := make([]byte, 8)
	_, err = io.ReadFull(conn, replies)
	if err != nil || string(replies[3:]) != "\x00\x50\x02\x00\x03" {
		d.t.Fatalf("got %q and %v, want CONNACK and PUBREC", replies, err)
	}
}

func TestRecoveryForcedSwitchForgetsMQTTPacketIDs(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	d, addr := newDisaster(t, ""), testnet.FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	d.mqsc(d.qm, fmt.Sprintf(`DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(%s) MCAUSER('nobody')
SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('nobody') AUTHADD(PUB)
START CHANNEL(DEVICES) CHLTYPE(MQTT)
DEFINE QLOCAL(OUT)
DEFINE SUB(S) TOPICSTR('t') DEST(OUT) PSPROP(NONE)`, port))
	d.publishQoS2(addr, '1')
	d.east.awaitCopy()
	d.east.kill() // the client may have released the id since
	d.west.recover("failover", "--accept-loss")
	host := d.west.serving()
	d.publishQoS2(addr, '2')
	host.want(0, "1\n2\n", "qmgrd", "get", "QM1", "OUT")
}
