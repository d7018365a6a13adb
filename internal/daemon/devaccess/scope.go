package devaccess

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
)

// Variable is the environment variable that chooses the Scope.
const Variable = "QMGRD_DEV_ANONYMOUS"

// Scope says from where clients may connect as app while that user has no password.
type Scope string

// The values of Variable.
const (
	None     Scope = "none"
	Loopback Scope = "loopback"
	Any      Scope = "any"
)

// ChosenScope returns the value of Variable, which is blank if it is not set.
func ChosenScope() (Scope, error) {
	switch s := Scope(strings.ToLower(os.Getenv(Variable))); s {
	case "", None, Loopback, Any:
		return s, nil
	}
	return None, fmt.Errorf("%s=%q: use %s, %s or %s", Variable, os.Getenv(Variable), None, Loopback, Any)
}

// covers leaves out the rest of 127.0.0.0/8, from which the proxies of service meshes forward remote clients.
func (s Scope) covers(ip netip.Addr) bool {
	local := ip.Unmap() == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || ip == netip.IPv6Loopback()
	return s == Any || s == Loopback && local
}

// markerName is the empty file of a queue manager whose default scope is Loopback. A port forwarder makes remote clients look
// local, so that default must not reach a queue manager that has refused them before.
const markerName = "dev-anonymous"

// DefaultScope returns the scope of the queue manager in dir if Variable is not set.
func DefaultScope(dir string) Scope {
	if _, err := os.Stat(filepath.Join(dir, markerName)); err != nil {
		return None
	}
	return Loopback
}

// OpenByDefault makes Loopback the default scope.
func OpenByDefault(dir string) error { return os.WriteFile(filepath.Join(dir, markerName), nil, 0o640) }

// CloseByDefault makes None the default scope.
func CloseByDefault(dir string) error {
	if DefaultScope(dir) == None { // the directory may be read-only
		return nil
	}
	if err := os.Remove(filepath.Join(dir, markerName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
