package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/cmd/internal/qload"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// endpoint is where a tool takes its messages from, or where it leaves them.
type endpoint int

const (
	aQueue      endpoint = iota // FROM or TO
	deadLetters                 // on FROM, for TO
	aStream                     // standard input or output
	aDump                       // the file "dump"
	nowhere
)

// batchedTool is a command that shares a commit or a round trip among messages. CONNECT stands for the flags of a client.
type batchedTool struct {
	name, line, stdin string
	from, to          endpoint
	copies            bool   // it leaves the messages on FROM
	skips             bool   // it goes on after a message that fails
	done              string // matches what it reports as done: a number as its group, or else one message each time
	blames            string // matches the report of the message that fails
	client            bool   // it uses only the MQ client protocol
}

const (
	repaired = `(?:Moved|Retried|Deleted|at least) (\d+)`
	written  = `Written - Files: +\d+ +Messages: +(\d+)`

	batchedCount = 450
	badMessage   = 230 // within a batch of every tool
)

var batchedTools = []batchedTool{
	{name: "runmqdlq", line: "runmqdlq FROM QM1", stdin: "WAIT(NO)\nACTION(RETRY)\n", from: deadLetters, skips: true, done: "put on TO",
		blames: `message 000002300+: the action at line 2 failed with reason 2030`},
	{name: "messages retry", line: "qmgrd messages retry QM1 FROM --all", from: deadLetters, skips: true, done: repaired,
		blames: `1 message: .*2030`},
	{name: "messages move", line: "qmgrd messages move QM1 FROM --to TO --all", done: repaired, blames: `(?s)Moved 229 .* 1 failed.*2030`},
	{name: "messages delete", line: "qmgrd messages delete QM1 FROM --all", to: nowhere, done: repaired},
	{name: "MOVE QLOCAL", line: "runmqsc QM1", stdin: "MOVE QLOCAL(FROM) QSGDISP TOQLOCAL(TO)\n",
		done: `(?i)moved(?: from FROM to TO)?: (\d+)`, blames: `2030`},
	{name: "dmpmqmsg load", line: "dmpmqmsg -m QM1 -f dump -o TO", from: aDump, done: written, client: true,
		blames: `(?s)Messages: +230 .*message 230: .*2030.*-r 201\.\.`},
	{name: "dmpmqmsg move", line: "dmpmqmsg -m QM1 -I FROM -o TO", done: written, client: true,
		blames: `(?s)Messages: +230 .*message 230: .*2030`},
	{name: "dmpmqmsg copy", line: "dmpmqmsg -c -m QM1 -i FROM -f stdout -dA", to: aStream, copies: true, done: written, client: true,
		blames: `(?s)Messages: +229 .*2218.*-r 201\.\.`},
	{name: "put connect", line: "qmgrd put QM1 TO --json CONNECT", from: aStream, done: "messageId", client: true,
		blames: `2030.*accepted before the error: 229 messages`},
	{name: "publish connect", line: "qmgrd publish QM1 to --persistent --json CONNECT", from: aStream, done: "messageId", client: true,
		blames: `2502.*accepted before the error: 229 messages`},
	{name: "get connect", line: "qmgrd get QM1 FROM CONNECT", to: aStream, client: true, blames: `2218`},
	{name: "browse connect", line: "qmgrd browse QM1 FROM CONNECT", to: aStream, copies: true, client: true, blames: `2218`},
	{name: "put", line: "qmgrd put QM1 TO --json", from: aStream, done: "messageId",
		blames: `2030.*accepted before the error: 229 messages`},
	{name: "get", line: "qmgrd get QM1 FROM", to: aStream},
}

