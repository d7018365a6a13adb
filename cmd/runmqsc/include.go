package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// maxIncludedLine limits a line of a file that \i runs.
const maxIncludedLine = 64 << 20

// expandPath removes the quotes around a file name, and expands a leading ~.
func expandPath(name string) string {
	if name != "" && (name[0] == '\'' || name[0] == '"') {
		name = strings.TrimSuffix(name[1:], name[:1])
	}
	if home, err := os.UserHomeDir(); err == nil && (name == "~" || strings.HasPrefix(name, "~/")) {
		return home + name[1:]
	}
	return name
}

// completePath has the results of readline.AutoCompleter's Do for the start of a file name.
func completePath(typed string) (tails [][]rune, length int) {
	dir, prefix := filepath.Split(expandPath(typed))
	entries, _ := os.ReadDir(cmp.Or(dir, ".")) // an unreadable directory offers nothing
	for _, entry := range entries {
		tail, matches := strings.CutPrefix(entry.Name(), prefix)
		if !matches || textfile.Escape(tail) != tail || prefix == "" && tail[0] == '.' {
			continue
		}
		if entry.IsDir() {
			tail += "/"
		}
		tails = append(tails, []rune(tail))
	}
	return tails, utf8.RuneCountInString(prefix)
}

// include runs a file in batches. Ctrl-C stops it after the current batch, so that the report has every command that ran.
// A second Ctrl-C ends the wait for that batch.
func (s *session) include(ctx context.Context, tt lineReader, name string, total mqsc.Result) (mqsc.Result, error) {
	file, err := os.Open(name)
	if err != nil {
		return total, err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.IsDir() {
		return total, fmt.Errorf("%s is a directory", name)
	}
	once, twice, stop := s.interrupts(ctx)
	defer stop()
	defer context.AfterFunc(once, func() { file.Close() })() // it may be a pipe
	warn := func(err error) { fmt.Fprintf(s.err, "runmqsc: %v\n", err) }
	lines := bufio.NewScanner(mqsc.AttachSources(mqsc.UntilEnd(file), paths.OpenBeside(name), warn))
	lines.Buffer(nil, maxIncludedLine)
	for first := total.Commands; ; {
		batch, commands := nextBatch(lines)
		ran := total.Commands - first
		switch {
		case once.Err() != nil:
			fmt.Fprintf(s.err, "runmqsc: interrupted; commands of %s that ran: %d\n", name, ran)
			total.Ended = tt.InScript() // the rest of a paste must not run either
			s.incomplete = true
			return total, nil
		case batch == "" || lines.Err() != nil:
			return total, lines.Err()
		}
		total = s.send(twice, tt, strings.NewReader(batch), total)
		if s.unanswered {
			fmt.Fprintf(s.err, "runmqsc: commands of %s that ran: %d, and up to %d more\n", name, ran, commands)
			return total, nil
		}
		total.Ended = false // END ends only the file
	}
}

// interrupts returns contexts that end with the first and the second Ctrl-C.
func (s *session) interrupts(ctx context.Context) (once, twice context.Context, stop func()) {
	twice, second := context.WithCancel(ctx)
	once, first := context.WithCancel(twice)
	signals := make(chan os.Signal, 2)
	interrupt.Notify(signals, os.Interrupt)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer second()
		defer first()
		for {
			select {
			case <-twice.Done():
				return
			case <-signals:
			}
			if once.Err() != nil {
				return
			}
			first()
			fmt.Fprintln(s.err, "\nrunmqsc: waiting for the commands that were sent; Ctrl-C ends the wait")
		}
	})
	return once, twice, func() {
		interrupt.Stop(signals)
		second()
		watching.Wait()
	}
}

// nextBatch returns the lines of as many definitions as can share a sync. Any other command ends the batch, because it may be slow.
func nextBatch(lines *bufio.Scanner) (batch string, commands int) {
	var text strings.Builder
	var join mqsc.Joiner
	for full := false; (!full || join.Pending()) && lines.Scan(); {
		text.WriteString(lines.Text() + "\n")
		for _, c := range join.Add(lines.Text()).Commands {
			commands++
			full = full || commands >= mqsc.MaxOutstanding || !slices.Contains([]string{"DEFINE", "ALTER", "DELETE", "SET"}, verbOf(c.Text))
		}
	}
	return text.String(), commands
}
