package routes

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

// readTable returns the fields that the manual lets each route change: the code spans in the second column of its row.
func readTable(t *testing.T) map[route][]string {
	text, err := os.ReadFile("../../../../docs/reference/routes.md")
	check(t, err)
	table := map[route][]string{}
	for _, r := range allRoutes {
		row := regexp.MustCompile(`(?m)^\| \[` + string(r) + `\][^|]*\|([^|]*)\|`).FindSubmatch(text)
		if row == nil {
			t.Fatalf("docs/reference/routes.md has no row for %s", r)
		}
		for _, field := range regexp.MustCompile("`(.*?)`").FindAllSubmatch(row[1], -1) {
			table[r] = append(table[r], string(field[1]))
		}
	}
	return table
}

// mayDiffer lists the fields in which a routed message may differ from its reference.
func (x *trial) mayDiffer(table map[route][]string) (fields []string) {
	for _, l := range x.legs {
		fields = append(fields, table[l.route]...)
	}
	if x.sender != mqClient && x.sender != delayClient { // each put gets its own
		fields = append(fields, "MsgId", "PutTime", "jms.Tms", "jms.Exp", "jms.Dst")
	}
	if x.sender == amqpClient && x.receiver == amqpClient { // message-id is the sender's
		fields = slices.DeleteFunc(fields, func(name string) bool { return name == "MsgId" })
	}
	if x.receiver == jmsClient && slices.Contains(fields, "Report") {
		fields = append(fields, "JMS_IBM_Report_COA", "JMS_IBM_Report_COD", "JMS_IBM_Report_Exception", "JMS_IBM_Report_Expiration")
	}
	return fields
}

// compare checks what the receiver sees of a routed message against what it sees of the reference.
func (x *trial) compare(m *message, want, got view, mayDiffer []string) {
	if want["Body"] == "" || m.text != "" && x.receiver != mqClient && want["Body"] != m.text {
		x.failf("the reference has the body %.80q", want["Body"])
	}
	for _, p := range m.properties {
		if _, ok := want[p.name]; !ok && p.isUser() && typeName(p.value) != "" {
			x.failf("the reference lacks property %s", p.name)
		}
	}
	all := maps.Clone(want)
	maps.Copy(all, got)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch {
		case name == "Expiry":
			x.compareExpiry(m, got[name], slices.Contains(mayDiffer, name))
		case got[name] != want[name] && !slices.Contains(mayDiffer, name):
			x.failf("%s is %.200q, and %.200q without the route", name, got[name], want[name])
		}
	}
}

// compareExpiry checks that the lifetime has counted down, unless a route has removed it.
func (x *trial) compareExpiry(m *message, millis string, removed bool) {
	n, err := strconv.ParseInt(millis, 10, 64)
	left := time.Duration(n) * time.Millisecond
	if unlimited := m.Expiry == 0 || removed; err != nil || unlimited != (left == 0) || left > m.Expiry || !unlimited && left < m.Expiry/2 {
		x.failf("Expiry is %s ms; it was sent with %v", millis, m.Expiry)
	}
}

// expectedReplies returns how many reports of each kind, and how many replies, must return to the sender.
func (x *trial) expectedReplies() map[string]int {
	queues, deadLetters, streamed := 1, 0, false // the reference is on a queue too
	for _, l := range x.legs {
		switch {
		case streamed:
		case l.route == stream: // the original reports, and the copy does not
			streamed = true
		case l.route.reads():
			queues++
		case l.route == retry:
			deadLetters++
		}
	}
	queues++ // the destination, or the queue of the original
	want, n, asked := map[string]int{"reply": len(x.messages)}, len(x.messages), x.messages[0].Report
	for kind, count := range map[string]int{"COA": int(min(asked&mqi.MQRO_COA, 1)) * queues, "COD": int(min(asked&mqi.MQRO_COD, 1)) * queues,
		"exception": int(min(asked&mqi.MQRO_EXCEPTION, 1)) * deadLetters} {
		want[kind] = count * n
	}
	return want
}

// kindOf classifies a message on the reply queue.
func (x *trial) kindOf(m *mq.Message) string {
	switch {
	case m.Type != mq.Report && strings.Contains(string(m.Body), replyText):
		return "reply"
	case m.Type != mq.Report || !slices.ContainsFunc(x.messages, func(sent message) bool { return sent.MsgID == m.CorrelID }):
		return "stray message"
	case m.Feedback == mqi.MQFB_COA:
		return "COA"
	case m.Feedback == mqi.MQFB_COD:
		return "COD"
	}
	return "exception"
}
