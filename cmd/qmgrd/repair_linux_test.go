package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// newRepairRig sends what is published on the topic "dead" to FROM, as dead letters for TO. TO must have PUT(DISABLED) for that.
func newRepairRig(t *testing.T) *remoteRig {
	r := newRemoteRig(t)
	r.mqsc(`DEFINE QLOCAL(FROM) MAXDEPTH(100000)
DEFINE QLOCAL(TO) MAXDEPTH(100000)
DEFINE SUB(S) TOPICSTR('dead') DEST(TO)
ALTER QMGR DEADQ(FROM)`)
	return r
}

func (r *remoteRig) addDeadLetters(lines string) {
	r.mqsc("ALTER QLOCAL(TO) PUT(DISABLED)")
	r.must("qmgrd publish QM1 dead --persistent --property colour=red", lines)
	r.mqsc("ALTER QLOCAL(TO) PUT(ENABLED)")
}

func (r *remoteRig) depth(queue string) int {
	shown := regexp.MustCompile(`CURDEPTH\((\d+)\)`).FindStringSubmatch(r.mqsc("DISPLAY QLOCAL(" + queue + ") CURDEPTH"))
	depth, _ := strconv.Atoi(shown[1])
	return depth
}

// identity matches the identifiers and the context in the output of --json.
var identity = regexp.MustCompile(`"(messageId|correlationId|userIdentifier|putDate|putTime|putApplName|accountingToken)":"[^"]*"`)

func (r *remoteRig) identities(queue string) string {
	return strings.Join(identity.FindAllString(r.must("qmgrd browse QM1 "+queue+" --json", ""), -1), "")
}

func TestInterruptedRepairLosesAndDoublesNothing(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	kill := func(r *remoteRig, command *runningCommand) {
		testnet.KillAll(r.data)
		command.wait()
		testnet.Eventually(r.t, "a restart", func() bool { return r.run("qmgrd start QM1 --detach --http "+r.https, "").code == 0 })
	}
	const move, retry = "qmgrd messages move @ops FROM --to TO --all", "qmgrd messages retry @ops FROM --reason 2051"
	for _, c := range []struct {
		name, line, stdin string
		interrupt         func(*remoteRig, *runningCommand)
	}{
		{"move killed", move, "", kill},
		{"retry killed", retry, "", kill},
		{"MQSC killed", "runmqsc QM1", "MOVE QLOCAL(FROM) TOQLOCAL(TO) TYPE(ADD)\n", kill},
		{"link broken", move, "", func(r *remoteRig, command *runningCommand) {
			r.link.Cut()
			command.wait()
			r.link.Heal()
		}},
		{"link stalled", retry, "", func(r *remoteRig, command *runningCommand) {
			r.link.Mute(true, true)
			command.wait()
			r.link.Heal()
			r.link.Mute(false, false)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := newRepairRig(t)
			r.patience = 10 * time.Minute
			for count := 5000; count < 100_000; count *= 2 { // until the command is slow enough to be interrupted
				r.mqsc("CLEAR QLOCAL(TO)")
				r.addDeadLetters(numberedLines(count, 8))
				before, cmd := r.identities("FROM"), r.command(c.line)
				cmd.Stdin = strings.NewReader(c.stdin)
				command := r.start(cmd)
				testnet.Eventually(t, "the first batches", func() bool { return r.depth("TO") > 200 })
				c.interrupt(r, command)
				testnet.Eventually(t, "the end of the locks", func() bool {
					return strings.Contains(r.mqsc("DISPLAY QSTATUS(FROM) IPPROCS"), "IPPROCS(0)")
				})
				got, moved := command.wait(), r.depth("TO")
				if r.identities("TO")+r.identities("FROM") != before {
					t.Fatalf("the messages have changed; TO has %d and FROM %d of %d: %v", moved, r.depth("FROM"), count, got)
				}
				if got.code == 0 && moved < count {
					t.Fatalf("only %d of %d were moved: %v", moved, count, got)
				}
				r.must(c.line, c.stdin)
				if r.identities("TO") != before || c.line == retry && r.must("qmgrd browse QM1 TO", "") != numberedLines(count, 8) {
					t.Fatal("a second run has not completed the first")
				}
				if got.code != 0 && (moved < count || c.name == "link stalled") { // the queue manager notices a stall only later
					if c.stdin == "" && !regexp.MustCompile(`at least \d+ of \d+ messages were|the change may have been made`).MatchString(got.stderr) {
						t.Errorf("the error does not say what was done: %v", got)
					}
					return
				}
			}
			t.Fatal("the command was never interrupted")
		})
	}
}

