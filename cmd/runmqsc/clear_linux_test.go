package main

import (
	"bufio"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/mq"
)

func TestClearSaysItsCountOnlyAtATerminal(t *testing.T) {
	s, n := realSession(t)
	screen, terminal, err := pty.Open()
	for _, topic := range []string{"orders/1", "orders/2", "table", "piped"} {
		if err == nil {
			err = n.Connect().Publish(t.Context(), topic, mq.NewText("x"), mq.PubOptions{Retain: true})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	defer terminal.Close()
	run := func(topic string) {
		s.typed(t.Context(), nil, []string{"CLEAR TOPICSTR(" + topic + ") CLRTYPE(RETAINED)"}, mqsc.Result{})
	}
	s.out = terminal
	for _, c := range [][2]string{{"'ordrs/#'", "Check the spelling"}, {"orders/#", "folded to upper case"}, {"'orders'", "with /#"},
		{"'orders/#'", "Cleared 2 retained publications. Unused topics go after TREELIFE(1800)"}, {"'table'", "Cleared 1 retained"}} {
		s.f.view.on = c[0] == "'table'"
		run(c[0])
		_, _ = terminal.WriteString("$")
		if got, err := bufio.NewReader(screen).ReadString('$'); !strings.Contains(got, c[1]) {
			t.Errorf("%s: %q, %v", c[0], got, err)
		}
	}
	var piped strings.Builder
	s.out, s.f.view.on = &piped, false
	run("'piped'")
	if !strings.HasSuffix(piped.String(), "Topic string cleared.\n") {
		t.Error(&piped)
	}
}
