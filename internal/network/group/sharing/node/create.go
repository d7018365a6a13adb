package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Default ports lie below Linux's ephemeral range, so that they are still free at the next start.
const (
	firstDefaultPort = 20000
	defaultPorts     = 12000
)

// Create completes a configuration and writes a new member's group directory. keyFile names the
// group's key, and may be empty if one of neighbors, the members in the same data directory, has it.
func Create(ctx context.Context, c *Config, keyFile string, neighbors []Config) error {
	c.Format, c.Instance, c.LeaseSeconds = configFormat, strings.ToLower(rand.Text()[:16]), cmp.Or(c.LeaseSeconds, DefaultLease)
	if err := c.check(); err != nil {
		return err
	}
	err := os.Mkdir(c.Dir, 0o700)
	switch {
	case err != nil:
	case !c.External():
		err = c.prepareEmbedded(ctx, keyFile, neighbors)
	case keyFile != "":
		err = errors.New("--group-key is for the embedded etcd; with --group-endpoints use --group-cert and --group-cert-key")
	default:
		err = c.prepareExternal(ctx)
	}
	if err != nil {
		return err
	}
	return c.write()
}

func (c Config) write() error {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return c.Save(configFile, append(text, '\n'))
}

func (c *Config) prepareExternal(ctx context.Context) (err error) {
	for _, path := range []*string{&c.CAFile, &c.CertFile, &c.CertKeyFile, &c.PasswordFile} {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	_, err = c.externalSettings()
	for i := 0; err == nil && i < len(c.Endpoints); i++ {
		err = c.checkTLS(ctx, c.Endpoints[i])
	}
	return err
}

func (c *Config) prepareEmbedded(ctx context.Context, keyFile string, neighbors []Config) error {
	var peers []string
	named := c.Join != ""
	for _, n := range neighbors {
		if n.Group == c.Group && !n.External() {
			peers = append(peers, n.Advertise)
			c.Join, c.QuotaBytes = cmp.Or(c.Join, n.Advertise), cmp.Or(c.QuotaBytes, n.QuotaBytes)
			keyFile = cmp.Or(keyFile, n.Path(KeyFile))
		}
	}
	if c.Join != "" && keyFile == "" {
		return fmt.Errorf("no member of group %s is in this data directory: copy a member's group/%s and pass it with --group-key", c.Group, KeyFile)
	}
	if err := c.installKey(keyFile); err != nil {
		return err
	}
	if err := c.chooseAddresses(neighbors); err != nil || c.Join == "" {
		return err
	}
	if !named { // any neighbor that is running will do
		if err := c.savePeers(peers); err != nil {
			return err
		}
	}
	c.resolveNodes(ctx)
	_, err := c.listNodes(ctx, c.Join)
	if _, wrongKey := errors.AsType[*tls.CertificateVerificationError](err); wrongKey {
		return fmt.Errorf("%s is not the key of the group at %s", keyFile, c.Join)
	}
	// A neighbor may be created now and started later.
	if err != nil && !slices.ContainsFunc(neighbors, func(n Config) bool { return n.Group == c.Group && samePort(n.Advertise, c.Join) }) {
		return fmt.Errorf("no member of group %s answers at %s: %w", c.Group, c.Join, err)
	}
	return nil
}

func samePort(a, b string) bool {
	return a[strings.LastIndex(a, ":")+1:] == b[strings.LastIndex(b, ":")+1:]
}

func (c *Config) chooseAddresses(neighbors []Config) (err error) {
	taken := func(address string) bool {
		return address == c.Join || slices.ContainsFunc(neighbors, func(n Config) bool { return n.Listen == address })
	}
	if c.Listen == "" {
		if c.Listen, err = freeAddress(c.Join, taken); err != nil {
			return err
		}
	}
	if taken(c.Listen) {
		return fmt.Errorf("another member listens at %s", c.Listen)
	}
	c.Advertise = cmp.Or(c.Advertise, c.Listen)
	if host, _, _ := net.SplitHostPort(c.Advertise); host == "" || net.ParseIP(host).IsUnspecified() {
		return fmt.Errorf("other members cannot connect to %s: name this host with --group-advertise HOST:PORT", c.Advertise)
	}
	return nil
}

// freeAddress picks a port on the interface that leads to peer, or on loopback.
func freeAddress(peer string, taken func(string) bool) (string, error) {
	host := "127.0.0.1"
	if peer != "" {
		route, err := net.Dial("udp", peer) // sends nothing
		if err != nil {
			return "", fmt.Errorf("cannot reach %s: %w", peer, err)
		}
		defer route.Close()
		host, _, _ = net.SplitHostPort(route.LocalAddr().String())
	}
	for range 100 {
		address := net.JoinHostPort(host, strconv.Itoa(firstDefaultPort+mathrand.IntN(defaultPorts)))
		if taken(address) {
			continue
		}
		if l, err := net.Listen("tcp", address); err == nil {
			return address, l.Close()
		}
	}
	return "", fmt.Errorf("found no free port on %s: choose one with --group-listen", host)
}
