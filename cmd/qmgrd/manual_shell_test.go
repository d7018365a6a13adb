package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

// guideShell runs commands of the manual in one shell, in an empty directory, after testdata/manual/lib.sh.
type guideShell struct {
	t      *testing.T
	dir    string
	env    []string
	ports  map[string]string // by HOST:PORT as printed; HOST is empty for the reader's machine
	script strings.Builder
	libLen int // of lib.sh at the start of script
}

func newGuideShell(t *testing.T) *guideShell {
	s := &guideShell{t: t, dir: t.TempDir(), ports: map[string]string{}}
	lib, err := os.ReadFile("../../testdata/manual/lib.sh")
	if err != nil {
		t.Fatal(err)
	}
	s.add("", string(lib))
	s.libLen = s.script.Len()
	return s
}

var (
	printedPort  = regexp.MustCompile(`(?:\b(\w+)\.example(?:\.com)?([(:]))?\b(141\d|1883|2379|2414|3890|4318|5672|8443|9414|9415|9443)\b`)
	printedHost  = regexp.MustCompile(`\b\w+\.example(\.com)?\b`)
	printedPaths = strings.NewReplacer("/shared/qmgrd", `"$TMPDIR/shared/data"`, "/var/tmp/", `"$TMPDIR"/`, "/path/to/qmgrd", `"$REPOSITORY"`)
	address      = regexp.MustCompile(`(?:^|[ '"=/,])([a-z][\w.-]*|[\d.]{7,})[(:](\d{4,5})\b`)
	prompt       = regexp.MustCompile(`^(\w+)\$ `)
)

// localize makes the only changes to a printed text: example hosts become 127.0.0.1, each host's ports become free ones, and three
// example paths become real ones.
func (s *guideShell) localize(host, text string) string {
	text = printedPort.ReplaceAllStringFunc(text, func(match string) string {
		m := printedPort.FindStringSubmatch(match)
		key := cmp.Or(m[1], host) + ":" + m[3]
		if s.ports[key] == "" {
			s.ports[key] = freePort(s.t)
		}
		return strings.TrimSuffix(match, m[3]) + s.ports[key]
	})
	return printedPaths.Replace(printedHost.ReplaceAllString(text, "127.0.0.1"))
}

// add appends commands for a host. A line with a prompt, such as "host1$ ", runs on that host instead.
func (s *guideShell) add(host, commands string) {
	for line := range strings.Lines(commands) {
		if m := prompt.FindStringSubmatch(line); m != nil {
			s.add(m[1], fmt.Sprintf("on %s\n%son %s\n", m[1], line[len(m[0]):], host))
			continue
		}
		line = s.localize(host, line)
		for _, m := range address.FindAllStringSubmatch(line, -1) {
			if local := m[1] == "localhost" || m[1] == "127.0.0.1"; m[1] != "rsa" && (!local || len(m[2]) < 5) { // rsa:2048 is a key size
				s.t.Fatalf("not a free port on loopback: %s", line)
			}
		}
		s.script.WriteString(line)
	}
}

// blockMark is printed before and after the output of each block.
const blockMark = "\n--- "

func (s *guideShell) addBlock(b guide.Block) {
	fmt.Fprintf(&s.script, "echo '%s%s'\n", blockMark, b.Place)
	if code := b.Options["exit"]; code != "" {
		fmt.Fprintf(&s.script, "expect_exit %s\n", code)
	}
	for where := range strings.SplitSeq(b.Options["on"], ",") {
		switch {
		case b.Language == "mqsc":
			s.add("", fmt.Sprintf("runmqsc %s <<'END'\n%sEND\n", cmp.Or(where, "QM1"), b.Text))
		case where != "":
			s.add(where, fmt.Sprintf("on %s\n{\n%s} <<<'%s'\non\n", where, b.Text, b.Options["stdin"]))
		default:
			s.add("", fmt.Sprintf("{\n%s} <<<'%s'\n", b.Text, b.Options["stdin"]))
		}
	}
	if b.Options["exit"] != "" {
		s.script.WriteString("exit_was_seen\n")
	}
	fmt.Fprintf(&s.script, "echo '%send'\n", blockMark)
}

// exitSkipped is the exit code of "requires" in lib.sh.
const exitSkipped = 177

// toolUses finds the commands that need a tool, including the functions of lib.sh that call it.
var toolUses = map[string]*regexp.Regexp{
	"curl":    regexp.MustCompile(`\b(curl|answers|admits_only_admin)\b`),
	"openssl": regexp.MustCompile(`\bopenssl\b`),
}

// run returns the output of the script, which must succeed. What it started runs until the test ends.
func (s *guideShell) run() string {
	t := s.t
	for tool, use := range toolUses {
		if _, err := exec.LookPath(tool); err != nil && os.Getenv("REQUIRE_TOOLS") != "1" && use.MatchString(s.script.String()[s.libLen:]) {
			t.Skipf("%s is not installed", tool)
		}
	}
	log, err := os.Create(filepath.Join(s.dir, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-eu", "-o", "pipefail", "-c", s.script.String())
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.dir, log, log, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(append(os.Environ(), s.env...), "BUILT="+testnet.Programs(), "TMPDIR="+s.dir, "REPOSITORY="+guide.Root(t))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		hosts, _ := filepath.Glob(filepath.Join(s.dir, "*", "data"))
		for _, data := range append(hosts, filepath.Join(s.dir, "data")) {
			testnet.KillAll(data)
		}
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // background jobs, if there are any
	})
	err = cmd.Wait()
	out, readErr := os.ReadFile(log.Name())
	if cmd.ProcessState.ExitCode() == exitSkipped {
		t.Skip(string(out[strings.LastIndex(string(out), "SKIPPED"):]))
	}
	if err := errors.Join(err, readErr); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// runScript runs a script in a new guideShell.
func runScript(t *testing.T, script string, env ...string) string {
	s := newGuideShell(t)
	s.env = env
	s.add("", script)
	return s.run()
}