// batchFaults each run one tool. A fault that cannot happen to a tool has no subtest for it.
var batchFaults = []struct {
	name    string
	long    bool
	applies func(batchedTool) bool
	run     func(*batchRun)
}{
	{"full destination", false, func(b batchedTool) bool { return b.to != nowhere }, (*batchRun).fullDestination},
	{"low MAXUMSGS", false, func(batchedTool) bool { return true }, (*batchRun).lowMaxUncommitted},
	{"failing message", false, func(b batchedTool) bool { return b.blames != "" }, (*batchRun).failingMessage},
	{"overtaken consumer", true, func(b batchedTool) bool { return b.to == aQueue }, (*batchRun).overtakenConsumer},
	{"tool killed", true, func(batchedTool) bool { return true }, func(b *batchRun) { b.kill(false) }},
	{"queue manager killed", true, func(batchedTool) bool { return true }, func(b *batchRun) { b.kill(true) }},
}

func TestBatchedToolsKeepEveryMessage(t *testing.T) {
	runBatchedTools(t, batchPlace{}, false)
}

func TestBatchedToolsKeepEveryMessageEverywhere(t *testing.T) {
	testtier.Long(t)
	t.Run("private", func(t *testing.T) { runBatchedTools(t, batchPlace{}, true) })
	t.Run("shared", func(t *testing.T) {
		runBatchedTools(t, batchPlace{shared: true}, false)
		runBatchedTools(t, batchPlace{shared: true}, true)
	})
	t.Run("last release", func(t *testing.T) {
		runBatchedTools(t, batchPlace{server: testnet.Released(t, testnet.PreviousRelease)}, false)
	})
}

type batchPlace struct {
	shared bool
	server string // in place of this build's qmgrd
}

func runBatchedTools(t *testing.T, place batchPlace, long bool) {
	for _, fault := range batchFaults {
		if fault.long != long {
			continue
		}
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			rig := newBatchRig(t, place)
			for _, tool := range batchedTools {
				if fault.applies(tool) && (tool.client || place.server == "") {
					t.Run(tool.name, func(t *testing.T) {
						b := &batchRun{batchRig: rig, batchedTool: tool}
						b.t = t
						fault.run(b)
					})
				}
			}
		})
	}
}

type batchRig struct {
	remoteRig
	batchPlace
	address     string // of the listener
	connect     string // the flags
	disposition string // of FROM and TO
}

func newBatchRig(t *testing.T, place batchPlace) batchRig {
	address := testnet.FreeAddr(t)
	_, port, _ := strings.Cut(address, ":")
	r := batchRig{batchPlace: place, address: address, connect: "--channel APP --connect " + address,
		remoteRig: remoteRig{t: t, data: t.TempDir(), home: t.TempDir(), program: place.server}}
	r.env = []string{"MQSERVER=APP/TCP/127.0.0.1(" + port + ")"}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	create, structure, attributes := "qmgrd create QM1", "", "DEFPSIST(YES) MAXDEPTH(999999)"
	if place.shared {
		create += " --qsg GRP --group-listen " + testnet.FreeAddr(t)
		structure, r.disposition = "DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)\n", "QSGDISP(SHARED)"
		attributes += " QSGDISP(SHARED) CFSTRUCT(APP)"
	}
	r.must(create, "")
	r.must("qmgrd start QM1 --detach", "")
	r.program = ""
	r.mqsc(structure + "DEFINE QLOCAL(FROM) " + attributes + "\nDEFINE QLOCAL(TO) " + attributes + `
DEFINE TOPIC(TO) TOPICSTR('to') USEDLQ(NO)
DEFINE SUB(TO) TOPICSTR('to') DEST(TO)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('mqm')
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ')
REFRESH SECURITY TYPE(CONNAUTH)
DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(` + port + `) CONTROL(QMGR)
START LISTENER(L)`)
	return r
}

// batchRun is one tool under one fault. Its messages are numbered from 1.
type batchRun struct {
	batchRig
	batchedTool
	count    int
	input    string
	consumed []int // from TO, by another program

	outcome         // of the tool
	arrived, stayed []int
}

