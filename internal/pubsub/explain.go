package pubsub

import (
	"fmt"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// Explain fills KeptBy and Removal of each topic in the page.
func (l *Level) Explain(now time.Time) {
	l.Self.explain(now)
	for i := range l.Children {
		l.Children[i].explain(now)
	}
}

func (u *Usage) explain(now time.Time) {
	add := func(format string, args ...any) { u.KeptBy = append(u.KeptBy, fmt.Sprintf(format, args...)) }
	until := func(t time.Time) time.Duration { return max(t.Sub(now), 0).Round(time.Second) }
	if u.Object != "" {
		add("topic object %s", u.Object)
	}
	if u.Retained && u.RetainedUntil.IsZero() {
		add("retained publication")
	} else if u.Retained {
		add("retained publication (expires in %v)", until(u.RetainedUntil))
	}
	for _, conn := range u.Connections {
		add("publisher CONN(%s)", ShortConn(conn))
	}
	if more := u.Publishers - len(u.Connections); more > 0 {
		add("%s", textwrap.Counted(more, "more publisher"))
	}
	for _, s := range u.Subscriptions {
		add("%s", s.describe(u.Topic))
	}
	if more := u.Subscribers - len(u.Subscriptions); more > 0 {
		add("%s", textwrap.Counted(more, "more subscription"))
	}
	if u.BelowAtLeast {
		add("at least %s below", textwrap.Counted(u.Below, "topic"))
	} else if u.Children > 0 {
		add("%s below", textwrap.Counted(max(u.Below, u.Children), "topic"))
	}
	if !u.RemoveAt.IsZero() {
		u.Removal = fmt.Sprintf("removed in %v", until(u.RemoveAt))
	} else if u.Unused {
		u.Removal = "removed at the next restart, because TREELIFE is 0"
	}
}

// ShortConn returns the part of a connection identifier that DISPLAY CONN takes.
func ShortConn(id string) string { return id[max(len(id)-16, 0):] }

// WhenUnusedGo explains a value of TREELIFE in a sentence.
func WhenUnusedGo(treeLife int64) string {
	if treeLife == 0 {
		return "Unused topics stay until a restart, because TREELIFE is 0."
	}
	return fmt.Sprintf("Unused topics go after TREELIFE(%d) seconds for each level.", treeLife)
}

func (s SubUsage) describe(topic string) string {
	if s.ProxyFor != "" {
		return fmt.Sprintf("subscribers to '%s' on or beyond %s", s.Filter, s.ProxyFor)
	}
	var words []string
	if s.Durable {
		words = append(words, "durable")
	}
	if words = append(words, "subscription"); s.Name != "" {
		words = append(words, "'"+s.Name+"'")
	}
	if s.Filter != topic {
		words = append(words, "to '"+s.Filter+"'")
	}
	if !s.Open {
		words = append(words, "(not open)")
	}
	return strings.Join(words, " ")
}

// proxyFor returns the queue manager in the name of a proxy subscription, SYSTEM.PROXY.qmgr.hash, or "" for another subscription.
func proxyFor(s *Sub) string {
	if s.Type != SubProxy {
		return ""
	}
	name := strings.TrimPrefix(s.Name, "SYSTEM.PROXY.")
	return name[:max(0, strings.LastIndexByte(name, '.'))]
}
