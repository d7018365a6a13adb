package main

import (
	"encoding/json/jsontext"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestFilterValuesMustSuitTheAttribute(t *testing.T) {
	_, n := realSession(t)
	n.MQSC("DEFINE QLOCAL(Q) MONQ(OFF)")
	for _, bad := range []string{"CURDEPTH GT 1O", "curdepth gt abc", "DEFPSIST EQ YSE", "DEFPSIST EQ 'no'", "SHARE EQ 1", "CRDATE GT today"} {
		if code, _, errOut := call("DIS QL(Q)", "--data", n.DataDir, "--filter", bad); code != 20 || !strings.Contains(errOut, "not a possible value") {
			t.Errorf("%s: exit %d, %s", bad, code, errOut)
		}
	}
	for _, c := range []struct{ object, filter, rows string }{
		{"QL(Q)", "CURDEPTH GT -1", "1"}, {"QL(Q)", "defpsist eq no", "1"}, {"QL(Q)", "SHARE EQ YES", "1"}, {"QL(Q)", "USAGE LK N*", "1"},
		{"QL(Q)", "CRDATE GT 2000-01-01", "1"}, {"CHL(SYSTEM.DEF.SENDER)", "KAINT EQ AUTO", "1"},
		{"QS(Q)", "MSGAGE GT 60", "0"}, {"QS(Q)", "MSGAGE EQ ''", "1"},
	} {
		if code, out, errOut := call("DIS "+c.object+" ALL", "--data", n.DataDir, "--filter", c.filter); code != 0 || !strings.Contains(out, "Rows: "+c.rows) {
			t.Errorf("%s: exit %d\n%s%s", c.filter, code, out, errOut)
		}
	}
}

func TestNarrowTablesKeepTheAnswer(t *testing.T) {
	s, n := realSession(t)
	n.MQSC("DEFINE QLOCAL(Q1)\nDEFINE QLOCAL(Q2)")
	n.Connect()
	n.Connect()
	for display, want := range map[string]string{
		"dis chs(*) bytssent bytsrcvd msgs lstmsgti status": `^CHANNEL +BYTSSENT +BYTSRCVD +MSGS +LSTMSGTI +STATUS`,
		"dis ql(Q*) all": `^QUEUE +CURDEPTH +MAXDEPTH`,
		"dis ql(Q1)":     `(?s)^QUEUE +Q1\nCURDEPTH +0\n.*\nTRIGTYPE .*Rows: 1\n`,
	} {
		var out strings.Builder
		err := (&tableWriter{view: &view{}, out: &out, width: 80}).show(func(replies io.Writer) error {
			_, err := s.door.script(t.Context(), strings.NewReader(display), replies, mqsc.RunOptions{JSON: true}, 0)
			return err
		})
		if err != nil || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%s: %v\n%s", display, err, &out)
		}
	}
}

func TestTablesAndListsEscapeFormattingCharacters(t *testing.T) {
	_, n := realSession(t)
	n.MQSC("DEFINE TOPIC(T) TOPICSTR('a\u202eb')")
	_, table, _ := call("DIS TOPIC(T) TOPICSTR", "--data", n.DataDir, "--filter", "TOPICSTR EQ 'a\u202eb'")
	for _, shown := range []string{table, columns(mqsc.NameList{Names: []string{"a\u202eb"}}, 80)} {
		if !strings.Contains(shown, `a\u202eb`) {
			t.Errorf("%q", shown)
		}
	}
}

