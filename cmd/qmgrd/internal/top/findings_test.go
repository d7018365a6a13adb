package top

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func TestLongFindingKeepsItsAdviceOnASmallScreen(t *testing.T) {
	long := diagnosis.Finding{Problem: "Retrying", Cause: strings.Repeat("sequence number ", 40) + "RESET"}
	var v View
	v.Feed(&api.Top{Findings: []diagnosis.Finding{long, long}})
	screen := fmt.Sprint(v.render(80, 24))
	if !strings.Contains(screen, "RESET") || strings.Count(screen, "Retrying") != 1 || !strings.Contains(screen, "(1 of 2)  f shows all") {
		t.Error(screen)
	}
}

func TestEveryFindingIsReachedOnASmallScreen(t *testing.T) {
	var picture api.Top
	var missing []string
	for i := range 11 {
		effect := diagnosis.Finding{Kind: "queue", Name: fmt.Sprint("XQ", i), Problem: "Full", Cause: "depth 9 of 9"}
		picture.Findings = append(picture.Findings, diagnosis.Finding{Kind: "channel", Name: fmt.Sprint("C", i), Problem: "Retrying",
			Cause: strings.Repeat("unreachable ", 12) + fmt.Sprintf("end%d.", i), Effects: []diagnosis.Finding{effect}, Manual: "channels#tools"})
		missing = append(missing, fmt.Sprintf("\nRetrying: channel C%d: unreachable", i),
			fmt.Sprintf(" end%d.\n  ↳ Full: queue XQ%[1]d: depth 9 of 9\n", i))
	}
	v := fedView(&picture)
	v.key('f')
	for range 60 {
		screen := screenText(v, 80, 24)
		missing = slices.DeleteFunc(missing, func(text string) bool { return strings.Contains(screen, text) })
		if regexp.MustCompile(`\b(u|un|unr|unre|unrea|unreac|unreach|unreacha|unreachab|unreachabl)\n`).MatchString(screen) {
			t.Fatalf("a word is cut:\n%s", screen)
		}
		v.key(keyDown)
	}
	if screen := screenText(v, 80, 24); len(missing) > 0 || strings.Contains(screen, "lines below") ||
		!strings.Contains(screen, "qmgrd help channels#tools") {
		t.Errorf("never shown: %q\n%s", missing, screen)
	}
	v.filter = "xq7"
	if found := v.Report().Findings; len(found) != 1 || found[0].Name != "C7" {
		t.Errorf("the filter for an effect finds %v", found)
	}
}

func TestEndedFindingsAreListedApartAndDisplaceNoOthers(t *testing.T) {
	ended := diagnosis.Finding{Kind: "object", Name: "OLD", Problem: "Refused with 2085", Ended: true}
	v := fedView(&api.Top{Findings: append(slices.Repeat([]diagnosis.Finding{ended}, 30),
		diagnosis.Finding{Kind: "queue", Name: "NOW", Problem: "No consumer"})})
	want := regexp.MustCompile(`ATTENTION \(1[ )].*\nNo consumer: queue NOW *\n *\nNOT SEEN IN THE LAST MINUTE \(.*30\).*\nRefused`)
	texts := []string{strings.Join(v.Text(80), "\n"), screenText(v, 80, 24)}
	v.key('f')
	for _, text := range append(texts, screenText(v, 80, 24)) {
		if !want.MatchString(text) {
			t.Error(text)
		}
	}
}
