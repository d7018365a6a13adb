package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// usesOfAQueueManager are run with a queue manager that is missing, badly named, stopped and running in place of QM.
const usesOfAQueueManager = `qmgrd status QM; dspmq -m QM; dspmq -m QM -o status -o default -n; strmqm -e CMDLEVEL=800 -x QM
chkmqready QM; chkmqhealthy QM; chkmqstarted QM; dspmqcsv QM; strmqcsv -a QM; endmqcsv QM
qmgrd put QM Q; qmgrd put QM Q --file --property a=b; amqsput Q QM; qmgrd browse QM Q; qmgrd get QM Q --count 9
qmgrd put QM NONE; amqsput NONE QM; amqsget NONE QM; amqsbcg Q QM; amqsputc Q QM; amqsgetc Q QM; amqsbcgc Q QM
qmgrd publish QM t --retain; qmgrd subscribe QM t --wait 0; amqspub t QM; amqssub closed QM; amqspub closed QM
qmgrd trigmon QM -q NONE; runmqtrm -m QM -q NONE -u x; runmqtmc -m QM; qmgrd dlqhandler QM; runmqdlq Q QM
amqsevt -m QM -q Q -q Q2 -w 1 -w 0; amqsmon -m QM -t statistics; amqsstop -m QM -p 999999999
dmpmqmsg -m QM -i Q -o Q2 -o Q3 -t 1 -t 2 -s a -s b
qmgrd export QM --ccdt; qmgrd export QM -o exported; dmpmqcfg -m QM -x nothing; dmpmqcfg -m QM -o setmqaut -n Q
qmgrd diff QM setup.mqsc; qmgrd flow draw QM NONE
qmgrd user add QM app -g apps; qmgrd user list QM; qmgrd user delete QM other
setmqaut -m QM -t q -n Q -g apps -g strangers +put +get -inq; qmgrd setmqaut -m QM -t q -n Other -p stranger +all
dspmqaut -m QM -t q -n Q -g apps -g unheard; qmgrd dspmqaut -m QM -t q -n Other -p stranger; dspmqaut -m QM -t qmgr -g mqm
setmqaut -m QM -t q -n Q -g apps -all; dspmqaut -m QM -t q -n Q -g apps; dspmqaut -m QM -t q -n (( -g apps
runmqchl -m QM -c NONE; runmqlsr -m QM -t udp; endmqlsr -m QM; dspmqrte -m QM -q Q; dspmqrte -m QM
qmgrd top QM; qmgrd explain QM Q; qmgrd explain QM NONE --json; qmgrd changes QM NONE; qmgrd check QM
qmgrd trn list QM --json; qmgrd trn resolve QM 1 commit; dspmqtrn -m QM; rsvmqtrn -m QM -c 1
qmgrd backup QM -o backup; qmgrd standalone QM; qmgrd mark-restored QM
qmgrd group join QM; qmgrd group leave QM; qmgrd group evict QM; qmgrd group recover QM; qmgrd group rekey QM
qmgrd group backup QM -o backup; qmgrd group restore QM backup
qmgrd recovery switch QM; qmgrd recovery failover QM; qmgrd recovery rejoin QM -o stranded; qmgrd recovery rehearse QM --to drill
endmqm -s QM; endmqm -x QM; qmgrd stop -s QM; qmgrd __complete get QM Q`

// usesThatNeedItStopped would wait for a running queue manager, or end it.
const usesThatNeedItStopped = "qmgrd trace QM; qmgrd top QM --once; runmqlsr -m QM -t tcp -i 127.0.0.1; qmgrd stop QM; endmqm -i QM"

// installation is a directory with the programs of one release, and their data.
type installation struct{ dir, mqserver string }

func install(t *testing.T, program, mqserver string) installation {
	in := installation{t.TempDir(), mqserver}
	t.Cleanup(func() { testnet.KillAll(filepath.Join(in.dir, "data")) })
	bin := filepath.Join(in.dir, "bin")
	const setup = "DEFINE QLOCAL(Q)\nDEFINE QLOCAL(Q2)\nDEFINE QLOCAL(Q3)\nDEFINE TOPIC(T) TOPICSTR('closed') PUB(DISABLED) SUB(DISABLED)\n"
	err := errors.Join(exec.Command(program, "links", bin).Run(), os.Symlink(program, filepath.Join(bin, "qmgrd")),
		os.WriteFile(filepath.Join(in.dir, "setup.mqsc"), []byte(setup), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	return in
}

// varying matches the version of qmgrd, and process identifiers.
var varying = regexp.MustCompile(`\b0\.\d+\.\d+\S*|(?i:process|pid) \d+`)

// run returns the exit code and the output of a command line.
func (in installation) run(t *testing.T, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*testnet.Timeout)
	defer cancel()
	words := strings.Fields(line)
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, filepath.Join(in.dir, "bin", words[0]), words[1:]...)
	cmd.Dir = in.dir
	cmd.Env = append(os.Environ(), "QMGRD_DATA="+filepath.Join(in.dir, "data"), "MQSERVER="+in.mqserver)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("one line\n"), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("%s: %v", line, err)
	}
	result := fmt.Sprintf("exit code %d\nstdout:\n%sstderr:\n%s", cmd.ProcessState.ExitCode(), &stdout, &stderr)
	return varying.ReplaceAllString(strings.ReplaceAll(result, in.dir, "DIR"), "N")
}

