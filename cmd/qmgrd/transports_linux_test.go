package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// addNginx adds the context @nginx, which passes through nginx with its default settings. It returns the master process.
func (r *remoteRig) addNginx(t *testing.T) *os.Process {
	program, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("nginx is not installed")
	}
	cert, address := authtest.NewCA(t).Issue("gateway", nil), testnet.FreeAddr(t)
	sameUser := ""
	if os.Geteuid() == 0 { // or the workers could not reach the test's directory
		sameUser = "user root;"
	}
	r.write("gateway.pem", cert.PEM)
	r.write("nginx.conf", fmt.Sprintf(`daemon off; %s pid nginx.pid; events {}
http { access_log off; ssl_certificate gateway.pem; ssl_certificate_key gateway.pem;
client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;
server { listen %s ssl; location / { proxy_pass https://%s; } } }`, sameUser, address, r.https))
	cmd := exec.CommandContext(t.Context(), program, "-p", r.home, "-e", "stderr", "-c", "nginx.conf")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // the master ends its workers
	nginx := r.start(cmd)
	t.Cleanup(func() { t.Log(nginx.wait().stderr) })
	testnet.Eventually(t, "nginx", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	r.must(fmt.Sprintf("qmgrd context add nginx --url %s --user ops --password-file password --fingerprint %s", address,
		tlsconfig.Fingerprint(&cert.Certificate)), "")
	return cmd.Process
}

// everyKind is a file for dmpmqmsg with a plain, a grouped, a segmented, an EBCDIC and an empty message.
const everyKind = `A FMT MQSTR
S "plain"
A VER 2
A GRP 4731
A MSF 8
A FMT MQSTR
S "grouped"
A VER 2
A MSI 4D32
A GRP 4732
A MSF 2
A FMT MQSTR
S "seg"
A VER 2
A MSI 4D32
A GRP 4732
A OFF 3
A MSF 6
A FMT MQSTR
S "ment"
A VER 2
A MSI 4D33
A GRP 00
A OFF 0
A MSF 0
A CCS 500
A FMT MQSTR
X C1C2C3
A CCS 1208
A FMT MQSTR
S ""
`

const everyKindPrinted = "plain\ngrouped\nseg\nment\n\xc1\xc2\xc3\n\njms\n"

// everyKindDead is everyKind as dead letters for Q.
func everyKindDead() string {
	return regexp.MustCompile(`(A CCS \d+\n)?A FMT MQSTR\n`).ReplaceAllStringFunc(everyKind, func(lines string) string {
		md := mqi.DefaultMD()
		if md.Format, md.CodedCharSetID = mqi.MQFMT_STRING, 1208; strings.Contains(lines, "CCS 500") {
			md.CodedCharSetID = 500
		}
		_, header := xmitq.Bury(&md, xmitq.DeadLetter{Reason: mqi.MQRC_PUT_INHIBITED, DestQName: "Q", DestQMgrName: "QM1"}, 1208)
		return fmt.Sprintf("A CCS 1208\nA FMT MQDEAD\nX %X\n", header)
	})
}

