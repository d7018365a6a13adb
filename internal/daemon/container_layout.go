package daemon

import (
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// The directories and ports of IBM's container image.
var (
	containerScripts   = paths.ImageConfigDir
	containerKeys      = "/etc/mqm/pki/keys"
	containerSecrets   = []string{"/run/secrets", "/var/run/secrets"}
	containerPort      = 1414
	containerHTTPSAddr = ":9443"
)

// RelocateContainer moves those directories below root and replaces the ports, so that a test can run the image's entry
// point without a container engine. It must be called before any queue manager starts.
func RelocateContainer(root string, port int, httpsAddr string) {
	containerScripts, containerKeys = filepath.Join(root, containerScripts), filepath.Join(root, containerKeys)
	for i, dir := range containerSecrets {
		containerSecrets[i] = filepath.Join(root, dir)
	}
	containerPort, containerHTTPSAddr = port, httpsAddr
}
