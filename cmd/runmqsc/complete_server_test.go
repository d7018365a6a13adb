package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// realSession opens a session with a new queue manager.
func realSession(t testing.TB) (*session, *testnet.Node) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	return sessionWith(t, n), n
}

func sessionWith(t testing.TB, n *testnet.Node) *session {
	s := &session{f: &flags{data: n.DataDir, qmgr: n.Name}}
	if err := s.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.door.close)
	return s
}

// wantTab presses Tab after typed, and checks the new line and the end of the list of names.
func wantTab(t testing.TB, s *session, typed, want, listEnd string) {
	t.Helper()
	got, listed := typed, ""
	c := completer{names: s.names, list: func(l mqsc.NameList) { listed = strings.Join(strings.Fields(columns(l, 80)), " ") }}
	c.complete("", []rune(typed), len([]rune(typed)))
	if line, _, changed := c.OnChange(nil, 0, '\t'); changed {
		got = string(line)
	}
	if got != want || !strings.HasSuffix(listed, listEnd) || listEnd == "" && listed != "" {
		t.Errorf("%q gives %q and the list %q", typed, got, listed)
	}
}

func TestTopicStringsAreCompletedByLevel(t *testing.T) {
	s, n := realSession(t)
	for i, topic := range []string{"usa/Alabama/Auburn", "usa/Alaska", "it''s/here", "/rooted"} {
		n.MQSC("DEFINE TOPIC(T%d) TOPICSTR('%s')", i, topic)
	}
	wantTab(t, s, "dis tps(us", "dis tps('usa", "")
	wantTab(t, s, "dis tps('usa", "dis tps('usa", "'usa' 'usa/Alabama' 'usa/Alaska'")
	wantTab(t, s, "dis tps('usa/", "dis tps('usa/Ala", "")
	wantTab(t, s, "dis tps('usa/Alas", "dis tps('usa/Alaska')", "")
	wantTab(t, s, "clear topicstr('usa/Alabama/", "clear topicstr('usa/Alabama/Auburn')", "")
	wantTab(t, s, "def sub(S) topicstr('it''s/", "def sub(S) topicstr('it''s/here')", "")
	wantTab(t, s, "dis tps('/r", "dis tps('/rooted')", "")
	wantTab(t, s, "dis tps('none/", "dis tps('none/", "")
	wantTab(t, s, `\tree us`, `\tree 'usa`, "")
	wantTab(t, s, `\tree 'usa/Alas`, `\tree 'usa/Alaska'`, "")
}

func TestNamesOfFlowsRulesAndClusterObjectsAreCompleted(t *testing.T) {
	s, n := realSession(t)
	n.MQSC(`DEFINE FLOW(ROUTER)
DEFINE AGGRPOL(QUOTES)
SET CHLAUTH(PARTNER) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)
DEFINE CHANNEL(TO.QM1) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')
DEFINE QLOCAL(SALES) CLUSTER(C)
DEFINE TOPIC(NEWS) TOPICSTR('news') CLUSTER(C)`, n.ConnName())
	for object, name := range map[string]string{"flow": "ROUTER", "aggrpol": "QUOTES", "chlauth": "PARTNER", "clusqmgr": "QM1",
		"qcluster": "SALES", "tcluster": "NEWS"} {
		n.WaitFor("DISPLAY "+object+"(*)", name)
		wantTab(t, s, "dis "+object+"("+name[:2], "dis "+object+"("+name+")", "")
	}
	wantTab(t, s, "def fnode(N) flow(", "def fnode(N) flow(ROUTER)", "")
}

func TestStructuresAndMembersOfAGroupAreCompleted(t *testing.T) {
	testtier.Long(t)
	n := testnet.New(t, "QM1", testnet.Options{Embedded: true})
	config := node.Config{Group: "QSG1", Member: n.Name, Dir: filepath.Join(n.Dir(), daemon.GroupDir), Listen: testnet.FreeAddr(t), LeaseSeconds: 60}
	if err := node.Create(t.Context(), &config, "", nil); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.WaitFor("DISPLAY GROUP", "STATUS(ACTIVE)")
	n.MQSC("DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)")
	s := sessionWith(t, n)
	wantTab(t, s, "dis cfstruct(a", "dis cfstruct(APP)", "")
	wantTab(t, s, "def ql(z) cfstruct(a", "def ql(z) cfstruct(APP)", "")
	wantTab(t, s, "dis ql(z) cmdscope(", "dis ql(z) cmdscope(QM1)", "")
}

func TestConnectionIdentifiersAreCompleted(t *testing.T) {
	s, n := realSession(t)
	n.Connect()
	id := regexp.MustCompile(`\bCONN\((\w{16})\)`).FindStringSubmatch(n.MQSC("DISPLAY CONN(*) WHERE(CHANNEL EQ %s)", testnet.ClientChannel))[1]
	wantTab(t, s, "stop conn("+strings.ToLower(id), "stop conn("+id+")", "")
	if all := s.names("CONN", id[:4]).Names; len(all) < 2 || !strings.Contains(strings.Join(all, " "), id) {
		t.Errorf("%q lacks %s or the shell's own connection", all, id)
	}
}

func defineQueues(n *testnet.Node, count int) {
	var script strings.Builder
	for i := range count {
		fmt.Fprintf(&script, "DEFINE QLOCAL(MANY.%05d)\n", i)
	}
	n.MQSC("%s", &script)
}

// The names that are sent share MANY.00, but the last name does not.
func TestCompletionAmongMoreNamesThanAreSent(t *testing.T) {
	s, n := realSession(t)
	defineQueues(n, 250)
	n.MQSC("DEFINE QLOCAL(MANY.Z)\nDEFINE QLOCAL('MANY.00249x')")
	if list := s.names("QLOCAL", "MA"); len(list.Names) != mqsc.MaxNames+1 {
		t.Errorf("%d names were sent", len(list.Names))
	}
	wantTab(t, s, "dis ql(ma", "dis ql(MANY.", "")
	wantTab(t, s, "dis ql(MANY.", "dis ql(MANY.", "MANY.00199 and 52 more")
	var hint strings.Builder
	s.err = &hint
	if s.hintName("dis ql(many.00249x)"); !strings.Contains(hint.String(), "'MANY.00249x'") {
		t.Errorf("the hint is %q", &hint)
	}
}

// BenchmarkCompletion times one Tab among 50,000 queues. The target is 200 ms.
func BenchmarkCompletion(b *testing.B) {
	s, n := realSession(b)
	defineQueues(n, 50000)
	for _, c := range [][2]string{{"MANY.", "and 49800 more"}, {"many.", "and 49800 more"}, {"MANY.123", "MANY.12399"}} {
		b.Run(c[0], func(b *testing.B) {
			for b.Loop() {
				wantTab(b, s, "DISPLAY QLOCAL("+c[0], "DISPLAY QLOCAL("+c[0], c[1])
			}
		})
	}
}
