package daemon

import "github.com/qmgrd/qmgrd/internal/obs"

// Version is the release number. The Makefile reads it from this line for the packages, and `make VERSION=…` overrides it.
var Version = "0.4.0"

func buildInfo(emit func(obs.Sample)) {
	emit(obs.Sample{Name: "qmgrd_build_info", Help: "Always 1; the label has the version.", Labels: []string{"version"}, Values: []string{Version}, Value: 1})
}
