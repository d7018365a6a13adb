package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/publicroots"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Reach is Connect for a command that also works from another machine: qm may be @NAME, a context.
// It may ask for a password, so call it before reading standard input.
func Reach(data, qm string) (*api.Client, error) {
	if !contexts.Selects(qm) {
		return Connect(data, qm)
	}
	c, err := contexts.Load(qm)
	if err != nil {
		return nil, err
	}
	client, err := ContextClient(c)
	if err != nil {
		return nil, err
	}
	if err := c.LogIn(context.Background(), client); err != nil {
		return nil, err
	}
	return api.NewClient(c.QMgr, client, func(err error) error {
		if refusal, ok := errors.AsType[*adminsock.Refusal](err); ok {
			return &api.Failure{Status: refusal.Status, Err: err}
		}
		return err
	}), nil
}

// ContextClient returns a context's client, which trusts the public CAs even if the system has no trust store.
func ContextClient(c *contexts.Context) (*adminsock.Client, error) {
	if c.CA == "" && c.Fingerprint == "" {
		publicroots.Install()
	}
	return c.Client()
}

// TLSFlags adds the flags that --connect and contexts share. addressFlag is the one that names the server.
func TLSFlags(c *cobra.Command, t *contexts.TLS, addressFlag string) {
	c.Flags().StringVar(&t.CA, "tls-ca", "", "PEM `file` with trusted CA certificates (default: the system trust store)")
	c.Flags().StringVar(&t.Cert, "tls-cert", "", "PEM `file` with the client's certificate")
	c.Flags().StringVar(&t.Key, "tls-key", "", "PEM `file` with its private key (default: in --tls-cert)")
	c.Flags().StringVar(&t.ServerName, "tls-name", "", "`name` in the server's certificate (default: the host of "+addressFlag+")")
}