func TestRepairNeedsTheAuthorityOfTheConsole(t *testing.T) {
	testtier.Long(t)
	r := newRepairRig(t)
	r.addContext("stranger", r.https, "--password-file password --user stranger")
	r.mqsc("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('stranger') AUTHADD(CONNECT)")
	change := func(keyword, grant string) {
		queue, authority, _ := strings.Cut(grant, ":")
		r.mqsc(fmt.Sprintf("SET AUTHREC OBJTYPE(QUEUE) PROFILE(%s) PRINCIPAL('stranger') %s(%s)", queue, keyword, authority))
	}
	const moving = "FROM:BROWSE FROM:GET TO:PUT TO:PASSALL"
	for _, c := range []struct{ line, stdin, needs string }{
		{"qmgrd messages count @stranger FROM", "", "FROM:BROWSE"},
		{"qmgrd get @stranger FROM --reason 2051", "", "FROM:BROWSE FROM:GET"},
		{"qmgrd messages delete @stranger FROM --all", "", "FROM:BROWSE FROM:GET"},
		{"qmgrd messages move @stranger FROM --to TO --all --dry-run", "", moving},
		{"qmgrd messages move @stranger FROM --to TO --all", "", moving},
		{"qmgrd messages retry @stranger FROM --all", "", moving},
		{"runmqsc @stranger", "MOVE QLOCAL(FROM) TOQLOCAL(TO) TYPE(ADD)\n", moving},
	} {
		r.addDeadLetters("letter\n")
		before, grants := r.must("qmgrd browse QM1 FROM --json", ""), strings.Fields(c.needs)
		for _, grant := range grants {
			change("AUTHADD", grant)
		}
		for _, grant := range grants {
			change("AUTHRMV", grant)
			if got := r.run(c.line, c.stdin); got.code != 10 || !regexp.MustCompile(`NOT_AUTHORIZED|AMQ8135E`).MatchString(got.String()) {
				t.Errorf("%s without %s: %v", c.line, grant, got)
			}
			change("AUTHADD", grant)
		}
		if r.must("qmgrd browse QM1 FROM --json", "") != before {
			t.Errorf("%s has changed the queue without authority", c.line)
		}
		r.must(c.line, c.stdin)
		for _, grant := range grants {
			change("AUTHRMV", grant)
		}
	}
	log := r.must("qmgrd changes QM1 FROM --json", "")
	if !regexp.MustCompile(`"user":"stranger".*"action":"discard".*"messagesDiscarded":1\b`).MatchString(log) {
		t.Errorf("the delete is not in the change log:\n%s", log)
	}
}

func TestLogIsFollowed(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	local, remote := r.start(r.command("qmgrd log QM1 --follow")), r.start(r.command("qmgrd log @ops --follow"))
	defer func() { _ = local.Process.Kill(); local.wait() }()
	shows := func(c *runningCommand, text string, times int) {
		t.Helper()
		testnet.Eventually(t, text, func() bool { return strings.Count(c.stdout.String(), text) >= times })
	}
	shows(remote, "AMQ8003I", 1)
	r.addContext("stranger", r.https, "--password-file password --user stranger")
	r.run("qmgrd log @stranger", "")
	shows(remote, "user stranger is not an administrator", 1)
	r.must("qmgrd stop QM1 -w", "")
	if got := remote.wait(); got.code == 0 || !regexp.MustCompile(`QM1 is ending|the connection to @ops`).MatchString(got.stderr) {
		t.Error(got)
	}
	r.must("qmgrd start QM1 --detach", "")
	shows(local, "AMQ8003I", 2)
}

func TestFollowThroughAGatewayExplainsAStop(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRig(t)
	r.addNginx(t)
	follow := r.start(r.command("qmgrd log @nginx --follow"))
	testnet.Eventually(t, "the first entries", func() bool { return strings.Contains(follow.stdout.String(), "AMQ8003I") })
	r.must("qmgrd stop QM1 -w", "")
	got := follow.wait()
	if got.code == 0 || !strings.Contains(got.stderr, "does not reconnect") || strings.Contains(got.stderr, "nothing was changed") {
		t.Error(got)
	}
}