// messagingCommands run with every kind of message on Q, which a JMS message follows. left is what browse then prints.
var messagingCommands = []struct {
	line, stdin, shows, left string
	code                     int
	dead                     bool // the messages are on DLQ instead, as dead letters for Q
	notAsClient              bool // it is refused with --connect
}{
	{line: "browse QM Q", shows: everyKindPrinted, left: everyKindPrinted},
	{line: "browse QM Q --json", shows: `"msgFlags":8`, left: everyKindPrinted},
	{line: "browse QM Q --decode", shows: "grouped", left: everyKindPrinted},
	{line: "get QM Q", shows: everyKindPrinted},
	{line: "get QM Q --json", shows: `"colour":"red"`},
	{line: "get QM Q --raw", shows: "\nRFH "},
	{line: "get QM Q --file --count 4", shows: "plaingroupedsegment", left: "\xc1\xc2\xc3\n\njms\n"},
	{line: "get QM Q --count 8", shows: everyKindPrinted, code: 10},
	{line: "get QM Q --correlid 01", left: everyKindPrinted},
	{line: "get QM Q --correlid 00", shows: everyKindPrinted},
	{line: "get QM Q --msgid 4d32", shows: "seg\nment\n", left: "plain\ngrouped\n\xc1\xc2\xc3\n\njms\n"},
	{line: "get QM Q --selector colour='red'", shows: "jms\n", left: strings.TrimSuffix(everyKindPrinted, "jms\n")},
	{line: "browse QM Q --selector Root.MQMD.MsgFlags>0", shows: "grouped\nseg\nment\n", left: everyKindPrinted},
	{line: "get QM Q --older-than 1d", left: everyKindPrinted},
	{line: "get QM Q --newer-than 1d", shows: "jms\n", left: strings.TrimSuffix(everyKindPrinted, "jms\n")},
	{line: "get QM Q --text E", shows: "grouped\nseg\nment\njms\n", left: "plain\n\xc1\xc2\xc3\n\n", notAsClient: true},
	{line: "browse QM Q --text abc", shows: "\xc1\xc2\xc3\n", left: everyKindPrinted, notAsClient: true},
	{line: "get QM DLQ --reason 2051 --json", shows: `"format":"MQDEAD"`, dead: true, notAsClient: true},
	{line: "browse QM DLQ --destination Q --decode", shows: "grouped", dead: true, notAsClient: true},
	{line: "messages count QM Q", shows: "7 messages on Q.\n", left: everyKindPrinted, notAsClient: true},
	{line: "messages count QM DLQ --json", shows: `"reason":2051,"queue":"Q","qmgr":"QM1","count":7`, dead: true, notAsClient: true},
	{line: "messages move QM Q --to DLQ --all", shows: "Moved 7 messages", notAsClient: true},
	{line: "messages move QM Q --to DLQ --all --dry-run", shows: "Would move 7", left: everyKindPrinted, notAsClient: true},
	{line: "messages move QM Q --to DLQ --msgid 4d32", shows: "Moved 2", left: "plain\ngrouped\n\xc1\xc2\xc3\n\njms\n", notAsClient: true},
	{line: "messages retry QM DLQ --reason MQRC_PUT_INHIBITED --destination Q@QM1", shows: "Retried 7", left: everyKindPrinted, dead: true,
		notAsClient: true},
	{line: "messages retry QM DLQ --selector colour='red' --newer-than 1d", shows: "Retried 1", left: "jms\n", dead: true, notAsClient: true},
	{line: "messages retry QM Q --all", shows: "7 failed", code: 10, left: everyKindPrinted, notAsClient: true},
	{line: "messages delete QM Q --text abc", shows: "Deleted 1", left: "plain\ngrouped\nseg\nment\n\njms\n", notAsClient: true},
	{line: "messages delete QM Q --correlid 00", shows: "Deleted 7", notAsClient: true},
	{line: "get QM NONE", code: 10, left: everyKindPrinted},
	{line: "put QM Q --json --priority 0 --persistent", stdin: "a\n\nb\n", shows: "messageId", left: everyKindPrinted + "a\n\nb\n"},
	{line: "put QM Q --property JMSType=t --property n:int=1 a", left: everyKindPrinted + "a\n"},
	{line: "put QM Q --file", stdin: strings.Repeat("\xff", 2<<20), left: everyKindPrinted + strings.Repeat("\xff", 2<<20) + "\n"},
	{line: "put QM Q", stdin: strings.Repeat("a\n", 5), code: 10, left: everyKindPrinted + "a\na\na\n"},
	{line: "publish QM to/q", stdin: "a\n\n", left: everyKindPrinted + "a\n\n"},
	{line: "subscribe QM retained --count 1", shows: "news\n", left: everyKindPrinted},
	{line: "subscribe QM retained --count 2 --wait 0.01 --json", shows: `"MQIsRetained":true`, code: 10, left: everyKindPrinted},
	{line: "request QM ECHO --wait 60", stdin: "a\n\nb\n", shows: "a\n\nb\n", left: everyKindPrinted},
}

// perRun matches what differs between two runs, or names the caller.
var perRun = regexp.MustCompile(`[0-9a-fA-F]{48,64}|"(putDate|putTime|userIdentifier|putApplType)":"?[\w.-]*|Put(Date|Time): .*`)

