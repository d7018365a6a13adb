package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/authtest"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

const remotePassword = "s3cret-of-the-remote-tests"

// remoteRig is QM1 with an HTTPS port behind a link, and a home directory with the context @ops, an administrator.
// The user monitor is read-only, and stranger has no authority.
type remoteRig struct {
	gatewayKeepsConnections bool

	t          testing.TB
	data, home string
	https      string
	program    string // in place of this build's qmgrd
	link       *testnet.Link
	env        []string      // added to that of each command
	patience   time.Duration // for each command, if it needs more than usual
}

func newRemoteRig(t testing.TB) *remoteRig { return newRemoteRigOf(t, "") }

// newRemoteRigOf runs the queue manager with another qmgrd program, unless that is blank.
func newRemoteRigOf(t testing.TB, program string) *remoteRig {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir(), https: testnet.FreeAddr(t), program: program}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.link = testnet.NewLink(t, r.https)
	r.write("password", remotePassword+"\n")
	r.must("qmgrd create QM1", "")
	for user, group := range map[string]string{"ops": "mqm", "monitor": "monitors", "stranger": "others"} {
		r.must("qmgrd user add QM1 "+user+" -g "+group, remotePassword+"\n")
	}
	r.must("qmgrd start QM1 --detach --http "+r.https, "")
	r.program = ""
	r.mqsc(guide.Find(t, "security.md", "GROUP('monitors') AUTHADD(CONNECT,INQ,DSP)"))
	r.addContext("ops", r.link.Addr, "--user ops --password-file password")
	return r
}

func (r *remoteRig) write(name, content string) {
	authtest.WriteFile(r.t, filepath.Join(r.home, name), content)
}

// addContext trusts the generated certificate.
func (r *remoteRig) addContext(name, address, flags string) {
	r.t.Helper()
	r.must(fmt.Sprintf("qmgrd context add %s --url %s --tls-ca %s/QM1/https/tls.crt %s", name, address, r.data, flags), "")
}

// command prepares a line without quotes. With a context, the queue manager's data directory is out of its reach.
func (r *remoteRig) command(line string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(r.t.Context(), max(r.patience, 2*testnet.Timeout)) // only catches a hang
	r.t.Cleanup(cancel)
	words, data := strings.Fields(line), r.data
	if strings.Contains(line, " @") {
		data = filepath.Join(r.home, "no-data")
	}
	cmd := exec.CommandContext(ctx, filepath.Join(testnet.Programs(), words[0]), words[1:]...)
	if words[0] != "runmqsc" { // the other MQ programs are links to qmgrd
		cmd.Path = cmp.Or(r.program, filepath.Join(testnet.Programs(), "qmgrd"))
	}
	cmd.Dir = r.home
	cmd.Env = append([]string{"HOME=" + r.home, "QMGRD_DATA=" + data, "QMGRD_LOOPBACK_ONLY=1", "TERM=xterm"}, r.env...)
	return cmd
}

// outcome is what a user sees of a command.
type outcome struct {
	stdout, stderr string
	code           int
}

func (o outcome) String() string {
	return fmt.Sprintf("exit code %d\n%s[stderr]\n%s", o.code, o.stdout, o.stderr)
}

// transcript collects the output of a running program.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *transcript) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *transcript) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

type runningCommand struct {
	*exec.Cmd
	stdout, stderr transcript
}

func (r *remoteRig) start(cmd *exec.Cmd) *runningCommand {
	r.t.Helper()
	c := &runningCommand{Cmd: cmd}
	cmd.Stdout, cmd.Stderr = &c.stdout, &c.stderr
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	return c
}

func (c *runningCommand) wait() outcome {
	_ = c.Wait() // the exit code tells
	return outcome{c.stdout.String(), c.stderr.String(), c.ProcessState.ExitCode()}
}

func (r *remoteRig) run(line, stdin string) outcome {
	r.t.Helper()
	cmd := r.command(line)
	cmd.Stdin = strings.NewReader(stdin)
	return r.start(cmd).wait()
}

func (r *remoteRig) must(line, stdin string) string {
	r.t.Helper()
	got := r.run(line, stdin)
	if got.code != 0 {
		r.t.Fatalf("%s: %v", line, got)
	}
	return got.stdout
}

