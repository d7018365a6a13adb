package mqsc

import "testing"

func TestGuessedQueueDefinitionGetsItsCommand(t *testing.T) {
	for text, want := range map[string]string{
		"CREATE QUEUE X":               "did you mean DEFINE QLOCAL(X)?",
		"DEFINE QUEUE(X) MAXDEPTH(10)": "did you mean DEFINE QLOCAL(X)?",
		"create queue('a.b')":          "did you mean DEFINE QLOCAL('a.b')?",
		"DEFINE QUEUE":                 "did you mean DEFINE QLOCAL(name)?",
		"CREATE CHANNEL(C)":            "did you mean DEFINE?",
	} {
		if _, err := ParseCommand(text); err == nil || err.Hint != want {
			t.Errorf("%s: %+v", text, err)
		}
	}
}
