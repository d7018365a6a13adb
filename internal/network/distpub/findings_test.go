package distpub_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRemedyForAnUnreachableParentFollowsTheReason(t *testing.T) {
	for script, remedy := range map[string]string{
		"DEFINE QLOCAL(OTHER) USAGE(XMITQ)":             "it needs a transmission queue or alias with its name",
		"DEFINE QLOCAL(FAR) USAGE(XMITQ) PUT(DISABLED)": "correct that in its transmission queue",
		"DEFINE QLOCAL(FAR) USAGE(XMITQ) MAXDEPTH(0)":   "raise the limit of its transmission queue",
		"DEFINE QLOCAL(FAR) USAGE(XMITQ)":               "no answer from it has been read",
	} {
		simulate(t, topology{}, 1, func(w *simulation) {
			a := w.sites["A"]
			a.mqsc(script, "ALTER QMGR PARENT(FAR)")
			w.settle()
			if findings := fmt.Sprint(a.engine.Findings(true)); !strings.Contains(findings, remedy) {
				w.Errorf("after %s, the findings lack %q: %s", script, remedy, findings)
			}
		})
	}
}