func (r *remoteRig) mqsc(script string) string {
	r.t.Helper()
	return r.must("runmqsc QM1", script+"\n")
}

const remoteFlow = `DEFINE FLOW(F) REPLACE
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(FLOW.IN)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(FLOW.OUT)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
`

// furnish gives every command of remoteCommands something to show.
func (r *remoteRig) furnish() {
	r.mqsc(`DEFINE QLOCAL(ORDERS)
DEFINE QLOCAL(WORK)
DEFINE QLOCAL(DLQ)
DEFINE QLOCAL(CLOSED) PUT(DISABLED)
DEFINE QLOCAL(FLOW.IN)
DEFINE QLOCAL(FLOW.OUT)
DEFINE QALIAS(ALIAS) TARGET(ORDERS)
DEFINE SUB(WATCH) TOPICSTR('prices/#') DEST(WORK)
DEFINE CHANNEL(APP) CHLTYPE(CLNTCONN) CONNAME('localhost(1414)')
DEFINE QLOCAL(ECHO)
DEFINE FLOW(ECHO)
DEFINE FNODE(IN) FLOW(ECHO) NTYPE(MQINPUT) QNAME(ECHO)
DEFINE FNODE(OUT) FLOW(ECHO) NTYPE(MQREPLY)
DEFINE FWIRE(ECHO) FROM(IN) TO(OUT)
START FLOW(ECHO)
` + remoteFlow)
	r.must("qmgrd put QM1 ORDERS --persistent", "first\nsecond\n")
	r.must("qmgrd publish QM1 prices/tea --retain", "3.50\n")
	r.write("flow.mqsc", remoteFlow)
	r.write("change.mqsc", "ALTER QLOCAL(ORDERS) MAXDEPTH(7)\n")
	r.write("same.mqsc", "ALTER QLOCAL(WORK) MAXDEPTH(5000)\nDISPLAY QLOCAL(WORK) MAXDEPTH\n")
}

// remoteCommand is a command that takes a context in place of QM.
type remoteCommand struct {
	line, stdin string
	shows       string // part of what an administrator sees
	code        int
	varies      string // a pattern for what differs between any two runs
	readOnly    bool   // a read-only user may run it
	// refill leaves one message on WORK before the command. meanwhile puts one after it has begun.
	refill, meanwhile bool
}

const (
	clockTime = `(\d{4}-\d\d-\d\d[T ])?\d\d:\d\d:\d\d[.\d]*`
	caller    = `user \S+ is an administrator`
)

