package main

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

var commandMessages = flag.Int("command-messages", 50_000, "section commands: the number of messages, from which its other sizes follow")

const (
	minCommandMessages = 100
	maxCommandMessages = 1_000_000

	metricSeconds  = "time"
	metricMultiple = "multiple"
)

// commandRun is one sample of the section on commands, on a new queue manager. After an error it does nothing more.
type commandRun struct {
	*trial
	conn *qmgrdConn
	bin  string // has the links for MQ commands
	last string // the work that was timed last
	err  error
}

// timing is the duration of some work.
type timing struct {
	work string
	took time.Duration
}

func (m *matrix) measureCommands() error {
	if *commandMessages < minCommandMessages || *commandMessages > maxCommandMessages {
		return fmt.Errorf("-command-messages: give a number from %d to %d", minCommandMessages, maxCommandMessages)
	}
	for range m.reps {
		if err := m.runTrial(part{name: "commands", run: (*trial).commands}, "qmgrd", *commandMessages); err != nil {
			return err
		}
	}
	return nil
}

func (t *trial) commands() error {
	r := &commandRun{trial: t, bin: filepath.Join(t.dir, "bin")}
	if r.conn, r.err = t.startQmgrd(qmgrdName); r.err != nil {
		return r.err
	}
	r.err = cmp.Or(os.Mkdir(r.bin, 0o700), runIn(t.dir, "", r.conn.peer.program(), "links", r.bin))
	r.messageCommands()
	r.scriptCommands()
	r.storeCommands()
	return r.err
}

// program returns the path of qmgrd, runmqsc or an MQ command, or else the name of a system command.
func (r *commandRun) program(name string) string {
	switch name {
	case "qmgrd":
		return r.conn.peer.program()
	case "runmqsc":
		return r.conn.peer.runmqsc()
	case "dmpmqmsg", "runmqdlq":
		return filepath.Join(r.bin, name)
	}
	return name
}

// run returns the output and the duration of a command, which must succeed. Its input and output are files, as in a shell.
func (r *commandRun) run(input string, argv ...string) (output string, took time.Duration) {
	if r.err != nil {
		return "", 0
	}
	inFile, outFile := r.file("input", input), r.file("output", "")
	in, inErr := os.Open(inFile)
	defer in.Close()
	out, outErr := os.Create(outFile)
	defer out.Close()
	var problems bytes.Buffer
	cmd := exec.Command(r.program(argv[0]), argv[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(os.Environ(), "QMGRD_DATA="+r.dir), in, out, &problems
	began := time.Now()
	err := cmd.Run()
	took = time.Since(began)
	written, readErr := os.ReadFile(outFile)
	if err := errors.Join(r.err, inErr, outErr, err, readErr); err != nil {
		r.err = fmt.Errorf("%s: %w\n%s%s", strings.Join(argv, " "), err, &problems, written[max(0, len(written)-1000):])
	}
	return string(written), took
}

// file writes a file in the sample's directory, and returns its path.
func (r *commandRun) file(name, content string) string {
	path := filepath.Join(r.dir, name)
	r.err = cmp.Or(r.err, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (r *commandRun) mqsc(commands ...string) string {
	output, _ := r.run(strings.Join(commands, "\n")+"\n", "runmqsc", "-e", qmgrdName)
	return output
}

// compare times a command, and returns its output.
func (r *commandRun) compare(work string, reference timing, input string, argv ...string) string {
	output, took := r.run(input, argv...)
	r.report(timing{work, took}, reference)
	return output
}

func (r *commandRun) report(t, reference timing) {
	if r.err != nil {
		return
	}
	r.last = t.work
	multiple := t.took.Seconds() / reference.took.Seconds()
	r.m.out.add("qmgrd", t.work, metricSeconds, "s", t.took.Seconds(), "")
	r.m.out.add("qmgrd", t.work, metricMultiple, "", multiple, reference.work)
	fmt.Fprintf(os.Stderr, "%-64s %8.3f s %6.2f\n", t.work, t.took.Seconds(), multiple)
}

// expect fails the sample unless the last command has left a count as it should.
func (r *commandRun) expect(what string, got, want int) {
	if r.err == nil && got != want {
		r.err = fmt.Errorf("%s: %s: expected %d, counted %d", r.last, what, want, got)
	}
}

// reference returns the median of three timings, because the noise of a reference would move each of its rows.
func (r *commandRun) reference(work string, measure func() time.Duration) timing {
	r.last = work
	took := []time.Duration{measure(), measure(), measure()}
	slices.Sort(took)
	return timing{work, took[1]}
}

func (m *matrix) commandTable() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Each figure is the median of %d samples with %s messages, and the multiples have their range. Lower is better.\n\n"+
		"| Work | Seconds | Reference | Multiple |\n|---|--:|---|--:|\n", m.reps, separated(*commandMessages))
	for _, r := range m.out.order {
		if r.Metric == metricMultiple {
			seconds := m.out.order[m.out.at[resultKey(r.Peer, r.Work, metricSeconds)]].Value
			fmt.Fprintf(&b, "| %s | %.2f | %s | %.1f (%.1f–%.1f) |\n", r.Work, seconds, r.Note, r.Value,
				slices.Min(r.Samples), slices.Max(r.Samples))
		}
	}
	return b.String()
}
