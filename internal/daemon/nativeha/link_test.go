package nativeha

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/certtest"
)

func TestLinkedGroupsNeverShareAnEpoch(t *testing.T) {
	owners := map[int64]string{}
	for name, peer := range map[string]string{"east": "west", "west": "east"} {
		var i Instance
		i.opt.group = groupSettings{name: name, peer: peer}
		for second := range int64(4) {
			i.linked.Store(false)
			if epoch := i.ownEpoch(second); epoch != second {
				t.Errorf("without a link, second %d has epoch %d", second, epoch)
			}
			i.linked.Store(true)
			epoch := i.ownEpoch(second)
			if epoch < second || epoch > second+1 || owners[epoch] == peer {
				t.Errorf("%s takes epoch %d at second %d", name, epoch, second)
			}
			owners[epoch] = name
		}
	}
}

func TestContainerUsesTheMountedGroupKeys(t *testing.T) {
	pki, mounted := t.TempDir(), containerGroupKeys
	containerGroupKeys = filepath.Join(pki, "keys")
	defer func() { containerGroupKeys = mounted }()
	must := func(errs ...error) {
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	issue := func(dir string, withKey bool) tls.ConnectionState {
		c, err := certtest.Issue(&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: dir}, NotAfter: time.Now().Add(time.Hour)}, nil, nil)
		must(err, os.MkdirAll(filepath.Join(pki, dir), 0o700), os.WriteFile(filepath.Join(pki, dir, "tls.crt"), []byte(c.CertPEM), 0o600))
		if withKey {
			must(os.WriteFile(filepath.Join(pki, dir, "tls.key"), []byte(c.KeyPEM), 0o600))
		}
		block, _ := pem.Decode([]byte(c.CertPEM))
		cert, err := x509.ParseCertificate(block.Bytes)
		must(err)
		return tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}
	}
	issue("keys/groupha", true)
	other, stranger := issue("trust/0", false), issue("elsewhere", false)
	o := Options{Store: store.Options{FS: vfs.OS(), Clock: clock.Real()}, Keys: &tlsconfig.Keys{}, Log: new(zerolog.Nop())}
	o.group.inContainer = true
	config, err := o.groupTLS()
	must(err)
	must(config.VerifyConnection(other))
	if config.VerifyConnection(stranger) == nil {
		t.Error("a certificate outside the trust store is accepted")
	}
}
