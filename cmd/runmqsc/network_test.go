package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestNetworkIsDrawnAsByTheCommand(t *testing.T) {
	s, n := realSession(t)
	n.MQSC("DEFINE QLOCAL(FAR) USAGE(XMITQ)\nDEFINE CHANNEL(TO.FAR) CHLTYPE(SDR) XMITQ(FAR) CONNAME('%s')", n.ConnName())
	for _, line := range []string{"network", "network 2s"} {
		var out strings.Builder
		s.out, s.err = &out, &out
		s.backslash(t.Context(), &fakeTerminal{}, line, mqsc.Result{})
		if got := out.String(); got != n.Network().Text(0) || !strings.Contains(got, "TO.FAR is INACTIVE, and is not triggered") {
			t.Error(got)
		}
	}
}
