package main

import (
	"context"
	"io"
	"strings"
	"testing"
)

type pastingTerminal struct{ *fakeTerminal }

func (pastingTerminal) InScript() bool { return true }

func TestConnectSwitchesTheQueueManager(t *testing.T) {
	dir, first, second := t.TempDir(), &fakeExec{}, &fakeExec{}
	serve(t, dir, "QM1", first, nil)
	serve(t, dir, "QM2", second, nil)
	var problems strings.Builder
	shell := func(tt lineReader) {
		s := &session{f: &flags{qmgr: "QM1", data: dir, prompt: defaultPrompt}, out: io.Discard, err: &problems,
			openTT: func(context.Context, *session) (lineReader, bool) { return tt, true }}
		s.run(t.Context())
	}
	typed := &fakeTerminal{lines: []string{`\connect QM2`, `\connect NONE`, "PING QMGR"}}
	shell(typed)
	got := strings.Join(typed.prompts, "")
	if got != "QM1> QM2> QM2> QM2> " || !strings.Contains(problems.String(), "still connected to QM2") {
		t.Error(got, &problems)
	}
	shell(pastingTerminal{&fakeTerminal{lines: []string{`\connect NONE`, "DELETE QLOCAL(Q)"}}})
	if len(first.got) != 0 || len(second.got) != 1 {
		t.Errorf("QM1 ran %v, and QM2 ran %v", first.got, second.got)
	}
}
