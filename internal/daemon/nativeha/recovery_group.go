package nativeha

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/ha/recovery/history"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
)

// The settings of the link to a group in another region.

const (
	defaultGroupPort = "9415"
	defaultLogLimit  = 2 << 30
)

// IBM's Helm chart mounts each site's own key here, and the other's certificate in ../trust.
var containerGroupKeys = "/etc/mqm/groupha/pki/keys"

// groupSettings are checked only when they are used, because earlier releases started with any values beside Enabled=No.
type groupSettings struct {
	name, role, localAddress, label, cipherSpec string
	peer, addresses, enabled                    string

	stanzas []peerStanza

	several, sync, inContainer bool
}

// peerStanza is a NativeHARecoveryGroup stanza. One without a GroupName continues the previous one.
type peerStanza struct{ name, enabled string }

func groupKey(field func(*groupSettings) *string) func(*Config, string) error {
	return func(c *Config, value string) error {
		*field(&c.group) = value
		return nil
	}
}

var groupKeys = map[string]func(*Config, string) error{
	"nativehalocalinstance.groupname":             groupKey(func(g *groupSettings) *string { return &g.name }),
	"nativehalocalinstance.grouprole":             groupKey(func(g *groupSettings) *string { return &g.role }),
	"nativehalocalinstance.grouplocaladdress":     groupKey(func(g *groupSettings) *string { return &g.localAddress }),
	"nativehalocalinstance.groupcertificatelabel": groupKey(func(g *groupSettings) *string { return &g.label }),
	"nativehalocalinstance.groupcipherspec":       groupKey(func(g *groupSettings) *string { return &g.cipherSpec }),
	"nativehalocalinstance.syncreplication":       (*Config).setSync,
	"nativeharecoverygroup.syncreplication":       (*Config).setSync,
	"nativeharecoverygroup.groupname":             (*Config).setPeer,
	"nativeharecoverygroup.replicationaddress":    groupKey(func(g *groupSettings) *string { return &g.addresses }),
	"nativeharecoverygroup.enabled":               (*Config).setPeerEnabled,
}

func init() { maps.Copy(Keys, groupKeys) }

func (c *Config) setSync(value string) error {
	c.group.sync = c.group.sync || !isOff(value)
	return nil
}

func (c *Config) setPeer(name string) error {
	c.group.several = c.group.several || c.group.peer != "" && c.group.peer != name
	c.group.peer = name
	if n := len(c.group.stanzas); n > 0 {
		c.group.stanzas[n-1].name = name
	}
	return nil
}

func (c *Config) setPeerEnabled(value string) error {
	c.group.enabled = value
	if n := len(c.group.stanzas); n > 0 {
		c.group.stanzas[n-1].enabled = value
	}
	return nil
}

// anyEnabled reports whether the stanzas leave any group enabled. For each group, the last Enabled counts.
func (g *groupSettings) anyEnabled() bool {
	enabled := map[string]string{}
	for _, s := range g.stanzas {
		enabled[s.name] = cmp.Or(s.enabled, enabled[s.name], "Yes")
	}
	for _, value := range enabled {
		if !isOff(value) {
			return true
		}
	}
	return false
}

// variables are those of IBM's container image, after MQ_NATIVE_HA_.
func (g *groupSettings) variables() map[string]*string {
	return map[string]*string{"GROUP_LOCAL_NAME": &g.name, "GROUP_ROLE": &g.role, "GROUP_LOCAL_ADDRESS": &g.localAddress,
		"GROUP_CIPHERSPEC": &g.cipherSpec, "GROUP_RECOVERY_NAME": &g.peer, "GROUP_REPLICATION_ADDRESS": &g.addresses,
		"GROUP_RECOVERY_ENABLED": &g.enabled}
}

func (g *groupSettings) readEnvironment() {
	g.inContainer = true
	for suffix, field := range g.variables() {
		*field = cmp.Or(os.Getenv(Variable+"_"+suffix), *field)
	}
}

func (g *groupSettings) isEnabled() bool {
	return !isOff(g.enabled) || g.enabled == "" && (len(g.stanzas) > 0 || g.peer != "") || g.several && g.anyEnabled()
}

func (g *groupSettings) groupRole() history.Role {
	if g.role == "" || strings.EqualFold(g.role, string(history.Live)) {
		return history.Live
	}
	return history.Recovery
}

// required reports whether the queue manager must not run as if it had no such settings.
func (g *groupSettings) required() bool { return g.isEnabled() || g.groupRole() != history.Live }

// link is nil unless there are settings for one.
func (c *Config) link() *replica.Link {
	g := &c.group
	if !g.required() && (g.name == "" || g.peer == "") {
		return nil
	}
	return &replica.Link{Role: string(g.groupRole()), Enabled: g.isEnabled(), Required: g.required() || len(c.Instances) == 0}
}

// members are the configured instances, or the local one in a group of one.
func (c *Config) members() []replica.Instance {
	if len(c.Instances) == 0 && c.link() != nil {
		return []replica.Instance{{Name: c.Name}}
	}
	return c.Instances
}