func TestMessagingCommandsAgreeOverEveryTransport(t *testing.T) {
	testtier.Long(t)
	r, ways := newConsumerRig(t)
	r.addGateway(unchanged)
	r.mqsc("ALTER QLOCAL(Q) MAXDEPTH(10)\nDEFINE SUB(S) TOPICSTR('to/q') DEST(Q)")
	r.must("qmgrd publish QM1 retained news --retain", "")
	r.write("kinds", everyKind)
	r.must("dmpmqmsg -m QM1 -f kinds -o Q", "")
	r.must("qmgrd put QM1 Q jms --property JMSType=t --property colour=red", "")
	r.must("dmpmqmsg -m QM1 -I Q -f all", "")
	r.mqsc("DEFINE QLOCAL(DLQ)\nALTER QMGR DEADQ(DLQ)\nALTER QLOCAL(Q) PUT(DISABLED)")
	r.write("kinds", everyKindDead())
	r.must("dmpmqmsg -m QM1 -f kinds -o DLQ", "")
	r.must("qmgrd publish QM1 to/q jms --property JMSType=t --property colour=red", "")
	r.must("dmpmqmsg -m QM1 -I DLQ -f dead", "")
	r.mqsc("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(Q) PUT(ENABLED)")
	local := map[int]string{}
	for _, way := range append(ways, "@gw", "@nginx") {
		t.Run(way, func(t *testing.T) {
			if way == "@nginx" {
				r.addNginx(t)
			}
			for i, c := range messagingCommands {
				r.must("dmpmqmsg -m QM1 "+map[bool]string{false: "-f all -o Q", true: "-f dead -o DLQ"}[c.dead], "")
				got := r.run("qmgrd "+strings.Replace(c.line, "QM", way, 1), c.stdin)
				descriptors := r.must("qmgrd browse QM1 Q --json", "")
				left, dead := r.must("qmgrd get QM1 Q", ""), r.must("qmgrd get QM1 DLQ --json", "")
				if c.notAsClient && strings.Contains(way, "--connect") {
					if got.code != 20 || !strings.Contains(got.stderr, "docs/remote.md") || strings.Count(descriptors+dead, "\n") != 7 {
						t.Errorf("%s should be refused: %v", c.line, got)
					}
					continue
				}
				if got.code != c.code || !strings.Contains(got.stdout, c.shows) || left != c.left {
					t.Errorf("%s: %.2000v\nleft %.200q", c.line, got, left)
				}
				seen := perRun.ReplaceAllString(got.stdout+descriptors+dead, "")
				if way == "QM1" {
					local[i] = seen
				} else if seen != local[i] {
					t.Errorf("%s\nlocal: %.5000q\nhere:  %.5000q", c.line, local[i], seen)
				}
			}
		})
	}
}

func TestOtherCommandsWorkThroughNginx(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.addNginx(t)
	r.furnish()
	for _, c := range remoteCommands {
		if got := r.runOn("@nginx", c); got.code != c.code || !strings.Contains(got.String(), c.shows) {
			t.Errorf("%s should show %q and exit with %d: %v", c.line, c.shows, c.code, got)
		}
	}
}

func numberedLines(count, size int) string {
	var lines strings.Builder
	for i := range count {
		fmt.Fprintf(&lines, "%0*d\n", size, i)
	}
	return lines.String()
}

// The link passes a part of the replies, and then nothing, but stays open.
func TestStalledLinkEndsACommandAndItsLocks(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r, all := newRemoteRig(t), numberedLines(1000, 1000)
	r.patience = 10 * time.Minute
	r.mqsc("DEFINE QLOCAL(Q) DEFPSIST(YES)")
	r.must("qmgrd put QM1 Q", all)
	get, output := r.startPiped("qmgrd get @ops Q")
	first := make([]byte, len(all)/2)
	if _, err := io.ReadFull(output, first); err != nil {
		t.Fatal(err)
	}
	r.link.Mute(true, true)
	rest, _ := io.ReadAll(output)
	printed, got := string(first)+string(rest), get.wait()
	doubt := regexp.MustCompile(`no reply arrived for.*messages (\d+) to \d+ of the output may be`).FindStringSubmatch(got.stderr)
	if got.code != 10 || doubt == nil {
		t.Fatal(got)
	}
	testnet.Eventually(t, "the backout", func() bool { return strings.Contains(r.mqsc("DISPLAY QSTATUS(Q) IPPROCS"), "IPPROCS(0)") })
	left := r.must("qmgrd get QM1 Q", "")
	firstInDoubt, _ := strconv.Atoi(doubt[1])
	seen, removed := strings.Count(printed, "\n"), 1000-strings.Count(left, "\n")
	if !strings.HasPrefix(all, printed) || !strings.HasSuffix(all, left) || removed > seen || removed < firstInDoubt-1 {
		t.Errorf("%d were printed and %d removed: %v", seen, removed, got)
	}
}

