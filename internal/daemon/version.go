package daemon

import (
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/version"
)

// Version is the release number that a queue manager reports.
var Version = version.Version

func buildInfo(emit func(obs.Sample)) {
	emit(obs.Sample{Name: "qmgrd_build_info", Help: "Always 1; the label has the version.", Labels: []string{"version"}, Values: []string{Version}, Value: 1})
}
