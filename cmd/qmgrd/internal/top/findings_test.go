package top

import (
	"fmt"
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
	if !strings.Contains(screen, "RESET") || strings.Count(screen, "Retrying") != 1 || !strings.Contains(screen, "(1 of 2)  --once") {
		t.Error(screen)
	}
}
