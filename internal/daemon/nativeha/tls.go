package nativeha

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
)

// loadKeys reads KeyRepository into keys. It returns nil if there is none.
func (c *Config) loadKeys(keys *tlsconfig.Keys) (*replica.TLS, error) {
	if c.KeyRepository == "" {
		return nil, nil
	}
	place := c.KeyRepository
	if !filepath.IsAbs(place) {
		place = filepath.Join(keys.Home, place)
	}
	spec, _ := auth.FindCipherSpec(cmp.Or(c.CipherSpec, defaultCipherSpec))
	config := &replica.TLS{MinVersion: spec.Min, MaxVersion: spec.Max, CipherSuites: spec.Suites}
	err := keys.Load(place, c.CertificateLabel)
	if err == nil {
		config.Certificate, config.Roots, err = keys.Identity(c.CertificateLabel)
	}
	if err != nil {
		if advice := keys.ConversionAdvice(place); advice != "" {
			return nil, fmt.Errorf("KeyRepository=%s: %s", c.KeyRepository, advice)
		}
		return nil, fmt.Errorf("KeyRepository=%s: %w", c.KeyRepository, err)
	}
	return config, nil
}

func namesTLS13Suite(spec auth.CipherSpec) bool {
	return spec.Min == tls.VersionTLS13 && len(spec.Suites) == 1
}

// TryKeys reads the keys of replication as a start with the settings next would. An instance starts again whenever it gives up its role.
func (i *Instance) TryKeys(next Config, passwordFile string) error {
	o := i.opt
	o.Config, o.Log = next, new(zerolog.Nop())
	o.Keys = &tlsconfig.Keys{Log: o.Log, Home: o.Keys.Home, PasswordFile: passwordFile}
	_, err := o.loadKeys(o.Keys)
	if err == nil && o.group.isEnabled() {
		_, err = o.groupTLS()
	}
	return err
}
