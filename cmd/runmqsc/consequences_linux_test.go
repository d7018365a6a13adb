package main

import (
	"bufio"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestATypedCommandShowsItsConsequencesOnlyAtATerminal(t *testing.T) {
	s, n := realSession(t)
	n.MQSC("DEFINE QLOCAL(APP.SECRET)")
	n.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') PRINCIPAL('bob') AUTHADD(GET,PUT)")
	screen, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	defer terminal.Close()
	run := func(tt lineReader, command string) {
		s.runCommands(t.Context(), tt, []string{command}, new(mqsc.Joiner).Add(command).Commands, mqsc.Result{})
	}
	const record = "AUTHREC OBJTYPE(QUEUE) PROFILE(APP.SECRET) PRINCIPAL('bob')"
	s.out, s.err = terminal, terminal
	for _, c := range []struct {
		tt            lineReader
		command, last string
	}{
		{&fakeTerminal{}, "SET " + record + " AUTHADD(PUT)", "User 'bob' loses GET on queue APP.SECRET. Before: GET, PUT. After: PUT,"},
		{&fakeTerminal{}, "delete " + record, "User 'bob' gains GET on queue APP.SECRET. Before: PUT. After: GET, PUT,"},
		{pastingTerminal{&fakeTerminal{}}, "SET " + record + " AUTHADD(PUT)", ""},
	} {
		run(c.tt, c.command)
		_, _ = terminal.WriteString("$")
		got, err := bufio.NewReader(screen).ReadString('$')
		if got = strings.Join(strings.Fields(got), " "); !strings.Contains(got, c.last) || c.last == "" && strings.Contains(got, "User") {
			t.Errorf("%s: %q, %v", c.command, got, err)
		}
	}
	var piped strings.Builder
	s.out, s.err = &piped, &piped
	run(&fakeTerminal{}, "DELETE "+record)
	if got := piped.String(); !strings.Contains(got, "AMQ8863I") || strings.Contains(got, "User") {
		t.Error(got)
	}
}
