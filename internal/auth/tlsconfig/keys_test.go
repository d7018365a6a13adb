package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// repository installs files of testdata, given as name or name=source, in a key directory and loads it.
func repository(t *testing.T, files ...string) (*Keys, error) {
	t.Helper()
	log, dir := zerolog.Nop(), t.TempDir()
	for _, file := range append(files, "password") {
		name, source, _ := strings.Cut(file, "=")
		b, err := os.ReadFile(filepath.Join("testdata", cmp.Or(source, name)))
		mode := os.FileMode(0o644)
		if isPKCS12(name) || hasKey(b) {
			mode = 0o600
		}
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), b, mode)); err != nil {
			t.Fatal(err)
		}
	}
	k := &Keys{Log: &log, Home: dir, PasswordFile: filepath.Join(dir, "password")}
	return k, k.Load(filepath.Join(dir, "key"), "")
}

// handshake connects a client to a server and returns the common name that the server presented.
func handshake(t *testing.T, server *tls.Config, client *Keys) (string, error) {
	t.Helper()
	config, err := client.Client("CH", Policy{CipherSpec: "ANY_TLS12"})
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			defer c.Close()
			err = c.(*tls.Conn).Handshake()
		}
		served <- err
	}()
	c, err := tls.Dial("tcp", l.Addr().String(), config)
	if err = errors.Join(err, <-served); err != nil {
		return "", err
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0].Subject.CommonName, nil
}

func TestKeyStoresAndRevocation(t *testing.T) {
	const trust = "trust.pem=ca.pem"
	for _, c := range []struct{ name, server, client, label, want string }{
		{"label selects a key", "key.p12", "", "ONE", "one"},
		{"label selects the other key", "key.pfx=key.p12", "", "two", "two"},
		{"imported self-signed client", "key.p12", "self.key self.pem", "", "one"},
		{"unknown self-signed client", "one.key one.pem " + trust, "self.key self.pem", "", "unknown authority"},
		{"readable CA file and a stray key", "one.key one.pem ca.pem self.key", "", "", "one"},
		{"key and certificate named apart", "key.pem=one.key cert.pem=one.pem", "", "", "one"},
		{"client not on the list", "key.p12 two.crl", "one.key one.pem", "", "one"},
		{"revoked client, DER version 2", "key.p12 two.crl", "two.key two.pem", "", "SERIALNUMBER=02,CN=two is revoked"},
		{"revoked client, PEM version 1", "key.p12 crl.pem", "two.key two.pem", "", "is revoked"},
		{"revoked server", "key.p12", "two.crl", "two", "is revoked"},
	} {
		t.Run(c.name, func(t *testing.T) {
			server, err := repository(t, strings.Fields(c.server)...)
			client, err2 := repository(t, append(strings.Fields(c.client), trust)...)
			if err != nil || err2 != nil {
				t.Fatal(err, err2)
			}
			got, err := handshake(t, server.Server(func(string) Policy { return Policy{CertLabel: c.label} }), client)
			if refusal := strings.Contains(c.want, " "); got != c.want && !(refusal && strings.Contains(fmt.Sprint(err), c.want)) {
				t.Errorf("got %q, %v; want %s", got, err, c.want)
			}
		})
	}
}

