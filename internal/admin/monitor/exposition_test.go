package monitor

import "testing"

func TestInvalidUTF8InALabelIsReplaced(t *testing.T) {
	if got := string(appendLabels(nil, []string{"description", "caf\xe9"})); got != "{description=\"caf\uFFFD\"} " {
		t.Errorf("%q", got)
	}
}