func TestTablesBeginWithTheNameOfTheirObject(t *testing.T) {
	_, n := realSession(t)
	n.MQSC("DEFINE TOPIC(T) TOPICSTR('t')\nDEFINE QLOCAL(Q)\nDEFINE SUB(S) TOPICSTR('t') DEST(Q)\nDEFINE FLOW(F)")
	n.Connect()
	for display, want := range map[string]string{"TOPIC(*)": "TOPIC", "TPSTATUS('#')": "TOPICSTR", "TPSTATUS('t') TYPE(SUB)": "TOPICSTR",
		"SUB(*)": "SUB", "SBSTATUS(*)": "SUB", "QLOCAL(*)": "QUEUE", "QSTATUS(*)": "QUEUE", "QMGR": "QMNAME", "QMSTATUS": "QMNAME",
		"PUBSUB": "QMNAME", "CHANNEL(*)": "CHANNEL", "CHSTATUS(*)": "CHANNEL", "CONN(*)": "CONN", "CHLAUTH(*)": "CHLAUTH", "AUTHREC": "PROFILE",
		"APSTATUS(*)": "APPLNAME", "LISTENER(*)": "LISTENER", "AUTHINFO(*)": "AUTHINFO", "FLOW(*)": "FLOW", "FLSTATUS(*)": "FLOW"} {
		if _, out, _ := call("DISPLAY "+display+" ALL", "--data", n.DataDir, "--table", "-e"); !strings.Contains(out, "\n"+want+" ") {
			t.Errorf("%s does not begin with %s:\n%.400s", display, want, out)
		}
	}
	if _, out, _ := call("DISPLAY TOPIC(*) ALL", "--data", n.DataDir, "--hide-system"); !strings.Contains(out, "Rows: 1, hidden: ") {
		t.Errorf("the SYSTEM topics are not hidden:\n%s", out)
	}
}

func TestTableOfRowsWithDifferentAttributes(t *testing.T) {
	const reply = `{"command":"DISPLAY QUEUE(*)","text":["done"],"objects":[{"queue":"A","target":"x"},{"curdepth":10,"queue":"B"},` +
		`{"curdepth":9,"queue":"C"},{"queue":"D","target":"x"},{"curdepth":9,"names":["a","b"],"queue":"E"}]}` + "\n"
	for _, c := range []struct {
		view view
		want string
	}{
		{view{sort: "curdepth", descending: true},
			"QUEUE  CURDEPTH  TARGET  NAMES\nA                x\nD                x\nB      10\nC      9\n" +
				"E      9                 a,b\nRows: 5\ndone\n"},
		{view{filters: []filter{{"target", "NE", "y"}}},
			"QUEUE  CURDEPTH  TARGET  NAMES\nA                x\nD                x\nRows: 2, hidden: 3\ndone\n"},
	} {
		var out strings.Builder
		err := (&tableWriter{view: &c.view, out: &out}).show(func(replies io.Writer) error {
			_, err := io.Copy(replies, iotest.OneByteReader(strings.NewReader(reply+reply)))
			return err
		})
		if err != nil || out.String() != c.want+c.want {
			t.Errorf("%v\n%s", err, &out)
		}
	}
}

func TestTableOfATruncatedReplyIsAnError(t *testing.T) {
	const reply = `{"command":"DISPLAY QUEUE(*)","text":[],"objects":[{"queue":"A"},{"queue":"B"}]}`
	for length := 1; length < len(reply); length++ {
		var out strings.Builder
		err := (&tableWriter{view: &view{}, out: &out}).show(func(replies io.Writer) error {
			_, err := io.WriteString(replies, reply[:length])
			return err
		})
		if err == nil || out.Len() > 0 {
			t.Errorf("%s: %v\n%s", reply[:length], err, &out)
		}
	}
}

func TestRepeatedCellsAreStoredOnce(t *testing.T) {
	objects := strings.Repeat(`,{"maxdepth":5000,"put":"ENABLED"}`, 1000)[1:]
	r, err := readTableReply(jsontext.NewDecoder(strings.NewReader(`{"objects":[` + objects + `]}`)))
	if err != nil || r.rows != 1000 || len(r.cells["maxdepth"].runs) != 1 || len(r.cells["put"].runs) != 1 {
		t.Errorf("%d rows: %v", r.rows, err)
	}
}