var remoteCommands = []remoteCommand{
	{line: "runmqsc QM", stdin: "DISPLAY QLOCAL(ORDERS) CURDEPTH\n", shows: "CURDEPTH(2)", readOnly: true},
	{line: "runmqsc QM --hide-system", stdin: "DISPLAY QUEUE(*)\n", shows: "QALIAS", readOnly: true},
	{line: "runmqsc QM --json", stdin: "DISPLAY QALIAS(ALIAS)\n", shows: `"ORDERS"`, readOnly: true},
	{line: "runmqsc QM", stdin: "DISPLAY QLOCAL(NONE)\nDISPLAY NONSENSE\n", shows: "AMQ8147E", code: 10, readOnly: true},
	{line: "runmqsc QM -f same.mqsc", shows: "AMQ8008I"},
	{line: "runmqsc QM", stdin: "CLEAR QLOCAL(WORK)\n", shows: "AMQ8022I"},
	{line: "qmgrd status QM", shows: "STATUS(Running)", readOnly: true},
	{line: "qmgrd status QM --json", shows: `"pid"`, readOnly: true},
	{line: "qmgrd top QM --once --interval 100ms --filter ORDERS", shows: "ORDERS", varies: `(?s)up .*?\n\n`, readOnly: true},
	{line: "qmgrd topics QM", shows: "prices", readOnly: true},
	{line: "qmgrd topics QM prices --json", shows: "prices/tea", varies: clockTime, readOnly: true},
	{line: "qmgrd network QM", shows: "QM1", readOnly: true},
	{line: "qmgrd explain QM ALIAS", shows: "ORDERS", varies: caller},
	{line: "qmgrd explain QM --topic prices/tea --json", shows: "WATCH", varies: caller},
	{line: "qmgrd explain QM NONE", shows: "2085", code: 10, varies: caller, readOnly: true},
	{line: "qmgrd changes QM ORDERS", shows: "create QLOCAL(ORDERS)", readOnly: true},
	{line: "qmgrd export QM", shows: "QALIAS('ALIAS')", varies: clockTime, readOnly: true},
	{line: "qmgrd export QM --ccdt", shows: `"APP"`, readOnly: true},
	{line: "qmgrd diff QM change.mqsc", shows: "MAXDEPTH", code: 2, readOnly: true},
	{line: "qmgrd apply QM change.mqsc --dry-run", shows: "MAXDEPTH", code: 2, readOnly: true},
	{line: "qmgrd flow draw QM F", shows: "<svg", readOnly: true},
	{line: "qmgrd flow deploy QM flow.mqsc", shows: "F"},
	{line: "qmgrd backup QM -o written", shows: "queue manager QM1 backed up"},
	{line: "qmgrd support QM -o written", shows: "goroutine", varies: ` +\d+  `},
	{line: "qmgrd browse QM ORDERS", shows: "first\nsecond\n"},
	{line: "qmgrd browse QM ORDERS --json", shows: `"messageId"`},
	{line: "qmgrd browse QM ORDERS --decode", shows: "second"},
	{line: "qmgrd get QM WORK", refill: true, shows: "work"},
	{line: "qmgrd get QM WORK --count 2", refill: true, shows: "1 of 2 messages", code: 10},
	{line: "qmgrd get QM WORK --text ORK", refill: true, shows: "work"},
	{line: "qmgrd messages count QM ORDERS --json", shows: `"selected":2`},
	{line: "qmgrd messages move QM WORK --to FLOW.OUT --all", refill: true, shows: "Moved 1 message"},
	{line: "qmgrd messages retry QM WORK --all", refill: true, shows: "MQRC_DLH_ERROR", code: 10},
	{line: "qmgrd messages delete QM WORK --text work", refill: true, shows: "Deleted 1 message"},
	{line: "runmqsc QM", stdin: "MOVE QLOCAL(WORK) TOQLOCAL(FLOW.OUT) TYPE(ADD)\n", refill: true, shows: "AMQ8991I"},
	{line: "qmgrd messages retry QM WORK --all --to FLOW.OUT", refill: true, shows: "MQRC_DLH_ERROR", code: 10},
	{line: "qmgrd user add QM guest -g guests", stdin: remotePassword + "\n", shows: "saved", varies: `QM1|@ops`},
	{line: "qmgrd user list QM", shows: "USER(guest) GROUPS(guests)"},
	{line: "qmgrd user delete QM nobody", shows: "nobody", code: 10, varies: `qmgrd: .*`},
	{line: "qmgrd log QM", shows: "AMQ8003I", varies: `(?s)AMQ8003I.*`},
	{line: "qmgrd put QM WORK --json", stdin: "a\nb\n", shows: "messageId", varies: `[0-9a-fA-F]{48}`},
	{line: "qmgrd put QM CLOSED", stdin: "a\n", shows: "2051", code: 10},
	{line: "qmgrd put QM WORK argument"},
	{line: "qmgrd request QM ECHO ping", shows: "ping\n"},
	{line: "qmgrd request QM WORK ping --wait 0.01", shows: "no reply from WORK", code: 10},
	{line: "qmgrd publish QM prices/coffee", stdin: "4\n"},
	{line: "qmgrd subscribe QM prices/tea --count 1", shows: "3.50"},
	{line: "qmgrd dlqhandler QM DLQ", stdin: "WAIT(NO)\nACTION(RETRY)\n"},
	{line: "qmgrd trace QM --queue WORK --count 1", meanwhile: true, shows: "WORK", varies: clockTime + `|(pid|unit|msgid)=\w+`},
}

func (c remoteCommand) on(qm string) string { return strings.Replace(c.line, " QM", " "+qm, 1) }

func (r *remoteRig) runOn(qm string, c remoteCommand) outcome {
	if c.refill {
		r.mqsc("CLEAR QLOCAL(WORK)")
		r.must("qmgrd put QM1 WORK", "work\n")
	}
	if !c.meanwhile {
		return r.run(c.on(qm), c.stdin)
	}
	running := r.start(r.command(c.on(qm)))
	testnet.Eventually(r.t, "the command to begin", func() bool { return running.stderr.String() != "" })
	r.must("qmgrd put QM1 WORK", "work\n")
	return running.wait()
}