func TestHTTPSRefusesARevokedCertificate(t *testing.T) {
	for name, revoked := range map[string]bool{"one": false, "two": true} {
		server, err := repository(t, "key.p12", "two.crl")
		client, err2 := repository(t, name+".key", name+".pem", "trust.pem=ca.pem")
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		_, err = handshake(t, server.HTTPS(nil), client)
		if (err != nil) != revoked || revoked && !strings.Contains(err.Error(), "is revoked") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDamagedRevocationListIsAnError(t *testing.T) {
	for _, source := range []string{"password", "ca.pem"} {
		if _, err := repository(t, "key.p12", "bad.crl="+source); !errors.Is(err, errNoCRL) {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestKeyStoreWithSeveralKeysIsAuthenticated(t *testing.T) {
	b, err := os.ReadFile("testdata/key.p12")
	if err != nil {
		t.Fatal(err)
	}
	relabelled := bytes.Replace(b, []byte("\x00o\x00n\x00e"), []byte("\x00o\x00w\x00n"), 1)
	if _, err := auth.ReadPKCS12(relabelled, "passw0rd"); !errors.Is(err, auth.ErrPassword) {
		t.Error(err)
	}
}

func FuzzRevocationList(f *testing.F) {
	seed, err := os.ReadFile("testdata/two.crl")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	log := zerolog.Nop()
	f.Fuzz(func(t *testing.T, der []byte) {
		if list, err := (&Keys{Log: &log}).parseCRL("fuzz", der); err == nil && len(list.issuer) == 0 {
			t.Fatal("a list without an issuer was accepted")
		}
	})
}

func TestAChannelsFirstRecordsHaveFullSize(t *testing.T) {
	keys, err := repository(t, "one.key", "one.pem", "trust.pem=ca.pem")
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	written := make(chan error)
	const size = 16 << 10
	go func() {
		_, err := tls.Server(far, keys.ChannelServer("CH", Policy{})).Write(make([]byte, size))
		written <- errors.Join(err, far.Close())
	}()
	n, err := tls.Client(near, &tls.Config{InsecureSkipVerify: true}).Read(make([]byte, size)) // returns one record
	if err = errors.Join(err, near.Close(), <-written); err != nil || n != size {
		t.Errorf("the first record has %d bytes: %v", n, err)
	}
}

func TestKeyDatabaseIsReadUnlessOtherKeysExist(t *testing.T) {
	k, err := repository(t, "key.kdb=two-keys.kdb", "key.sth=password")
	if err == nil || !strings.Contains(err.Error(), "is wrong; stash files") {
		t.Errorf("with another password: %v", err)
	}
	name := filepath.Join(k.Home, "key.kdb")
	k.PasswordFile, k.Password = "", func() string { return "secret" }
	for label, want := range map[string]string{"": "marked", "FIRST": "first"} {
		k.Forget()
		if err := errors.Join(os.Chmod(name, 0o600), k.Load(name, label)); err != nil {
			t.Fatal(err)
		}
		if got := k.ring.Load().standard.Leaf.Subject.CommonName; got != want || k.ConversionAdvice(name) != "" {
			t.Errorf("label %q selects %q; advice %q", label, got, k.ConversionAdvice(name))
		}
	}
	if _, err := k.Issuer(name); err != nil {
		t.Errorf("as the trust store for token issuers: %v", err)
	}
	k, err = repository(t, "key.kdb=two-keys.kdb", "one.key", "one.crt=one.pem")
	if err != nil || !k.Lacks("marked") {
		t.Errorf("the PEM files did not win: %v", err)
	}
}

func TestKeyDatabaseLoadsWithItsNeighbours(t *testing.T) {
	k, _ := repository(t, "key.kdb=two-keys.kdb", "key.sth=password", "key.rdb=password", "key.pem=one.pem", "key.arm=one.pem")
	k.PasswordFile, k.Password = "", func() string { return "secret" }
	name := filepath.Join(k.Home, "key")
	loadWithCRL := func(version, slots byte, size int) error {
		data := make([]byte, size)
		copy(data, "\x37\x48\x04\x01\x00\x00\x00\x00X509CRL\x00\x00\x00\x13\x88")
		data[2], data[23] = version, slots
		return errors.Join(os.Chmod(name+".kdb", 0o600), os.WriteFile(name+".crl", data, 0o600), k.Load(name+".kdb", ""))
	}
	if err := errors.Join(loadWithCRL(4, 0, 88), loadWithCRL(6, 0, 144)); err != nil || k.Lacks("marked") || !k.Loaded() {
		t.Errorf("with an empty .crl file: %v", err)
	}
	for _, err := range []error{loadWithCRL(4, 1, 5088), loadWithCRL(4, 0, 5088), loadWithCRL(4, 1, 88)} {
		if err == nil || !strings.Contains(err.Error(), "key.crl: IBM's CMS format") {
			t.Errorf("with revocations: %v", err)
		}
	}
}

func TestUnusedCertificateIsNamed(t *testing.T) {
	k, err := repository(t, "trust.pem=ca.pem")
	if err := errors.Join(err, os.Rename(filepath.Join(k.Home, "trust.pem"), filepath.Join(k.Home, "corp-CA.cer"))); err != nil {
		t.Fatal(err)
	}
	refresh := k.Load(k.Home, "")
	k.Forget()
	_, directory := k.Directory("dc", false)
	for _, err := range []error{refresh, directory} {
		if err == nil || !strings.Contains(err.Error(), "to trust corp-CA.cer, move it into "+filepath.Join(k.Home, "trust")) {
			t.Errorf("got %v", err)
		}
	}
}
