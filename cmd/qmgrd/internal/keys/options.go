package keys

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/cmd/internal/keydb"
	"github.com/qmgrd/qmgrd/cmd/internal/password"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth"
)

const (
	defaultDays = 365
	maxNumber   = 99_999 // of days or bits
)

// call is one run of a form.
type call struct {
	*cli.Env
	*cli.Parsed
	object string // -keydb, -cert or -certreq
}

// password returns that of a database. prefix is "-" or "-target_".
func (c *call) password(db, prefix string) (string, error) {
	switch terminal, _ := c.Stdin.(*os.File); {
	case c.Has(prefix + "pw"):
		return c.Flags[prefix+"pw"], nil
	case c.Has(prefix + "stashed"):
		return keydb.Stashed(db)
	case terminal != nil && readline.IsTerminal(int(terminal.Fd())):
		return password.Read(terminal, c.Stderr, "Password of "+db+": ")
	}
	return "", cli.UsageError(fmt.Errorf("specify %spw or %[1]sstashed for %s", prefix, db))
}

func (c *call) open(name string) (*keydb.DB, error) {
	secret, err := c.password(name, "-")
	if err != nil {
		return nil, err
	}
	return keydb.Open(name, secret)
}

// labelled returns the certificate that -db and -label name.
func (c *call) labelled() (*auth.KeyEntry, error) {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return nil, err
	}
	return db.Find(c.Flags["-label"])
}

func (c *call) update(change func(*keydb.DB) error) error {
	secret, err := c.password(c.Flags["-db"], "-")
	if err != nil {
		return err
	}
	return keydb.Update(c.Flags["-db"], secret, change)
}

// either returns the value of a flag that has two names.
func (c *call) either(a, b string) (string, error) {
	if (c.Flags[a] == "") == (c.Flags[b] == "") {
		return "", cli.UsageError(fmt.Errorf("specify one of %s and %s", a, b))
	}
	return c.Flags[a] + c.Flags[b], nil
}

// newKey generates a key as the flags describe it.
func (c *call) newKey() (entry auth.KeyEntry, err error) {
	items := func(flag string) []string { return strings.Fields(strings.ReplaceAll(c.Flags[flag], ",", " ")) }
	spec := keydb.Spec{DN: c.Flags["-dn"], Days: defaultDays, CA: c.Flags["-ca"] == "true", DNSNames: items("-san_dnsname")}
	for flag, to := range map[string]*int{"-size": &spec.Bits, "-expire": &spec.Days} {
		if !c.Has(flag) {
			continue
		}
		*to, err = strconv.Atoi(c.Flags[flag])
		if err != nil || *to < 1 || *to > maxNumber {
			return entry, cli.UsageError(fmt.Errorf("flag %s needs a number from 1 to %d, not %q", flag, maxNumber, c.Flags[flag]))
		}
	}
	for _, address := range items("-san_ipaddr") {
		ip := net.ParseIP(address)
		if ip == nil {
			return entry, cli.UsageError(fmt.Errorf("-san_ipaddr: %q is not an IP address", address))
		}
		spec.IPs = append(spec.IPs, ip)
	}
	spec.Algorithm, err = c.algorithm()
	if err != nil {
		return entry, err
	}
	return spec.SelfSigned(c.Flags["-label"])
}

// algorithms has the names of -sig_alg in capitals, and without _, WITH and RSA.
var algorithms = map[string]x509.SignatureAlgorithm{
	"SHA256": x509.SHA256WithRSA, "SHA256ECDSA": x509.ECDSAWithSHA256, "ECECDSASHA256": x509.ECDSAWithSHA256,
	"SHA384": x509.SHA384WithRSA, "SHA384ECDSA": x509.ECDSAWithSHA384, "ECECDSASHA384": x509.ECDSAWithSHA384,
	"SHA512": x509.SHA512WithRSA, "SHA512ECDSA": x509.ECDSAWithSHA512, "ECECDSASHA512": x509.ECDSAWithSHA512,
}

func (c *call) algorithm() (x509.SignatureAlgorithm, error) {
	given := cmp.Or(c.Flags["-sig_alg"], c.Flags["-sigalg"], "SHA256")
	name := strings.NewReplacer("_", "", "WITH", "", "RSA", "").Replace(strings.ToUpper(given))
	if isOneOf(name, "MD5 SHA SHA1 SHA224") {
		fmt.Fprintf(c.Stderr, "warning: %s is too weak for TLS, so SHA256WithRSA is used\n", given)
		name = "SHA256"
	}
	algorithm, known := algorithms[name]
	if !known {
		return 0, cli.UsageError(fmt.Errorf("-sig_alg %s is not supported: use SHA256, SHA384 or SHA512, and WithRSA or WithECDSA", given))
	}
	return algorithm, nil
}
