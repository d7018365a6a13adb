// Package publicroots supplies Mozilla's root certificates to a system that has none, such as the container image.
package publicroots

import (
	"crypto/x509"
	"sync"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// Install makes them the fallback for connections that trust the system's roots. It replaces the library's init function,
// which would parse them at the start of every command and probe.
var Install = sync.OnceFunc(func() {
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		if cert, err := x509.ParseCertificate(root.Certificate); err == nil {
			pool.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	x509.SetFallbackRoots(pool)
})
