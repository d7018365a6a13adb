package daemon

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
)

func TestWaitingInstanceNeedsItsClientCAFile(t *testing.T) {
	check := &startCheck{process: &process{dir: t.TempDir()}, next: config.Config{ClientCAFile: "missing.pem"}}
	if err := check.tryKeys(readiness.Keys{}); err == nil || !strings.Contains(err.Error(), "ClientCAFile") {
		t.Errorf("got %v", err)
	}
}
