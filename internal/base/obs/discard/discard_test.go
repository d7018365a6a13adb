package discard

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

func TestManualListsEveryReason(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/message-loss.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range definitions {
		if d.kind != Discard {
			continue
		}
		logged := "yes"
		if !d.logged {
			logged = "no"
		}
		if !regexp.MustCompile("(?m)^\\| `" + d.label + "` .*\\| " + logged + " \\|$").Match(page) {
			t.Errorf("no row for %s with Logged = %s", d.label, logged)
		}
	}
}

func TestAllDiscardsAreCountedAndTheLogIsLimited(t *testing.T) {
	var out strings.Builder
	clk := clock.NewFake(time.Now())
	log := zerolog.New(&out)
	l := NewLedger(&log, obs.NewRepeats(clk), time.Now)
	for range 25 {
		l.Record(Event{Reason: Expired, Count: 1, Object: "Q"})
		l.Record(Event{Reason: Generated, Count: 2, Object: "Q"})
	}
	clk.Advance(time.Minute)
	if l.Count(Expired) != 25 || l.Count(Generated) != 50 {
		t.Errorf("counts are %d and %d", l.Count(Expired), l.Count(Generated))
	}
	if text := out.String(); strings.Count(text, messageID) != 11 || !strings.Contains(text, "15 more times") {
		t.Errorf("log:\n%s", text)
	}
}