// prepare resets the queue manager, creates count messages, of which one may be long, and then runs a script.
func (b *batchRun) prepare(count, long int, script string) {
	b.mqsc(strings.ReplaceAll(`CLEAR QLOCAL(FROM) QSGDISP
CLEAR QLOCAL(TO) QSGDISP
ALTER QLOCAL(TO) QSGDISP MAXDEPTH(999999) MAXMSGL(100000)
ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MAXMSGL(100000)
ALTER QMGR MAXUMSGS(10000)`, "QSGDISP", b.disposition))
	header := "A FMT MQSTR\n"
	if b.from == deadLetters {
		md := mqi.DefaultMD()
		_, dlh := xmitq.Bury(&md, xmitq.DeadLetter{Reason: mqi.MQRC_Q_FULL, DestQName: "TO", DestQMgrName: "QM1"}, 1208)
		header = fmt.Sprintf("A CCS 1208\nA FMT MQDEAD\nX %X\n", dlh)
	}
	var lines, dump strings.Builder
	for n := 1; n <= count; n++ {
		body := fmt.Sprintf("<<%d>>", n)
		if n == long {
			body += strings.Repeat(".", 50_000)
		}
		fmt.Fprintln(&lines, body)
		fmt.Fprintf(&dump, "A MSI %08d\n%sS \"%s\"\n", n, header, body)
	}
	b.count, b.input = count, strings.ReplaceAll(b.stdin, "QSGDISP", b.disposition)
	b.write("dump", dump.String())
	switch b.from {
	case aStream:
		b.input = lines.String()
	case aQueue, deadLetters:
		b.must("dmpmqmsg -m QM1 -f dump -o FROM", "")
	}
	if script != "" {
		b.mqsc(strings.ReplaceAll(script, "QSGDISP", b.disposition))
	}
}

func (b *batchRun) outputFile() string { return filepath.Join(b.home, "output") }

// begin starts the tool. If it prints messages, they go to the named file.
func (b *batchRun) begin(output string) *runningCommand {
	c := &runningCommand{Cmd: b.command(strings.Replace(b.line, "CONNECT", b.connect, 1))}
	c.Stdin, c.Stdout, c.Stderr = strings.NewReader(b.input), &c.stdout, &c.stderr
	b.write("output", "")
	if b.to == aStream {
		file, err := os.OpenFile(output, os.O_WRONLY, 0)
		if err != nil {
			b.t.Fatal(err)
		}
		defer file.Close()
		c.Stdout = file
	}
	if err := c.Start(); err != nil {
		b.t.Fatal(err)
	}
	return c
}

var messageNumber = regexp.MustCompile(`<<(\d+)>>`)

func numbersIn(text string) (numbers []int) {
	for _, match := range messageNumber.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.Atoi(match[1])
		numbers = append(numbers, n)
	}
	return numbers
}

// span returns the numbers from first to last.
func span(first, last int) (numbers []int) {
	for n := first; n <= last; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}

// check finds the messages, and checks what must hold under every fault. A kill can come between a commit and its report, and
// between printing a message and removing it.
func (b *batchRun) check(got outcome, killed bool) {
	b.t.Helper()
	b.outcome = got
	if b.from == aQueue || b.from == deadLetters {
		b.stayed = numbersIn(b.must("qmgrd browse QM1 FROM", ""))
	}
	switch b.to {
	case aQueue:
		b.arrived = append(b.consumed, numbersIn(b.must("qmgrd browse QM1 TO", ""))...)
	case aStream:
		printed, _ := os.ReadFile(b.outputFile())
		b.arrived = numbersIn(string(printed))
	case nowhere:
		b.arrived = span(1, b.count-len(b.stayed))
	}
	b.want("the order is kept", slices.IsSorted(b.arrived) && slices.IsSorted(b.stayed))
	b.want("none is left out or repeated", b.skips && !killed || slices.Equal(b.arrived, span(1, len(b.arrived))))
	switch removed := b.count - len(b.stayed); {
	case b.from == aStream || b.from == aDump:
	case b.copies:
		b.want("all stay", slices.Equal(b.stayed, span(1, b.count)))
	case b.to == aStream && killed:
		b.want("only printed messages are removed", slices.Equal(b.stayed, span(removed+1, b.count)) && removed <= len(b.arrived))
	default:
		b.want("each is in one place", slices.Equal(slices.Sorted(slices.Values(slices.Concat(b.arrived, b.stayed))), span(1, b.count)))
	}
	if b.done != "" {
		inexact := killed || b.to == aStream && got.code != 0 // a file may have the start of a further batch
		b.want("it reports what is committed", b.reported() == len(b.arrived) || inexact && b.reported() < len(b.arrived))
	}
	b.want("it succeeds only with all messages", got.code != 0 || len(b.arrived) == b.count || b.name == "runmqdlq" && !killed)
}

