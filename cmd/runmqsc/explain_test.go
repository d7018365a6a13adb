package main

import (
	"testing"
	"time"
)

func TestExplainArguments(t *testing.T) {
	for arg, want := range map[string]string{
		"orders --user bob --persistent":                   "persistent=yes&queue=ORDERS&user=bob",
		"'orders' --size=5 --persistent=false":             "persistent=no&queue=orders&size=5",
		"--topic 'it''s a/b' --property a=1 --property b=": "property=a%3D1&property=b%3D&topic=it%27s+a%2Fb",
		"q --route --wait 5":                               "queue=Q&route=yes&wait=5",
		"q --route --wait 2m":                              "queue=Q&route=yes&wait=120",
		"q --wait=soon":                                    "",
		"A B":                                              "", "A --size": "", "A --colour red": "", "'A": "",
	} {
		if query, err := explainQuery(arg); query.Encode() != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s and %v, want %s", arg, query.Encode(), err, want)
		}
	}
}

func TestWaitTakesAUnit(t *testing.T) {
	for text, want := range map[string]time.Duration{"30": 30 * time.Second, "5s": 5 * time.Second, "2m": 2 * time.Minute} {
		if f, err := parseFlags([]string{"-w", text}); err != nil || f.wait != want {
			t.Errorf("-w %s: %v, %v", text, f, err)
		}
	}
}

func FuzzExplainArguments(f *testing.F) {
	f.Add("'q' --topic 'a''b' --size")
	f.Fuzz(func(t *testing.T, arg string) {
		if query, err := explainQuery(arg); err == nil && len(query["queue"]) > 1 {
			t.Errorf("two queues: %v", query)
		}
	})
}
