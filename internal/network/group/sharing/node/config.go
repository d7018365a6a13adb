// Package node connects a member of a queue-sharing group to etcd: it runs an
// embedded node, or dials an external cluster. It owns the member's group directory.
package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// The files of a group directory.
const (
	configFile     = "group.json"
	KeyFile        = "group.key"
	certFile       = "group.crt"
	peersFile      = "peers"
	etcdDir        = "etcd"
	socketFile     = "etcd.sock"
	reserveFile    = "reserve"
	generationFile = "generation"
)

const (
	configFormat = 1

	// DefaultLease is in seconds.
	DefaultLease  = 10
	embeddedQuota = 8 << 30
	externalQuota = 2 << 30 // etcd's default, for servers that do not report theirs
	minQuota      = 16 << 20
)

// Config is a member's group.json.
type Config struct {
	Format   int    `json:"format"`
	Group    string `json:"group"`
	Member   string `json:"member"`
	Instance string `json:"instance"`

	LeaseSeconds int   `json:"leaseSeconds"`
	QuotaBytes   int64 `json:"quotaBytes,omitempty"`

	// For an embedded node.
	Listen    string `json:"listen,omitempty"`
	Advertise string `json:"advertise,omitempty"`
	Join      string `json:"join,omitempty"`

	// For an external cluster.
	Endpoints    []string `json:"endpoints,omitempty"`
	CAFile       string   `json:"caFile,omitempty"`
	CertFile     string   `json:"certFile,omitempty"`
	CertKeyFile  string   `json:"certKeyFile,omitempty"`
	User         string   `json:"user,omitempty"`
	PasswordFile string   `json:"passwordFile,omitempty"`

	// Dir is the group directory.
	Dir string `json:"-"`
}

// Store is a sharing.Store that its opener must close.
type Store interface {
	sharing.Store
	Links
	// Settled reports whether no change of etcd's membership is outstanding.
	Settled() bool
	// Replicas counts the embedded nodes, or is 0 if this member does not run one of them.
	Replicas() int
	// Roles describes the embedded nodes by instance. It is nil unless this member's node is running.
	Roles() map[string]Role
	// Problem returns what is wrong with this member's embedded node.
	Problem() error
	Close()
}

// Open starts the member's embedded node or its connection, without waiting for a quorum.
func Open(c Config, log *zerolog.Logger) Store {
	if c.External() {
		return openExternal(c)
	}
	return openEmbedded(c, log)
}

// countLimit is how long Evict may spend on counting messages.
const countLimit = 5 * time.Second

// Evict removes an inactive member from the group, using the credentials of c. It returns how many intra-group messages were
// waiting for that member.
func Evict(ctx context.Context, c Config, member string) (waiting int, err error) {
	client, err := c.Connect(ctx)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	counting, cancel := context.WithTimeout(ctx, countLimit)
	defer cancel()
	waiting, _ = sharing.CountMessages(counting, client, c.Group, xmitq.IGQQueue, xmitq.AgentKey(member)) // the eviction matters more
	err = sharing.Evict(ctx, client, c.Group, member)
	if err != nil && ctx.Err() != nil {
		return 0, fmt.Errorf("group %s has no quorum: %w", c.Group, err)
	}
	return waiting, err
}

// Direct returns the group's mode of direct delivery, after it has changed it to next unless that is empty.
func Direct(ctx context.Context, c Config, next direct.Mode) (mode direct.Mode, err error) {
	switch {
	case c.External() && next == direct.On:
		return mode, fmt.Errorf("group %s uses an external etcd, so its members have no port for direct delivery", c.Group)
	case c.External():
		return direct.Off, nil
	}
	client, err := c.Connect(ctx)
	if err != nil {
		return mode, err
	}
	defer client.Close()
	if next == "" {
		mode, err = sharing.ReadDirect(ctx, client, c.Group)
	} else {
		mode, err = next, sharing.SetDirect(ctx, client, c.Group, next)
	}
	if ctx.Err() != nil && err != nil {
		err = fmt.Errorf("group %s has no quorum: %w", c.Group, err)
	}
	return mode, err
}

// External reports whether the group uses an etcd cluster of its own.
func (c Config) External() bool { return len(c.Endpoints) > 0 }

// Lease is how long a silent member keeps its uncommitted gets.
func (c Config) Lease() time.Duration { return time.Duration(c.LeaseSeconds) * time.Second }

// Identity names the member.
func (c Config) Identity() sharing.Identity {
	return sharing.Identity{Group: c.Group, Name: c.Member, Instance: c.Instance, LinkAddress: c.Advertise}
}

// Path returns the path of a file in the group directory.
func (c Config) Path(name string) string { return filepath.Join(c.Dir, name) }

// Load reads the configuration in a group directory.
func Load(dir string) (Config, error) {
	path := filepath.Join(dir, configFile)
	text, err := textfile.ReadLegacyFile(path)
	if err != nil {
		return Config{}, err
	}
	c := Config{Dir: dir}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err = decoder.Decode(&c); err == nil {
		err = c.check()
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

var groupName = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,3}$`)

func (c Config) check() error {
	switch {
	case c.Format != configFormat:
		return fmt.Errorf("format %d is not supported", c.Format)
	case !groupName.MatchString(c.Group):
		return fmt.Errorf("%q is not a group name: use 1 to 4 upper-case letters and digits, starting with a letter", c.Group)
	case c.Member == "" || c.Instance == "":
		return errors.New("member and instance must not be empty")
	case c.Group == c.Member:
		return errors.New("the group and the queue manager must have different names")
	case c.LeaseSeconds < 2 || c.LeaseSeconds > 300:
		return errors.New("the lease must be 2 to 300 seconds")
	case c.QuotaBytes != 0 && c.QuotaBytes < minQuota:
		return errors.New("the quota must be at least 16M")
	case c.External():
		return c.checkExternal()
	case c.CAFile+c.CertFile+c.CertKeyFile+c.User+c.PasswordFile != "":
		return errors.New("certificates and users apply only with --group-endpoints")
	}
	return errors.Join(checkAddress(c.Listen), checkAddress(c.Advertise), checkAddress(c.Join))
}

func (c Config) checkExternal() error {
	switch {
	case c.Listen+c.Advertise+c.Join != "":
		return errors.New("--group-endpoints excludes --group-listen, --group-advertise and --group-join")
	case (c.CertFile == "") != (c.CertKeyFile == ""):
		return errors.New("give both --group-cert and --group-cert-key, or neither")
	case (c.User == "") != (c.PasswordFile == ""):
		return errors.New("give both --group-user and --group-password-file, or neither")
	}
	for _, endpoint := range c.Endpoints {
		u, err := url.Parse(endpoint)
		switch {
		case err != nil || u.Port() == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https":
			return errors.New("each endpoint must have the form https://HOST:PORT or http://HOST:PORT")
		case u.Scheme == "http" && c.CAFile+c.CertFile != "":
			return fmt.Errorf("endpoint %s would not use the certificates: use https", endpoint)
		}
	}
	return nil
}

func checkAddress(address string) error {
	_, port, err := net.SplitHostPort(address)
	if n, _ := strconv.Atoi(port); address != "" && (err != nil || n < 1 || n > 65535) {
		return fmt.Errorf("%q is not of the form HOST:PORT", address)
	}
	return nil
}

// Save durably replaces a file in the group directory.
func (c Config) Save(name string, data []byte) error {
	return vfs.ReplaceBytes(c.Path(name), 0o600, data)
}
