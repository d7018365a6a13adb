package selector

import (
	"slices"
	"strings"
	"testing"
)

func TestReads(t *testing.T) {
	sections, _, _ := strings.Cut(AMQPSections, ".")
	for text, want := range map[string][]string{
		"colour = 'red'":                      {"usr"},
		"JMSType = 'a' OR JMSXGroupSeq = 1":   {"usr", "mcd", "jms"},
		"MQTopicString = 'a' AND app.b.c = 1": {"usr", "mqps", "app"},
		amqpPrefix + "JMSCorrelationID = 'a'": {"usr", "jms", sections},
	} {
		s, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, folder := range []string{"usr", "mcd", "jms", "mq", "mqps", "app", sections} {
			if got := s.Reads(folder); got != slices.Contains(want, folder) {
				t.Errorf("%s: Reads(%s) = %v", text, folder, got)
			}
		}
	}
}
