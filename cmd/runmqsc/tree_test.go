package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/mq"
)

func TestTreeSaysWhatKeepsEachTopic(t *testing.T) {
	s, n := realSession(t)
	n.MQSC("DEFINE TOPIC(USA) TOPICSTR('usa')\nDEFINE SUB(WATCH) TOPICSTR('usa/b/#') DESTCLAS(MANAGED)")
	conn := n.Connect()
	publish := func(name string, retain bool) *mq.Topic {
		topic, err := conn.OpenTopic(t.Context(), name)
		if err == nil {
			err = topic.Publish(t.Context(), mq.NewText("x"), mq.PubOptions{Retain: retain})
		}
		if err != nil {
			t.Fatal(err)
		}
		return topic
	}
	if err := errors.Join(publish("usa/a/idle", false).Close(t.Context()), publish("usa/a/kept", true).Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	publish("usa/c", false)
	draw := func(arg, want string) {
		t.Helper()
		var out strings.Builder
		s.out = &out
		if err := s.tree(t.Context(), arg); err != nil || !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("%s: %v\n%s", arg, err, &out)
		}
	}
	draw("'usa/#'", `\nusa  kept by topic object USA, 5 topics below
├─ a  kept by 2 topics below
│  ├─ idle  unused, removed in \d+m\d+s
│  └─ kept  kept by retained publication
├─ b  kept by durable subscription 'WATCH' to 'usa/b/#' \(not open\)
└─ c  kept by publisher CONN\([0-9A-F]{16}\)
$`)
	draw("'usa/a", `\nusa/a  kept by 2 topics below`)
	n.MQSC("ALTER QMGR TREELIFE(0)")
	draw("", `(?s)\n\(root\).* idle  unused, removed at the next restart`)
	publish("deep"+strings.Repeat("/x", maxDrawn), false)
	draw("deep", `^BRANCH.*\ndeep(/x){8}/# +40 [^└]*$`)
	publish("bidi/a\u202eb", false)
	draw("bidi", `└─ a\\u202eb  kept`)
	if err := s.tree(t.Context(), "USA"); err == nil || !strings.Contains(err.Error(), "case-sensitive") {
		t.Errorf("a missing topic gives %v", err)
	}
}
