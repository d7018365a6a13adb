package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestListingsShowTheStateOfObjects(t *testing.T) {
	s, n := realSession(t)
	var out strings.Builder
	s.out, s.err = &out, &out
	wantListing := func(command, pattern string) {
		t.Helper()
		out.Reset()
		s.backslash(t.Context(), &fakeTerminal{}, command, mqsc.Result{})
		if !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("%s does not match %s:\n%s", command, pattern, &out)
		}
	}
	for _, command := range []string{"dq NONE", "dc NONE*", "ds", "ds NONE", "df", "df NONE"} {
		wantListing(command, `\nRows: 0`)
	}
	n.MQSC(`DEFINE QLOCAL(ORDERS) DESCR('New orders')
DEFINE QLOCAL('far') USAGE(XMITQ)
DEFINE QALIAS(OTHER) TARGET(ORDERS)
DEFINE CHANNEL(TO.FAR) CHLTYPE(SDR) XMITQ('far') CONNAME('%s')
DEFINE CHANNEL(FROM.FAR) CHLTYPE(RCVR)
STOP CHANNEL(TO.FAR)
DEFINE SUB(NEWS) TOPICSTR('news/#') DEST(ORDERS)
DEFINE SUB(REMOTE) TOPICSTR('x') DEST(ORDERS) DESTQMGR('far')
DEFINE FLOW(IDLE)`, n.ConnName())
	n.Put("ORDERS", "1", "2")
	n.Connect()
	wantListing("dq", `(?s)^QUEUE +TYPE +CURDEPTH +MAXDEPTH +IPPROCS +OPPROCS +TARGET\n.*ORDERS +QLOCAL +2 +5000 +0 .*OTHER +QALIAS +ORDERS\nfar `)
	wantListing("dq", `\n\d+ SYSTEM objects hidden; \\dq \* shows them\n$`)
	n.MQSC("DEFINE QLOCAL('Bills')\nDEFINE QALIAS(BILLS) TARGET('Bills')")
	wantListing("dq Bills", `\nBILLS +QALIAS +Bills\nBills +QLOCAL .*\nRows: 2\n`)
	wantListing("dq+ o*", `NPMCLASS .*\nORDERS .*New orders\nOTHER +QALIAS +ORDERS.*\nRows: 2\n`)
	wantListing("dq 'f*'", `\nfar +QLOCAL .*\nRows: 1\n`)
	wantListing("dq *", `\nSYSTEM.DEFAULT.LOCAL.QUEUE `)
	wantListing("dc", `(?s)\nFROM.FAR +RCVR +INACTIVE\n.*SVRCONN +RUNNING .*TO.FAR +SDR +STOPPED .* far `)
	wantListing("ds", `CURDEPTH\nNEWS +news/# +YES +0 +2\nREMOTE +x +YES +0\n`)
	wantListing("df+", `\nIDLE +STOPPED`)
	wantListing("dq a b", "takes one name")
	wantListing("dq 'a'');DELETE QLOCAL(OTHER);*'", `^runmqsc: \\dq: AMQ`)
	wantListing("dq OTHER", `Rows: 1`)
}

func TestHintsAboutQuotesAndWildcards(t *testing.T) {
	s, n := realSession(t)
	n.MQSC("DEFINE QLOCAL('orders')\nDEFINE QLOCAL(BILLS)\nDEFINE TOPIC(T) TOPICSTR('prices/apples')")
	for command, want := range map[string]string{
		"DISPLAY TPSTATUS(prices/#)":      "'prices/#'? Names without quotes",
		"DISPLAY TPSTATUS(prices/+)":      "'prices/+'? Names without quotes",
		"DISPLAY TPSTATUS(prices/apples)": "'prices/apples'? Names without quotes",
		"DISPLAY TPSTATUS('prices/*')":    "'prices/#'? In a topic string, #",
		"DISPLAY TPSTATUS(*/apples)":      "'+/apples'? In a topic string, #",
		"DISPLAY QLOCAL(ord*)":            "'ord*'? Names without quotes",
		"DISPLAY QLOCAL('bil*')":          "BIL*? Names without quotes",
		"DISPLAY QLOCAL(BIL*)":            "",
		"DISPLAY TPSTATUS(none/#)":        "",
	} {
		var hint strings.Builder
		s.err = &hint
		if s.hintName(command); !strings.Contains(hint.String(), want) || (want == "") != (hint.Len() == 0) {
			t.Errorf("%s: got %q, want %q", command, &hint, want)
		}
	}
}

func TestWhichLinesAskForHelp(t *testing.T) {
	for line, want := range map[string]string{"?": "[]", "HELP;": "[]", "?2035": "[2035]", "help clear topicstr": "[clear topicstr]",
		"define ?": "[define]", "": "", "* why ?": "", "def ql(A) ?": "", "?; DELETE QLOCAL(A)": "", "? define +": "", "helper": ""} {
		if words, asks := helpRequest(line); asks != (want != "") || asks && "["+strings.Join(words, " ")+"]" != want {
			t.Errorf("%q: got %q, %v", line, words, asks)
		}
	}
}
