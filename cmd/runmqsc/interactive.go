package main

// The interactive loop: prompts, continuation lines, history and Ctrl-C.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

const (
	defaultPrompt = "+QMNAME+> "
	// continuation is the prompt inside a command.
	continuation = "  > "
)

// interactive runs commands line by line.
func (s *session) interactive(ctx context.Context, tt lineReader) int {
	s.f.view.optionalSort = true
	if tt.Plain() {
		fmt.Fprintln(s.out, mqsc.MessageLine(attr.Message{ID: "AMQ8521I"}, plainIDs()))
	} else if s.screen() != nil {
		fmt.Fprintln(s.out, "Type help for examples.")
	}
	var (
		join  mqsc.Joiner
		total mqsc.Result
		lines []string       // of the pending command
		ended []*mqsc.Source // the commands that have ended on those lines
	)
	for !total.Ended && ctx.Err() == nil {
		p := s.prompt()
		if join.Pending() {
			p = continuation
		}
		text, err := s.readLine(tt, p)
		if errors.Is(err, errInterrupt) && (join.Pending() || text != "") {
			join, lines, ended = mqsc.Joiner{}, nil, nil // drop what is half typed; on an empty line it ends the session
			continue
		}
		if err != nil {
			if join.Pending() {
				fmt.Fprintln(s.err, "runmqsc: the unfinished command was not run")
			}
			s.echo("       : \n")
			break
		}
		if command, ok := strings.CutPrefix(strings.TrimSpace(text), `\`); ok && !join.Pending() {
			remember(tt, []string{text}, nil)
			total = s.backslash(ctx, tt, command, total)
			continue
		}
		if words, asks := helpRequest(text); asks && !join.Pending() && !tt.InScript() && s.screen() != nil {
			remember(tt, []string{text}, nil)
			s.paged(tt, func() { fmt.Fprint(s.out, s.help(ctx, words)) })
			continue
		}
		if !join.Pending() && !tt.InScript() && s.offer(text) {
			remember(tt, []string{text}, nil)
			continue
		}
		line := join.Add(text)
		lines, ended = append(lines, text), append(ended, line.Commands...)
		if join.Pending() {
			continue
		}
		remember(tt, lines, ended)
		switch {
		case len(ended) == 0: // comment or blank line
			s.echo("       : " + text + "\n")
		case len(ended) == 1 && mqsc.IsEnd(ended[0].Text):
			s.echo(fmt.Sprintf("%6d : %s\n", total.Commands+1, text))
			total.Ended = true
		default:
			total = s.runCommands(ctx, tt, lines, ended, total)
		}
		lines, ended = nil, nil
	}
	mqsc.WriteSummary(s.out, total)
	if s.incomplete || ctx.Err() != nil {
		return mqsc.Result{Failed: 1}.ExitCode()
	}
	return total.ExitCode()
}

// runCommands runs the commands that have ended on some lines, with the pager and the hints.
func (s *session) runCommands(ctx context.Context, tt lineReader, lines []string, ended []*mqsc.Source, total mqsc.Result) mqsc.Result {
	s.keepForEditor(lines, ended)
	failed, last := total.Failed, ended[len(ended)-1].Text
	send := func() { total = s.typed(ctx, tt, lines, total) }
	consequences := ""
	if len(ended) == 1 {
		consequences = s.consequences(ctx, tt, last)
	}
	if len(ended) == 1 && isDisplay(last) {
		s.query(tt, send)
	} else {
		s.timed(send)
	}
	if total.Failed == failed {
		fmt.Fprint(s.out, consequences)
	}
	if total.Failed > failed && len(ended) == 1 && !s.unanswered {
		s.hintName(last)
	}
	if isDisplay(last) {
		s.lastDisplay = last
	}
	return total
}

// typed sends the lines of a complete command.
func (s *session) typed(ctx context.Context, tt lineReader, lines []string, total mqsc.Result) mqsc.Result {
	ctx, stop := interrupt.NotifyContext(ctx, os.Interrupt)
	defer stop()
	var script strings.Builder
	if _, err := io.Copy(&script, s.withSources(strings.NewReader(strings.Join(lines, "\n")+"\n"), "")); err != nil {
		fmt.Fprintf(s.err, "runmqsc: %v\n", err)
		return total.Add(mqsc.Result{Commands: 1, Failed: 1})
	}
	return s.send(ctx, tt, strings.NewReader(script.String()), total)
}

// send runs a script. The end of ctx ends the wait for its replies, and the session if more pasted commands would follow.
func (s *session) send(ctx context.Context, tt lineReader, script io.Reader, total mqsc.Result) mqsc.Result {
	o := mqsc.RunOptions{Echo: !s.f.noEcho, FirstNumber: total.Commands + 1, PlainIDs: plainIDs()}
	res, err := s.script(ctx, script, o)
	s.unanswered = err != nil
	switch {
	case err == nil:
		return total.Add(res)
	case ctx.Err() != nil:
		fmt.Fprintln(s.err, "\nrunmqsc: interrupted; the queue manager may still complete the command")
		if tt.InScript() {
			fmt.Fprintln(s.err, "runmqsc: the rest of the pasted text was not run")
			return total.Add(mqsc.Result{Commands: 1, Failed: 1, Ended: true})
		}
	case errors.Is(err, syscall.ENOENT), errors.Is(err, syscall.ECONNREFUSED): // nothing listens on the socket
		fmt.Fprintln(s.out, mqsc.MessageLine(attr.Message{ID: "AMQ8146E", Inserts: []string{s.qmgr}}, plainIDs()))
	default:
		s.broken(err)
	}
	return total.Add(mqsc.Result{Commands: 1, Failed: 1})
}

func (s *session) echo(line string) {
	if !s.f.noEcho {
		fmt.Fprint(s.out, line)
	}
}

// remember adds input to the history as one entry, unless it holds a secret.
func remember(tt lineReader, lines []string, commands []*mqsc.Source) {
	entry := historyEntry(lines, commands)
	if strings.TrimSpace(entry) != "" && !holdsPassword(lines, commands) {
		tt.Remember(entry)
	}
}

func historyEntry(lines []string, commands []*mqsc.Source) string {
	if len(lines) == 1 {
		return lines[0]
	}
	var texts []string
	for _, c := range commands {
		texts = append(texts, c.Text)
	}
	return strings.Join(texts, "; ")
}

// holdsPassword also finds a keyword that is split between lines.
func holdsPassword(lines []string, commands []*mqsc.Source) bool {
	return mqsc.MentionsPassword(historyEntry(lines, commands)) || mqsc.MentionsPassword(strings.Join(lines, "\n"))
}

// prompt gives the prompt of -p or MQPROMPT with its inserts: +QMNAME+, +MQ_HOST_NAME+, +MQ_DATE+, +MQ_TIME+,
// +MQ_USER_ID+, or a variable of the environment.
func (s *session) prompt() string {
	text, set := os.LookupEnv("MQPROMPT")
	if !set {
		text = defaultPrompt
	}
	text = cmp.Or(s.f.prompt, text)
	var b strings.Builder
	for {
		before, rest, ok := strings.Cut(text, "+")
		name, after, closed := strings.Cut(rest, "+")
		b.WriteString(before)
		if !ok {
			return b.String()
		}
		if !closed {
			b.WriteString("+" + rest)
			return b.String()
		}
		b.WriteString(s.insert(name))
		text = after
	}
}

func (s *session) insert(name string) string {
	switch name {
	case "QMNAME":
		return s.qmgr + s.context()
	case "MQ_HOST_NAME":
		host, err := os.Hostname()
		if err != nil {
			return ""
		}
		return host
	case "MQ_USER_ID":
		if u, err := user.Current(); err == nil && s.f.user == "" {
			return u.Username
		}
		return s.f.user
	case "MQ_DATE":
		return time.Now().Format(time.DateOnly)
	case "MQ_TIME":
		return time.Now().Format(time.TimeOnly)
	}
	return os.Getenv(name)
}