func (b *batchRun) reported() int {
	matches := regexp.MustCompile(b.done).FindAllStringSubmatch(b.String(), -1)
	if len(matches) == 0 || len(matches[0]) == 1 {
		return len(matches)
	}
	n, _ := strconv.Atoi(matches[0][1])
	return n
}

func (b *batchRun) want(what string, holds bool) {
	b.t.Helper()
	if !holds {
		b.t.Errorf("want: %s; of %d, %d arrived and %d stayed; exit code %d\n%.500s\n%.1000s", what, b.count, len(b.arrived), len(b.stayed),
			b.code, b.stdout, b.stderr)
	}
}

func (b *batchRun) says(pattern string) bool {
	return regexp.MustCompile(pattern).MatchString(b.String())
}

// committedBefore returns how many messages arrive if number n fails. dmpmqmsg backs out its whole unit of work.
func (b *batchRun) committedBefore(n int) int {
	if b.done == written {
		return (n - 1) / 200 * 200
	}
	return n - 1
}

func (b *batchRun) fullDestination() {
	b.prepare(batchedCount, 0, fmt.Sprintf("ALTER QLOCAL(TO) QSGDISP MAXDEPTH(%d)", badMessage-1))
	b.check(b.begin("/dev/full").wait(), false)
	if b.to == aStream {
		b.want("none is removed", len(b.stayed) == b.count && b.says("no space left"))
		return
	}
	if b.name == "MOVE QLOCAL" { // it checks first
		b.want("it is refused", len(b.arrived) == 0 && b.says("no room for 450"))
		return
	}
	b.want("the queue is filled", slices.Equal(b.arrived, span(1, b.committedBefore(badMessage))) && b.says("2053|2502"))
	b.want("the message is named", b.done != written || b.says("message 230: "))
}

func (b *batchRun) lowMaxUncommitted() {
	b.prepare(batchedCount, 0, "ALTER QMGR MAXUMSGS(7)")
	if b.done == written && !b.copies { // its units of work are the user's choice
		b.check(b.begin("").wait(), false)
		b.want("advice", b.code == 71 && len(b.arrived) == 0 && b.says("2024.*commit more often with -t"))
		b.line += " -t 3"
	}
	b.check(b.begin(b.outputFile()).wait(), false)
	b.want("all arrive", b.code == 0 && len(b.arrived) == b.count)
}

func (b *batchRun) failingMessage() {
	limit := "ALTER QLOCAL(TO) QSGDISP MAXMSGL(40000)"
	if b.to == aStream {
		limit = "ALTER CHANNEL(APP) CHLTYPE(SVRCONN) MAXMSGL(40000)"
	}
	b.prepare(batchedCount, badMessage, limit)
	b.check(b.begin(b.outputFile()).wait(), false)
	b.want("the message is named", b.says(b.blames))
	switch {
	case b.skips:
		b.want("only that message stays", slices.Equal(b.stayed, []int{badMessage}))
	case b.done == written && b.copies:
		b.want("it stops at that message", b.reported() == 200 && len(b.arrived) < badMessage)
	default:
		b.want("it stops at that message", len(b.arrived) == b.committedBefore(badMessage))
	}
}

