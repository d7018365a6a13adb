package main

// The shell's own commands, which begin with a backslash, and its offers.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/cmd/internal/duration"
	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

const shellHelp = `\dq[+] [NAME]              list the queues with their depth; + adds columns
\dc[+] [NAME]              list the channels with their status
\ds[+] [NAME]              list the subscriptions with their waiting messages
\df[+] [NAME]              list the flows with their status
\table [on|off]            show one row per object
\sort [[-]ATTRIBUTE]       sort tables; - reverses the order
\filter [ATTRIBUTE OP VAL] add a filter to tables, or remove all filters
\system on|off             show or hide SYSTEM objects in tables
\pager on|off              pause long replies after each screen
\timing [on|off]           show how long each command takes
\watch [SECONDS]           repeat the last DISPLAY until Ctrl-C
\tree [TOPIC]              show the largest branches, and what keeps them
\explain QUEUE|--topic STR show what a put would do, as qmgrd explain does
\network [SECONDS]         draw the other queue managers, with their problems
\top [FLAGS]               watch the queues and channels, as qmgrd top does
\browse QUEUE [FLAGS]      show the messages of a queue, as qmgrd browse does
\connect QM                switch to another local queue manager, or to @CONTEXT
\e [FILE]                  edit the last command, or a script, and run it
\i FILE                    run a script
\?                         show this list; ? alone explains MQSC
\q                         quit
`

// treeArgument is the kind of name that follows \tree: a topic string without brackets.
const treeArgument = `\tree`

// shellCompletion returns what may follow the start of a shell command, given without its backslash.
func shellCompletion(text string) mqsc.Completion {
	name, prefix, hasArgument := strings.Cut(text, " ")
	prefix = strings.TrimLeft(prefix, " ")
	var words []string
	switch {
	case !hasArgument:
		prefix = name
		for line := range strings.Lines(shellHelp) {
			words = append(words, strings.TrimSuffix(strings.Fields(line[1:])[0], "[+]"))
		}
	case name == "tree":
		return mqsc.Completion{Prefix: strings.TrimPrefix(prefix, "'"), Names: treeArgument}
	case name == "table", name == "system", name == "pager", name == "timing":
		words = []string{"on", "off"}
	case name == "sort", name == "filter":
		prefix = strings.TrimPrefix(prefix, "-")
		if prefix != "" { // there are hundreds
			words = slices.Sorted(maps.Keys(displayed()))
		}
	}
	words = slices.DeleteFunc(words, func(word string) bool {
		return !strings.HasPrefix(word, prefix) && !strings.HasPrefix(word, strings.ToUpper(prefix))
	})
	return mqsc.Completion{Prefix: prefix, Words: words}
}

// script runs commands, and writes their replies in IBM's layout or as tables.
func (s *session) script(ctx context.Context, in io.Reader, o mqsc.RunOptions) (res mqsc.Result, err error) {
	o.Notes = !o.JSON && s.screen() != nil
	run := func(report io.Writer) (err error) {
		res, err = s.door.script(ctx, in, report, o, s.f.wait)
		return err
	}
	if !s.f.view.on {
		err = s.variables.Report(s.out, run)
		return res, err
	}
	s.hintTables()
	tables := &tableWriter{view: &s.f.view, out: s.out, width: s.width()}
	o.JSON = true
	err = tables.show(func(replies io.Writer) error { return s.variables.Report(replies, run) })
	if res.Failed += tables.refused; o.Summary && err == nil {
		mqsc.WriteSummary(s.out, res)
	}
	return res, err
}

// screen returns the terminal that shows the report, or nil.
func (s *session) screen() *os.File {
	out := s.out
	if held, ok := out.(*heldOutput); ok {
		out = held.screen
	}
	if f, ok := out.(*os.File); ok && isTerminal(f) {
		return f
	}
	return nil
}

// width is the width of that terminal, or 0.
func (s *session) width() int {
	if f := s.screen(); f != nil {
		if w, _, err := readline.GetSize(int(f.Fd())); err == nil {
			return w
		}
	}
	return 0
}