func (g *groupSettings) check() error {
	switch {
	case g.sync:
		return errors.New("SyncReplication=Yes is not supported: commits never wait for the recovery group. Remove the key to accept an asynchronous copy")
	case g.groupRole() != history.Live && !strings.EqualFold(g.role, string(history.Recovery)):
		return fmt.Errorf("GroupRole=%s: use Live or Recovery", g.role)
	case !isOff(g.enabled) && !slices.Contains([]string{"YES", "Y", "TRUE", "T", "1"}, strings.ToUpper(g.enabled)):
		return fmt.Errorf("%s: Enabled=%s: use Yes or No", recoveryStanza, g.enabled)
	case g.several:
		return fmt.Errorf("the %s stanzas name several groups, and only one is supported", recoveryStanza)
	case ValidName(g.name) != nil || ValidName(g.peer) != nil || g.name == g.peer:
		return fmt.Errorf("the %s and %s stanzas each need a different GroupName, of 1 to 48 of the characters A-Z a-z 0-9 . _ / %% -",
			LocalStanza, recoveryStanza)
	case g.isEnabled() && g.localAddress+g.addresses == "":
		return fmt.Errorf("set GroupLocalAddress, or ReplicationAddress in the %s stanza, or both", recoveryStanza)
	}
	return nil
}

func isLocalAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return hostport.IsLoopback(host)
}

// endpoints returns the names and addresses of the link. Without a host, the port is on loopback if the other group is.
func (g *groupSettings) endpoints() (recovery.Config, error) {
	c := recovery.Config{Name: g.name, Peer: g.peer, Enabled: g.isEnabled()}
	if !c.Enabled {
		return c, nil
	}
	for text := range strings.FieldsFuncSeq(g.addresses, func(r rune) bool { return r == ',' }) {
		host, port, err := splitAddress(strings.TrimSpace(text))
		if err != nil || host == "" || net.ParseIP(host).IsUnspecified() {
			return c, fmt.Errorf("ReplicationAddress=%s: use host(port), or several with commas", g.addresses)
		}
		c.Addresses = append(c.Addresses, net.JoinHostPort(host, cmp.Or(port, defaultGroupPort)))
	}
	if g.localAddress == "" {
		return c, nil
	}
	host, port, err := splitAddress(g.localAddress)
	if err != nil {
		return c, fmt.Errorf("GroupLocalAddress: %w", err)
	}
	if host == "" && len(c.Addresses) > 0 && !leavesHost(c) {
		host, _, _ = net.SplitHostPort(c.Addresses[0])
	}
	c.Listen = net.JoinHostPort(host, cmp.Or(port, defaultGroupPort))
	return c, nil
}

func leavesHost(c recovery.Config) bool {
	return c.Listen != "" && !isLocalAddress(c.Listen) || slices.ContainsFunc(c.Addresses, func(a string) bool { return !isLocalAddress(a) })
}

// LinksToAnotherHost reports whether the link to the other group uses more than loopback.
func (c *Config) LinksToAnotherHost() bool {
	link, _ := c.group.endpoints() // the start reports an error
	return leavesHost(link)
}

// GroupTrusts reports whether the link accepts each certificate in the trust store of a key repository. home resolves relative paths.
func (c *Config) GroupTrusts(home, repository string) bool {
	resolve := func(place string) string {
		if !filepath.IsAbs(place) {
			place = filepath.Join(home, place)
		}
		if info, err := vfs.OS().Stat(place); err == nil && info.IsDir() {
			return filepath.Clean(place)
		}
		return filepath.Dir(place)
	}
	return c.group.isEnabled() && c.group.label != "" && c.KeyRepository != "" && repository != "" && resolve(c.KeyRepository) == resolve(repository)
}

func (o *Options) linkConfig() (recovery.Config, error) {
	if err := o.group.check(); err != nil && o.link().Required {
		return recovery.Config{}, err
	}
	c, err := o.group.endpoints()
	c.QueueManager, c.Version, c.Store, c.OnWaiting, c.StopServing = o.QueueManager, o.Version, o.Store, o.OnLeader, o.StopServing
	c.ReadRole = func() (history.Role, error) {
		now, err := o.ReadConfig()
		if err == nil {
			err = now.group.check()
		}
		return now.group.groupRole(), err
	}
	if err != nil || !c.Enabled {
		return c, err
	}
	if c.TLS, err = o.groupTLS(); err == nil && c.TLS == nil && leavesHost(c) && !o.PlainReplication {
		err = errors.New("replication between groups needs TLS, because whoever reaches the port can read or replace the data: " +
			"set KeyRepository, or PlainReplication=YES on a trusted network")
	}
	return c, err
}

func (o *Options) groupTLS() (*tls.Config, error) {
	g := &o.group
	keys := Config{KeyRepository: o.KeyRepository, CertificateLabel: cmp.Or(g.label, o.CertificateLabel)}
	ownKeys := g.label != "" // otherwise the trust store may be that of the channels
	if g.inContainer {
		if names, _ := o.Store.FS.List(containerGroupKeys); len(names) > 0 {
			keys.KeyRepository, keys.CertificateLabel = containerGroupKeys, g.label
			ownKeys = true
		}
	}
	if err := keys.setCipherSpec(cmp.Or(g.cipherSpec, o.CipherSpec)); err != nil {
		return nil, fmt.Errorf("GroupCipherSpec: %w", err)
	}
	if keys.KeyRepository == "" && keys.CipherSpec+g.label != "" {
		return nil, errors.New("there is a GroupCipherSpec or GroupCertificateLabel, but no KeyRepository")
	}
	loaded, err := keys.loadKeys(&tlsconfig.Keys{Log: o.Log, Home: o.Keys.Home, PasswordFile: o.Keys.PasswordFile})
	if loaded == nil {
		return nil, err
	}
	return loaded.BetweenGroups(o.Store.Clock, ownKeys)
}