// manyMessages keep a tool busy for a moment.
func (b *batchRun) manyMessages() int {
	if b.shared {
		return 1000
	}
	return 4000
}

// overtakenConsumer lets puts fail and succeed in turn. On a busy machine the consumer may be too slow, so the tool may fail.
func (b *batchRun) overtakenConsumer() {
	b.prepare(b.manyMessages(), 0, "ALTER QLOCAL(TO) QSGDISP MAXDEPTH(250)")
	consumer := b.start(b.command(fmt.Sprint("qmgrd get QM1 TO --wait 1 --count ", b.count)))
	got := b.begin("").wait()
	b.consumed = numbersIn(consumer.wait().stdout)
	b.check(got, false)
}

func (b *batchRun) hasBegun() bool {
	const longestUnit = 200 // CURDEPTH counts uncommitted work too
	switch b.to {
	case aStream:
		info, err := os.Stat(b.outputFile())
		return err == nil && info.Size() > 0
	case nowhere:
		return b.queueDepth("FROM") < b.count-longestUnit
	}
	return b.queueDepth("TO") > longestUnit
}

func (b *batchRun) queueDepth(name string) int {
	shown := regexp.MustCompile(`CURDEPTH\((\d+)\)`).FindStringSubmatch(b.mqsc("DISPLAY QSTATUS(" + name + ") CURDEPTH"))
	depth, _ := strconv.Atoi(shown[1])
	return depth
}

// kill repeats the run with more messages until the kill interrupts the tool.
func (b *batchRun) kill(manager bool) {
	for count := b.manyMessages(); count < 600_000; count *= 2 {
		b.prepare(count, 0, "")
		tool := b.begin(b.outputFile())
		testnet.Eventually(b.t, "the first batch", b.hasBegun)
		if manager {
			testnet.KillAll(b.data)
		} else {
			_ = tool.Process.Kill() // it may have ended
		}
		got := tool.wait()
		if manager {
			testnet.Eventually(b.t, "a restart", func() bool { return b.run("qmgrd start QM1 --detach", "").code == 0 })
			testnet.Eventually(b.t, "the group", func() bool { return b.run("qmgrd messages count QM1 FROM", "").code == 0 })
		}
		testnet.Eventually(b.t, "the end of the connection", func() bool {
			status := b.run("runmqsc QM1", "DISPLAY QSTATUS(FROM) ALL\nDISPLAY QSTATUS(TO) ALL\n").stdout
			return strings.Count(status, "IPPROCS(0)") == 2 && strings.Count(status, "UNCOM(NO)") == 2 &&
				strings.Count(status, "OPPROCS(0)") == 2
		})
		b.check(got, true)
		if manager {
			b.checkDoubt()
		}
		if got.code != 0 && len(b.arrived) > 0 && len(b.arrived) < count {
			return
		}
	}
	b.t.Fatal("the tool was never interrupted")
}

// checkDoubt checks that put, get and dmpmqmsg name each message whose outcome they do not know.
func (b *batchRun) checkDoubt() {
	var first, last int
	if named := regexp.MustCompile(`messages? (\d+)(?: to (\d+))? of the (in|out)put`).FindStringSubmatch(b.stderr); named != nil {
		first, _ = strconv.Atoi(named[1])
		last, _ = strconv.Atoi(cmp.Or(named[2], named[1]))
	}
	from, to := 1, 0 // the messages that a user who believes the report would get twice
	switch {
	case b.from == aStream, b.done == written && b.to == aQueue:
		from, to = b.reported()+1, len(b.arrived)
	case b.to == aStream && !b.copies:
		from, to = b.count-len(b.stayed)+1, len(b.arrived)
	}
	b.want("it names the messages in doubt", from > to || first <= from && to <= last)
}