// backslash runs a shell command, given without its backslash.
func (s *session) backslash(ctx context.Context, tt lineReader, line string, total mqsc.Result) mqsc.Result {
	name, arg, _ := strings.Cut(strings.TrimSpace(strings.ReplaceAll(line, "\t", " ")), " ")
	arg = strings.TrimSpace(arg)
	v, isSwitch := &s.f.view, arg == "on" || arg == "off"
	var err error
	switch {
	case (name == "?" || name == "help") && arg == "":
		fmt.Fprint(s.out, shellHelp)
	case name == "q" && arg == "":
		total.Ended = true
	case name == "table" && (isSwitch || arg == ""):
		v.on = arg == "on" || arg == "" && !v.on
		fmt.Fprintln(s.out, map[bool]string{true: "Tables are on.", false: "Tables are off."}[v.on])
	case name == "timing" && (isSwitch || arg == ""):
		s.timing = arg == "on" || arg == "" && !s.timing
		fmt.Fprintln(s.out, map[bool]string{true: "Timing is on.", false: "Timing is off."}[s.timing])
	case name == "pager" && isSwitch:
		s.noPager = arg == "off"
	case name == "system" && isSwitch:
		v.on, v.hideSystem = true, arg == "off"
	case name == "sort" && !strings.Contains(arg, " "):
		v.setSort(arg)
		v.on = v.on || arg != ""
	case name == "filter" && arg == "":
		v.filters = nil
	case name == "filter":
		err = v.addFilter(arg)
		v.on = v.on || err == nil
	case listings[strings.TrimSuffix(name, "+")].object != "":
		s.query(tt, func() { err = s.list(ctx, name, arg) })
	case name == "tree":
		s.query(tt, func() { err = s.tree(ctx, arg) })
	case name == "explain":
		s.query(tt, func() { err = s.explain(ctx, arg) })
	case name == "network":
		s.query(tt, func() { err = s.network(ctx, arg) })
	case name == "top", name == "browse":
		err = s.qmgrd(ctx, name, arg)
	case name == "connect":
		err = s.connect(ctx, arg)
		if err != nil && tt.InScript() { // the commands that follow are meant for the other queue manager
			total.Ended, err = true, fmt.Errorf("%w. The rest of the pasted text was not run", err)
		}
	case name == "watch":
		err = s.watch(ctx, arg)
	case name == "i" && arg != "":
		s.timed(func() { total, err = s.include(ctx, tt, expandPath(arg), total) })
	case name == "e":
		total, err = s.edit(ctx, tt, arg, total)
	default:
		err = fmt.Errorf(`\%s is not valid; \? lists the shell's commands`, line)
	}
	if err != nil {
		fmt.Fprint(s.err, textwrap.Each("runmqsc: "+err.Error(), s.width()))
		return total.Add(mqsc.Result{Commands: 1, SyntaxErrors: 1, Ended: total.Ended})
	}
	return total
}

// watch repeats the last DISPLAY until Ctrl-C, also while nothing matches or the queue manager is down.
func (s *session) watch(ctx context.Context, arg string) error {
	seconds := 2.0
	if arg != "" {
		var err error
		if seconds, err = duration.Parse[float64](arg, time.Second); err != nil || !(seconds >= 0.1 && seconds <= 86400) {
			return fmt.Errorf(`\watch %s: specify between 0.1 and 86400 seconds`, arg)
		}
	}
	if s.lastDisplay == "" {
		return errors.New(`\watch repeats the last DISPLAY command; run one first`)
	}
	ctx, stop := interrupt.NotifyContext(ctx, os.Interrupt)
	defer stop()
	for ctx.Err() == nil {
		fmt.Fprintf(s.out, "\n%s  %s\n", time.Now().Format(time.TimeOnly), s.lastDisplay)
		res, err := s.script(ctx, strings.NewReader(s.lastDisplay+"\n"), mqsc.RunOptions{PlainIDs: plainIDs()})
		refused, _ := errors.AsType[*refusedError](err)
		switch {
		case ctx.Err() != nil:
		case res.SyntaxErrors > 0, refused != nil && refused.id == "AMQ8135E":
			return errors.New(`\watch ended because the command is not valid or not authorized`)
		case err != nil:
			fmt.Fprintf(s.out, "Queue manager %s does not answer; trying again.\n", s.qmgr)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(seconds * float64(time.Second))):
		}
	}
	return nil
}

func isDisplay(command string) bool { return verbOf(command) == "DISPLAY" }

func verbOf(command string) string {
	words := strings.Fields(strings.ToUpper(command))
	if len(words) == 0 {
		return ""
	}
	verb, _ := attr.CanonVerb(words[0])
	return verb
}

// offer answers a partial command that ends with a question mark by listing what may follow. MQSC's own help explains
// commands that have no bracket yet.
func (s *session) offer(line string) bool {
	partial, asked := strings.CutSuffix(strings.TrimSpace(line), "?")
	if !asked || !strings.Contains(partial, "(") || strings.Count(partial, "'")%2 == 1 || strings.Contains(partial, ";") {
		return false
	}
	got := completion(partial)
	if got.Names != "" {
		found := (&completer{names: s.names}).matching(got.Names, got.Prefix, false)
		fmt.Fprint(s.out, cmp.Or(columns(found, max(s.width(), 40)), "No names match.\n"))
		return true
	}
	for i, word := range got.Words {
		got.Words[i] = strings.Trim(word, "() ")
	}
	if len(got.Words) > 0 {
		fmt.Fprintln(s.out, strings.Join(got.Words, " "))
	}
	return len(got.Words) > 0
}