func TestRemoteCommandsGiveTheLocalOutput(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.furnish()
	for _, c := range remoteCommands {
		varies := regexp.MustCompile(cmp.Or(c.varies, `^\z`))
		local, remote := r.runOn("QM1", c), r.runOn("@ops", c)
		if remote.code != c.code || !strings.Contains(remote.String(), c.shows) {
			t.Errorf("%s should show %q and exit with %d: %v", c.line, c.shows, c.code, remote)
		}
		if varies.ReplaceAllString(local.String(), "") != varies.ReplaceAllString(remote.String(), "") {
			t.Errorf("%s\nlocal: %v\nremote: %v", c.line, local, remote)
		}
	}
}

func TestRemoteCommandsNeedAuthority(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.furnish()
	refusal := regexp.MustCompile(`AMQ8135E|MQRC_NOT_AUTHORIZED|is not an administrator|needs .* authority`)
	state := func() string {
		return r.mqsc("DISPLAY QLOCAL(*) WHERE(CURDEPTH GT 0)\nDISPLAY QUEUE(*) MAXDEPTH\nDISPLAY FLOW(*)") + r.must("qmgrd changes QM1", "")
	}
	for _, user := range []string{"monitor", "stranger"} {
		r.addContext(user, r.https, "--password-file password --user "+user)
		before := state()
		for _, c := range remoteCommands {
			got := r.run(c.on("@"+user), c.stdin)
			if c.readOnly && user == "monitor" {
				if got.code != c.code || !strings.Contains(got.String(), c.shows) {
					t.Errorf("%s should work for %s: %v", c.line, user, got)
				}
			} else if got.code < 10 || !refusal.MatchString(got.String()) {
				t.Errorf("%s should be refused for %s: %v", c.line, user, got)
			}
		}
		if after := state(); after != before {
			t.Errorf("%s has changed\n%s\nto\n%s", user, before, after)
		}
		if _, err := os.Stat(filepath.Join(r.home, "written")); err == nil {
			t.Errorf("%s has obtained a file", user)
		}
	}
}

func TestLocalCommandsRefuseAContext(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	before := r.link.Accepted()
	for _, line := range []string{"create @ops", "start @ops", "start @ops --create --detach", "stop @ops", "delete @ops", "check @ops",
		"check @ops --security", "trn list @ops", "standalone @ops --accept-loss",
		"mark-restored @ops", "group leave @ops", "recovery switch @ops", "setmqaut -m @ops -t qmgr -p ops +connect",
		"dspmqaut -m @ops -t qmgr -p ops"} {
		if got := r.run("qmgrd "+line, remotePassword); got.code == 0 || !strings.Contains(got.stderr, "a queue manager on this machine") {
			t.Errorf("%s: %v", line, got)
		}
	}
	if before == 0 || r.link.Accepted() != before {
		t.Errorf("the server had %d connections after context add, and %d after the commands", before, r.link.Accepted())
	}
}

func TestClientCertificateNamesTheUserOfAContext(t *testing.T) {
	testtier.Long(t)
	r, ca := newRemoteRig(t), authtest.NewCA(t)
	ca.Install(filepath.Join(r.data, "QM1"), "QM1")
	r.write("ca.pem", ca.PEM())
	authtest.WriteFile(t, filepath.Join(r.data, "QM1", "qm.ini"), "HTTPS:\nClientCAFile="+filepath.Join(r.home, "ca.pem")+"\n")
	r.must("qmgrd stop QM1 -w", "")
	r.must("qmgrd start QM1 --detach --http "+r.https, "")
	for user, code := range map[string]int{"ops": 0, "monitor": 10, "unknown": 20} {
		r.write(user+".pem", ca.Issue(user, nil).PEM)
		r.must(fmt.Sprintf("qmgrd context add as-%s --url %s --tls-ca ca.pem --tls-cert %[1]s.pem", user, r.https), "")
		got := r.run("runmqsc @as-"+user, "DEFINE QLOCAL(Q) REPLACE\n")
		if got.code != code || (code > 0) != strings.Contains(got.stdout, "AMQ8135E") {
			t.Errorf("%s: %v", user, got)
		}
	}
}
