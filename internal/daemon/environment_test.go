package daemon

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
)

func TestMultiInstanceWarnsOfTheContainersOwnVolume(t *testing.T) {
	t.Setenv("MQ_MULTI_INSTANCE", "true")
	for dir, want := range map[string]bool{paths.ImageDir: true, paths.SharedImageDir: false} {
		var c config.Config
		err := (&Options{DataDir: dir, Container: true}).readEnvironment(&c)
		if err != nil || strings.Contains(strings.Join(c.Warnings, "\n"), "MQ_MULTI_INSTANCE") != want {
			t.Errorf("%s: %q, %v", dir, c.Warnings, err)
		}
	}
}
