// Package nativeha runs a queue manager as one of three replicated instances. Package replica keeps the instances' stores equal;
// this one holds their configuration, their status, and the state that would otherwise stay on one host (docs/availability.md).
package nativeha

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
)

// The stanzas of qm.ini.
const (
	LocalStanza    = "NativeHALocalInstance"
	InstanceStanza = "NativeHAInstance"
	recoveryStanza = "NativeHARecoveryGroup"
)

const (
	defaultPort       = "9414"
	defaultCipherSpec = "ANY_TLS12_OR_HIGHER"
)

// Config is the content of the stanzas.
type Config struct {
	Name         string
	Instances    []replica.Instance
	LocalAddress string // host:port; the port may be blank

	KeyRepository, CertificateLabel, CipherSpec string
	PlainReplication                            bool

	HeartbeatInterval, HeartbeatTimeout time.Duration

	LogLimit int64 // bytes of log that are kept for a recovery group

	AssumeRestored bool // each start treats the directory as a copy

	hasLocalStanza bool
	group          groupSettings
}

// Enabled reports whether the queue manager is configured for replication, even if incompletely.
func (c *Config) Enabled() bool {
	return c.hasLocalStanza || len(c.Instances) > 0 || c.group.required()
}

// BeginStanza is called for each stanza of qm.ini. Repeated local stanzas merge.
func (c *Config) BeginStanza(name string) {
	switch strings.ToLower(name) {
	case strings.ToLower(LocalStanza):
		c.hasLocalStanza = true
	case strings.ToLower(InstanceStanza):
		c.Instances = append(c.Instances, replica.Instance{})
	case strings.ToLower(recoveryStanza):
		c.group.stanzas = append(c.group.stanzas, peerStanza{name: c.group.peer})
	}
}

// Keys reads the keys of the stanzas, by "stanza.key" in lower case.
var Keys = map[string]func(c *Config, value string) error{
	"nativehalocalinstance.name":              func(c *Config, v string) error { c.Name = v; return ValidName(v) },
	"nativehalocalinstance.keyrepository":     func(c *Config, v string) error { c.KeyRepository = v; return nil },
	"nativehalocalinstance.certificatelabel":  func(c *Config, v string) error { c.CertificateLabel = v; return nil },
	"nativehalocalinstance.cipherspec":        (*Config).setCipherSpec,
	"nativehalocalinstance.plainreplication":  func(c *Config, v string) error { return yesOrNo(&c.PlainReplication, v) },
	"nativehalocalinstance.assumerestored":    func(c *Config, v string) error { return yesOrNo(&c.AssumeRestored, v) },
	"nativehalocalinstance.localaddress":      (*Config).setLocalAddress,
	"nativehalocalinstance.heartbeatinterval": func(c *Config, v string) error { return milliseconds(&c.HeartbeatInterval, v, 10, 60_000) },
	"nativehalocalinstance.heartbeattimeout":  func(c *Config, v string) error { return milliseconds(&c.HeartbeatTimeout, v, 100, 120_000) },
	"nativehainstance.name":                   (*Config).setInstanceName,
	"nativehainstance.replicationaddress":     (*Config).setInstanceAddress,
}

var (
	namePattern = lazy.Regexp(`^[A-Za-z0-9._/%-]{1,48}$`)
	hostPattern = lazy.Regexp(`^[A-Za-z0-9._-]+$`)
)

// ValidName checks the name of an instance.
func ValidName(name string) error {
	if !namePattern().MatchString(name) {
		return fmt.Errorf("%q: an instance name has 1 to 48 of the characters A-Z a-z 0-9 . _ / %% -", name)
	}
	return nil
}

var errRepeatedKey = errors.New("the key is repeated; start a new " + InstanceStanza + " stanza for each instance")

func (c *Config) setInstanceName(name string) error {
	instance := &c.Instances[len(c.Instances)-1]
	if instance.Name != "" {
		return errRepeatedKey
	}
	instance.Name = name
	return ValidName(name)
}

func (c *Config) setInstanceAddress(text string) error {
	instance := &c.Instances[len(c.Instances)-1]
	if instance.Address != "" {
		return errRepeatedKey
	}
	host, port, err := splitAddress(text)
	if err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		err = fmt.Errorf("%q: name the host at which the other instances reach this one", text)
	}
	instance.Address = net.JoinHostPort(host, cmp.Or(port, defaultPort))
	return err
}