// subcommands lists a command and all below it.
func (in installation) subcommands(t *testing.T, command string) []string {
	all := []string{command}
	for _, list := range regexp.MustCompile(`Commands:\n((?:  .*\n)+)`).FindAllStringSubmatch(in.run(t, command+" --help"), -1) {
		for line := range strings.Lines(list[1]) {
			all = append(all, in.subcommands(t, command+" "+strings.Fields(line)[0])...)
		}
	}
	return all
}

// onlyAdds reports whether text has all the words of old, in their order.
func onlyAdds(old, text string) bool {
	missing := strings.Fields(old)
	for word := range strings.FieldsSeq(text) {
		if len(missing) > 0 && missing[0] == word {
			missing = missing[1:]
		}
	}
	return len(missing) == 0
}

func TestCommandsBehaveAsReleased(t *testing.T) {
	testtier.Long(t)
	nobodyListens := "C/TCP/127.0.0.1(" + freePort(t) + ")"
	released := install(t, testnet.Released(t, testnet.SixthRelease), nobodyListens)
	current := install(t, filepath.Join(binDir, "qmgrd"), nobodyListens)
	compared := 0
	compare := func(qm, lines string) {
		t.Helper()
		for line := range strings.SplitSeq(strings.NewReplacer("\n", ";", " QM", " "+qm).Replace(lines), ";") {
			want, got := released.run(t, line), current.run(t, line)
			want = strings.Replace(want, "[-lr INSTANCE] [-z]", "[-lr INSTANCE] [-md DIR] [-z]", 1)
			want = strings.Replace(want, "usage: qmgrd put QM QUEUE (", "usage: qmgrd put QM QUEUE [MESSAGE] (", 1)
			if strings.Contains(want, "endmqlsr: AMQ8146E") { // wrong: init scripts run it after endmqm
				want = "exit code 0\nstdout:\nqueue manager QM1 is not running, and has no listeners to end\nstderr:\n"
			}
			if strings.Contains(line, "mark-restored") && strings.Contains(want, "is not replicated") { // wrong: a snapshot needs the mark too
				want = "exit code 0\nstdout:\nqueue manager QM1 is marked as restored\n"
				got, _, _ = strings.Cut(got, "stderr:\nnote:")
			}
			if strings.Contains(want, "stderr:\ndspmq: AMQ8118E") { // wrong: scripts look for IBM's identifier
				want = strings.Replace(want, "stderr:\n", "stderr:\nAMQ7048E: No queue manager has this name.\n", 1)
			}
			helpHasGrown := strings.HasSuffix(line, " --help") && strings.HasPrefix(got, "exit code 0\n") && onlyAdds(want, got)
			if got != want && !helpHasGrown {
				t.Errorf("%s\n--- now:\n%s--- released:\n%s", line, got, want)
			}
			compared++
		}
	}
	commands := released.subcommands(t, "qmgrd")
	links, _ := os.ReadDir(filepath.Join(released.dir, "bin"))
	links = slices.DeleteFunc(links, func(link os.DirEntry) bool { return link.Name() == "qmgrd" || link.Name() == "runmqsc" })
	if len(links) != 38 || len(commands) < 50 {
		t.Fatalf("found only %d programs and %d commands", len(links), len(commands))
	}
	for _, link := range links {
		commands = append(commands, link.Name())
		compare("", link.Name()+" far too many words for it")
	}
	for _, command := range commands {
		compare("", command+" --help;"+command+" -Y")
	}
	compare("", "qmgrd put; qmgrd user nothing; qmgrd restore none; qmgrd flow check none; dspmqver -f 3; mqrc 2035; strmqm; crtmqm -h")
	for _, qm := range []string{"MISSING", "bad!name"} {
		compare(qm, usesOfAQueueManager+";"+usesThatNeedItStopped+"; qmgrd start QM --detach; strmqm QM; qmgrd delete QM; dltmqm QM")
	}
	compare("QM1", "crtmqm -z -ll QM; crtmqm -ll -iv a=1 -iv b=2 -c x -c y QM; qmgrd create QM")
	compare("QM1", usesOfAQueueManager+";"+usesThatNeedItStopped)
	compare("QM1", "qmgrd start QM --detach --mqsc setup.mqsc; strmqm QM; dltmqm QM")
	if status := current.run(t, "dspmq"); !strings.Contains(status, "STATUS(Running)") {
		t.Fatal(status)
	}
	compare("QM1", usesOfAQueueManager)
	compare("QM1", "endmqm -i QM; strmqm QM; qmgrd stop -i -w QM; dltmqm QM")
	t.Logf("compared %d command lines", compared)
}