// Each command has had a reply when its link stalls, and then sends more.
func TestStalledLinkEndsACommandThatSends(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := newRemoteRig(t)
	r.patience = 10 * time.Minute
	r.mqsc("DEFINE QLOCAL(Q) DEFPSIST(YES)")
	var resume, finish []func()
	for _, c := range []struct{ line, input, begun, outcome string }{
		{"qmgrd put @ops Q --json", "a\n", "messageId", `accepted before the error: 1 message\).*message 2\b`},
		{"runmqsc @ops", "PING QMGR\n", "AMQ8415I", "commands without a reply may have run"},
	} {
		cmd := r.command(c.line)
		input, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		running := r.start(cmd)
		fmt.Fprint(input, c.input)
		testnet.Eventually(t, c.line, func() bool { return strings.Contains(running.stdout.String(), c.begun) })
		resume = append(resume, func() { fmt.Fprint(input, c.input) })
		finish = append(finish, func() {
			if got := running.wait(); got.code == 0 || !regexp.MustCompile("no reply arrived for.*"+c.outcome).MatchString(got.stderr) {
				t.Errorf("%s: %v", c.line, got)
			}
		})
	}
	r.link.Mute(true, true)
	for _, step := range append(resume, finish...) {
		step()
	}
	testnet.Eventually(t, "the end of the put", func() bool { return strings.Contains(r.mqsc("DISPLAY QSTATUS(Q) OPPROCS"), "OPPROCS(0)") })
	if put := r.must("qmgrd get QM1 Q", ""); put != "a\n" {
		t.Errorf("the queue has %q", put)
	}
}

func TestStalledLinkEndsACommandOnAClientChannel(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r, ways := newConsumerRig(t)
	r.patience = 3 * time.Minute // less than the channel's HBINT
	way, address, _ := strings.Cut(ways[2], "--connect ")
	link := testnet.NewLink(t, address)
	way += "--connect " + link.Addr
	r.mqsc("DEFINE QLOCAL(OUT)")
	get := r.start(r.command("qmgrd get " + way + " Q --wait 600"))
	cmd := r.command("qmgrd put " + way + " OUT --json")
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	put := r.start(cmd)
	fmt.Fprintln(input, "a")
	hasStatus := func(queue, status string) bool {
		return strings.Contains(r.mqsc("DISPLAY QSTATUS("+queue+") ALL"), status)
	}
	testnet.Eventually(t, "both commands", func() bool {
		return hasStatus("Q", "IPPROCS(1)") && strings.Contains(put.stdout.String(), "messageId")
	})
	link.Mute(true, true)
	fmt.Fprintln(input, "b")
	if got := get.wait(); got.code == 0 {
		t.Error(got)
	}
	if got := put.wait(); got.code == 0 || !strings.Contains(got.stderr, "message 2") {
		t.Error(got)
	}
	testnet.Eventually(t, "the end of both", func() bool { return hasStatus("Q", "IPPROCS(0)") && hasStatus("OUT", "OPPROCS(0)") })
}

func TestReaderMayPauseForTwoMinutes(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r, ways := newConsumerRig(t)
	all := numberedLines(60, 100_000) // more than the buffers hold
	r.patience = 10 * time.Minute
	var resume []func()
	for i, way := range append(ways, "QM1 --text 0", "@ops --text 0") {
		queue := fmt.Sprint("Q", i)
		r.mqsc("DEFINE QLOCAL(" + queue + ")")
		r.must("qmgrd put QM1 "+queue, all)
		get, output := r.startPiped("qmgrd get " + way + " " + queue)
		resume = append(resume, func() {
			printed, _ := io.ReadAll(output)
			if got := get.wait(); got.code != 0 || string(printed) != all || r.must("qmgrd browse QM1 "+queue, "") != "" {
				t.Errorf("%s printed %d of %d bytes: %v", way, len(printed), len(all), got)
			}
		})
	}
	time.Sleep(2 * time.Minute)
	for _, finish := range resume {
		finish()
	}
}
