package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/publicroots"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

// external is a connection to an etcd cluster that runs outside the group.
type external struct {
	*failover
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func (c Config) externalSettings() (settings clientv3.Config, err error) {
	read := func(path string) []byte {
		text, readErr := textfile.ReadLegacyFile(path)
		err = cmp.Or(err, readErr)
		return []byte(text)
	}
	if c.User != "" {
		settings.Username, settings.Password = c.User, strings.TrimRight(string(read(c.PasswordFile)), "\r\n")
	}
	settings.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CAFile == "" {
		publicroots.Install()
	} else {
		settings.TLS.RootCAs = x509.NewCertPool()
		if !settings.TLS.RootCAs.AppendCertsFromPEM(read(c.CAFile)) && err == nil {
			err = fmt.Errorf("%s contains no PEM certificate", c.CAFile)
		}
	}
	if c.CertFile != "" {
		pair, pairErr := tls.X509KeyPair(read(c.CertFile), read(c.CertKeyFile))
		if pairErr != nil && err == nil {
			err = fmt.Errorf("%s and %s: %w", c.CertFile, c.CertKeyFile, pairErr)
		}
		settings.TLS.Certificates = []tls.Certificate{pair}
	}
	return settings, err
}

func openExternal(c Config) Store {
	ctx, cancel := context.WithCancel(context.Background())
	e := &external{failover: newFailover(c, func() []string { return c.Endpoints }), cancel: cancel}
	e.wg.Go(func() { e.run(ctx) })
	return e
}

// Usage asks the node that the member is connected to. During an alarm it reports the largest file of any node,
// because each node checks its own file and raises the alarm for all.
func (e *external) Usage(ctx context.Context) (sharing.Usage, error) {
	client, err := e.Client()
	if err != nil {
		return sharing.Usage{}, err
	}
	probe, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	connected := clientv3.NewMaintenanceFromMaintenanceClient(clientv3.RetryMaintenanceClient(client, client.ActiveConnection()), client)
	status, err := connected.Status(probe, "")
	if err != nil {
		return sharing.Usage{}, err
	}
	quota := cmp.Or(max(status.DbSizeQuota, 0), e.config.QuotaBytes, externalQuota)
	usage := sharing.Usage{File: status.DbSize, InUse: status.DbSizeInUse, Quota: min(quota, cmp.Or(e.config.QuotaBytes, quota)),
		Revision: status.Header.Revision, Alarm: strings.Contains(strings.Join(status.Errors, " "), "NOSPACE")}
	if usage.Alarm {
		usage.File = max(usage.File, e.largestFile(ctx, client))
	}
	return usage, nil
}

// largestFile leaves out the nodes that do not answer within a second.
func (e *external) largestFile(ctx context.Context, client *clientv3.Client) (largest int64) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	sizes := make(chan int64, len(e.config.Endpoints))
	for _, endpoint := range e.config.Endpoints {
		e.wg.Go(func() { // dialing can outlast ctx
			status, err := client.Status(ctx, endpoint)
			if err == nil {
				sizes <- status.DbSize
			}
		})
	}
	for range e.config.Endpoints {
		select {
		case size := <-sizes:
			largest = max(largest, size)
		case <-ctx.Done():
			return largest
		}
	}
	return largest
}

// Defragment takes one node at a time, because a node does not answer meanwhile.
func (e *external) Defragment(ctx context.Context) error {
	client, err := e.Client()
	if err != nil {
		return err
	}
	for _, endpoint := range e.config.Endpoints {
		probe, cancel := context.WithTimeout(ctx, time.Second)
		_, nodeErr := client.Status(probe, endpoint)
		if cancel(); nodeErr == nil {
			_, nodeErr = client.Defragment(ctx, endpoint)
		}
		if nodeErr != nil {
			err = errors.Join(err, fmt.Errorf("etcd node %s: %w", endpoint, nodeErr))
		}
	}
	return err
}

func (*external) Settled() bool          { return true }
func (*external) Replicas() int          { return 0 }
func (*external) Roles() map[string]Role { return nil }
func (*external) Problem() error         { return nil }
func (*external) Verify()                {}

func (e *external) Close() {
	e.cancel()
	e.wg.Wait()
}