// A refused publication looks like a full queue, and later ones are accepted. So there is always a gap, whose cause the backout removes.
func TestTransferRepeatsAUnitOfWorkWithAGap(t *testing.T) {
	testtier.Long(t)
	rig := newBatchRig(t, batchPlace{})
	rig.mqsc("DEFINE QALIAS(PUBLISH) TARGTYPE(TOPIC) TARGET(TO)")
	for _, connections := range []int{1, 2} {
		t.Run(fmt.Sprint(connections, " connections"), func(t *testing.T) {
			b, ctx, backouts := &batchRun{batchRig: rig}, t.Context(), 0
			b.t = t
			b.prepare(batchedCount, badMessage+64, "ALTER QLOCAL(TO) MAXMSGL(40000)") // beyond the first puts of its unit of work
			var conns []*mq.Conn
			for range connections {
				conn, err := mq.Connect(ctx, mq.Options{Addr: rig.address, Channel: "APP"})
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				conns = append(conns, conn)
			}
			in, out := conns[0], conns[connections-1]
			from, fromErr := in.Open(ctx, "FROM", mq.Input)
			to, toErr := out.Open(ctx, "PUBLISH", mq.Output)
			if err := cmp.Or(fromErr, toErr); err != nil {
				t.Fatal(err)
			}
			move := qload.Transfer{FromQueue: from, Remove: true, ToQueues: []*mq.Queue{to}, Batch: 200, OneConnection: in == out,
				Commit: func() error { return cmp.Or(out.Commit(ctx), in.Commit(ctx)) },
				Backout: func() error {
					backouts++
					b.mqsc("ALTER QLOCAL(TO) MAXMSGL(100000)")
					return out.Backout(ctx)
				}}
			if err := move.Run(ctx); err != nil || backouts != 1 || move.Read != move.Written || move.Read.Messages != batchedCount {
				t.Errorf("read %v and wrote %v with %d backouts: %v", move.Read, move.Written, backouts, err)
			}
			b.check(outcome{}, false)
		})
	}
}

func TestPipedPutDeliversEachLineBeforeTheNext(t *testing.T) {
	r := newBatchRig(t, batchPlace{})
	lines := []string{"qmgrd put QM1 TO", "qmgrd put QM1 TO " + r.connect, "qmgrd publish QM1 to " + r.connect, "amqsputc TO QM1"}
	for _, line := range lines {
		cmd := r.command(line)
		input, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		put := r.start(cmd)
		for _, step := range []struct{ write, arrives string }{{"one\n", "one\n"}, {"two\nthr", "two\n"}, {"ee\n", "three\n"}} {
			fmt.Fprint(input, step.write)
			if got := r.must("qmgrd get QM1 TO --count 1 --wait 30", ""); got != step.arrives {
				t.Errorf("%s: %q arrived after %q", line, got, step.write)
			}
		}
		input.Close()
		if got := put.wait(); got.code != 0 {
			t.Errorf("%s: %v", line, got)
		}
	}
}

func TestGetRemovesLittleForAReaderThatTakesOneLine(t *testing.T) {
	b := &batchRun{batchRig: newBatchRig(t, batchPlace{})}
	b.prepare(batchedCount, 0, "")
	get := b.command("qmgrd get QM1 FROM " + b.connect)
	output, err := get.StdoutPipe()
	if err = cmp.Or(err, get.Start()); err != nil {
		t.Fatal(err)
	}
	_, err = output.Read(make([]byte, 1<<16)) // as head does
	output.Close()
	_ = get.Wait() // its pipe is broken
	testnet.Eventually(t, "the end of the connection", func() bool {
		return strings.Contains(b.mqsc("DISPLAY QSTATUS(FROM) ALL"), "IPPROCS(0)")
	})
	if removed := batchedCount - b.queueDepth("FROM"); err != nil || removed > api.AckEvery {
		t.Errorf("it removed %d messages: %v", removed, err)
	}
}