func (c *Config) setLocalAddress(text string) error {
	host, port, err := splitAddress(text)
	c.LocalAddress = net.JoinHostPort(host, port)
	return err
}

// splitAddress reads host(port) or host:port. Either part may be missing.
func splitAddress(text string) (host, port string, err error) {
	host, port, hasPort := strings.Cut(text, "(")
	if hasPort {
		var closed bool
		if port, closed = strings.CutSuffix(port, ")"); !closed {
			port = ""
		}
	} else if h, p, err := net.SplitHostPort(text); err == nil {
		host, port, hasPort = h, p, true
	}
	host = strings.Trim(strings.TrimSpace(host), "[]")
	if host != "" && net.ParseIP(host) == nil && !hostPattern().MatchString(host) {
		return "", "", fmt.Errorf("%q: use one host(port)", text)
	}
	if !hasPort {
		return host, "", nil
	}
	n, err := strconv.Atoi(strings.TrimSpace(port))
	if err != nil || n < 1 || n > 65535 {
		return "", "", fmt.Errorf("%q: use one host(port), with a port from 1 to 65535", text)
	}
	return host, strconv.Itoa(n), nil
}

func (c *Config) setCipherSpec(name string) error {
	if c.CipherSpec = strings.ToUpper(name); c.CipherSpec == "" || c.CipherSpec == "NULL" {
		c.CipherSpec = ""
		return nil
	}
	spec, ok := auth.FindCipherSpec(c.CipherSpec)
	if !ok {
		return fmt.Errorf("%q is not supported; use %s", name, defaultCipherSpec)
	}
	if namesTLS13Suite(spec) {
		return fmt.Errorf("%q: replication cannot select a TLS 1.3 cipher suite; use ANY_TLS13", name)
	}
	return nil
}

func yesOrNo(to *bool, value string) error {
	if *to = strings.EqualFold(value, "YES"); !*to && !strings.EqualFold(value, "NO") {
		return fmt.Errorf("%q: use YES or NO", value)
	}
	return nil
}

func milliseconds(to *time.Duration, value string, least, most int) error {
	n, err := strconv.Atoi(value)
	if err != nil || n < least || n > most {
		return fmt.Errorf("%q: use a number of milliseconds from %d to %d", value, least, most)
	}
	*to = time.Duration(n) * time.Millisecond
	return nil
}

// checkComplete finds missing keys. replica.Config.Validate checks the rest.
func (c *Config) checkComplete() error {
	if c.Name == "" {
		return fmt.Errorf("add a %s stanza with the Name of this instance", LocalStanza)
	}
	if len(c.Instances) != 3 && (len(c.Instances) > 0 || c.link() == nil) {
		return fmt.Errorf("there are %d %s stanzas; add one with Name and ReplicationAddress for each of the three instances",
			len(c.Instances), InstanceStanza)
	}
	for i, instance := range c.Instances {
		if instance.Name == "" || instance.Address == "" {
			return fmt.Errorf("%s stanza %d needs both Name and ReplicationAddress", InstanceStanza, i+1)
		}
	}
	if c.KeyRepository == "" && c.CipherSpec+c.CertificateLabel != "" {
		return fmt.Errorf("the %s stanza has a CipherSpec or CertificateLabel, but no KeyRepository", LocalStanza)
	}
	return nil
}

// bindAddress completes LocalAddress with the port of the instance's own ReplicationAddress.
func (c *Config) bindAddress() string {
	host, port, err := net.SplitHostPort(c.LocalAddress)
	if err != nil || host+port == "" {
		return ""
	}
	for _, instance := range c.Instances {
		if instance.Name == c.Name && port == "" {
			_, port, _ = net.SplitHostPort(instance.Address)
		}
	}
	return net.JoinHostPort(host, port)
}

// Hosts lists the distinct hosts of the instances, in the order of their names, so that every instance gives the same list.
func (c *Config) Hosts() (hosts []string) {
	for _, instance := range slices.SortedFunc(slices.Values(c.Instances), func(a, b replica.Instance) int { return cmp.Compare(a.Name, b.Name) }) {
		if host, _, _ := net.SplitHostPort(instance.Address); !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
