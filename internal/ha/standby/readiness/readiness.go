// Package readiness tries what the start of a queue manager needs, for an instance that waits to take over: a standby, a replica or
// the leader of a recovery group.
package readiness

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Interval is how often a waiting instance is checked.
const Interval = time.Second

// checksPerKeyCheck spares the CPU, because a key store is slow to decrypt by design.
const checksPerKeyCheck = 5

// A report has at most so many faults, of so many characters.
const maxFaults, maxFaultLen = 3, 300

// Port is an address that the start must bind.
type Port struct{ Setting, Address string }

// Needs are what a start would fail without, or serve badly without.
type Needs struct {
	Scripts []string          // files
	Values  map[string]string // of their variables
	Lenient bool              // a syntax error in them does not end the start
	// Automatic are those of Scripts in which a wrong encoding counts as a failed command, not as a syntax error.
	Automatic []string
	Ports     []Port
	Missing   []error // what the caller has found while it listed those

	Serving     *Serving // nil if it is unknown
	NoAutoStart bool     // the start would run no listener or service
	DiskFull    bool
}

// Report is what an instance tells the others, as JSON.
type Report struct {
	Faults  []string `json:"faults,omitempty"`  // from a waiting instance
	Serving *Serving `json:"serving,omitempty"` // from the one that runs the queue manager
}

// Problem says why the instance could not take over, or returns "".
func (r Report) Problem() string {
	return fmt.Sprintf("%.*s", maxFaults*maxFaultLen, strings.Join(r.Faults, "; "))
}

// Checker remembers the results of slow checks. One goroutine uses it.
type Checker struct {
	Host string
	// InGroup is mqsc.RunOptions.InGroup.
	InGroup func() bool
	// TryPort binds an address without listening on it, and releases it.
	TryPort func(address string) error
	// TryKeys reads the key repository.
	TryKeys func(Keys) error
	// TryReplicationKeys may be nil.
	TryReplicationKeys func() error

	scripts          map[string]script
	keys             Keys // that keyCheck has tried
	keyCheck         slowCheck
	replicationCheck slowCheck
}

// slowCheck keeps a result for checksPerKeyCheck calls. The zero value has none.
type slowCheck struct {
	fault error
	age   int
}

func (s *slowCheck) result(try func() error) error {
	if s.age == 0 {
		s.fault = try()
	}
	s.age = (s.age + 1) % checksPerKeyCheck
	return s.fault
}

// Check changes nothing.
func (c *Checker) Check(ctx context.Context, needs Needs) (r Report) {
	faults, set := append(slices.Clone(needs.Missing), c.checkReplicationKeys()), settings{}
	for _, name := range needs.Scripts {
		faults = append(faults, c.checkScript(ctx, name, needs, set))
	}
	for _, port := range needs.Ports {
		faults = append(faults, c.checkPort(port, needs.Serving))
	}
	if serving := needs.Serving; serving != nil {
		faults = append(faults, c.checkKeys(set.keys(serving.Keys)))
		if !needs.NoAutoStart {
			faults = append(faults, c.checkStarted(serving, set)...)
		}
		if needs.DiskFull && !serving.DiskFull {
			faults = append(faults, errors.New("its disk is full"))
		}
	}
	for _, fault := range faults {
		if fault != nil && len(r.Faults) < maxFaults {
			r.Faults = append(r.Faults, fmt.Sprintf("%.*s", maxFaultLen, fault))
		}
	}
	return r
}

// checkPort accepts a port that is in use if the serving instance holds it on this machine, or might.
func (c *Checker) checkPort(port Port, serving *Serving) error {
	err := c.TryPort(port.Address)
	if err == nil || errors.Is(err, syscall.EADDRINUSE) && (serving == nil || serving.holds(c.Host, port.Address)) {
		return nil
	}
	return fmt.Errorf("%s %s: %w", port.Setting, port.Address, err)
}

// checkStarted tries the listeners and services. A listener's address need not be this machine's, because it may move with the role.
func (c *Checker) checkStarted(serving *Serving, set settings) (faults []error) {
	for _, l := range serving.Listeners {
		err := c.checkPort(Port{strings.ToLower(l.Object) + " " + l.Name, set.address(l)}, serving)
		if _, unknownName := errors.AsType[*net.DNSError](err); !unknownName && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			faults = append(faults, err)
		}
	}
	for _, service := range serving.Services {
		if program := set.value("SERVICE", service.Name, "STARTCMD", service.Value); program == service.Value {
			if _, err := os.Stat(program); err != nil {
				faults = append(faults, fmt.Errorf("service %s: %w", service.Name, err))
			}
		}
	}
	return faults
}

func (c *Checker) checkKeys(keys Keys) error {
	if !keys.equal(c.keys) {
		c.keys = keys
		c.keyCheck = slowCheck{}
	}
	return c.keyCheck.result(func() error { return c.TryKeys(keys) })
}

func (c *Checker) checkReplicationKeys() error {
	if c.TryReplicationKeys == nil {
		return nil
	}
	return c.replicationCheck.result(c.TryReplicationKeys)
}
