package keys

// The forms that print.

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// marks has the roles that a list includes, and what it prints before their labels.
type marks map[auth.KeyRole]string

var lists = map[string]marks{
	"all":      {auth.RoleTrusted: "!", auth.RolePersonal: "-", auth.RoleDefault: "*-"},
	"personal": {auth.RolePersonal: "-", auth.RoleDefault: "*-"},
	"ca":       {auth.RoleTrusted: "!"},
}

const dateFormat = "January 2, 2006 3:04:05 PM GMT-07:00"

func list(c *call) error {
	var words []string
	var expiring time.Time
	for _, arg := range c.Args {
		days, err := strconv.Atoi(arg)
		if err != nil || !c.Has("-expiry") || days > maxNumber || !expiring.IsZero() {
			words = append(words, arg)
			continue
		}
		expiring = time.Now().AddDate(0, 0, days)
	}
	chosen := lists[strings.ToLower(cmp.Or(strings.Join(words, " "), "all"))]
	if chosen == nil {
		return cli.UsageError(fmt.Errorf("-list takes all, personal or CA, and -expiry up to %d days", maxNumber))
	}
	return c.printLabels(chosen, expiring, "Certificates found\n* default, - personal, ! trusted, # secret key", "No certificates were found.")
}

func listRequests(c *call) error {
	return c.printLabels(marks{auth.RoleRequest: ""}, time.Time{}, "Certificate requests found", "No certificate requests were found.")
}

// printLabels leaves out the certificates that are still valid after expiring, unless that is zero.
func (c *call) printLabels(chosen marks, expiring time.Time, heading, none string) error {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return err
	}
	lines := []string{none}
	for _, entry := range db.Entries {
		mark, included := chosen[entry.Role]
		if !included || !expiring.IsZero() && entry.Cert.NotAfter.After(expiring) {
			continue
		}
		label := textfile.Escape(entry.Label)
		if strings.Contains(label, " ") {
			label = `"` + label + `"`
		}
		lines[0] = heading
		lines = append(lines, mark+"\t"+label)
		if c.Has("-expiry") {
			lines = append(lines, "\t\tNot Before : "+entry.Cert.NotBefore.UTC().Format(dateFormat),
				"\t\tNot After : "+entry.Cert.NotAfter.UTC().Format(dateFormat))
		}
	}
	_, err = fmt.Fprintln(c.Stdout, strings.Join(lines, "\n"))
	return err
}

func details(c *call) error {
	entry, err := c.labelled()
	if err != nil {
		return err
	}
	c.printDetails(entry)
	return nil
}

func showDefault(c *call) error {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return err
	}
	i := slices.IndexFunc(db.Entries, func(e auth.KeyEntry) bool { return e.Role == auth.RoleDefault })
	if i < 0 {
		return fmt.Errorf("%s has no default certificate; -cert -setdefault chooses one", c.Flags["-db"])
	}
	c.printDetails(&db.Entries[i])
	return nil
}

// validate fails if a certificate is out of date, or does not lead to a self-signed one in the database.
func validate(c *call) error {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return err
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	entries := slices.DeleteFunc(slices.Clone(db.Entries), func(e auth.KeyEntry) bool { return e.Role == auth.RoleRequest })
	for _, entry := range entries {
		if bytes.Equal(entry.Cert.RawIssuer, entry.Cert.RawSubject) {
			options.Roots.AddCert(entry.Cert)
		} else {
			options.Intermediates.AddCert(entry.Cert)
		}
	}
	if c.Has("-label") {
		entry, err := db.Find(c.Flags["-label"])
		if err != nil {
			return err
		}
		entries = []auth.KeyEntry{*entry}
	}
	var invalid []error
	for _, entry := range entries {
		_, err := entry.Cert.Verify(options)
		if err != nil {
			invalid = append(invalid, fmt.Errorf("%q: %w", entry.Label, err))
		}
	}
	if len(invalid) == 0 {
		fmt.Fprintln(c.Stdout, "OK")
	}
	return errors.Join(invalid...)
}

func (c *call) printDetails(entry *auth.KeyEntry) {
	show := func(name string, value any) {
		fmt.Fprintf(c.Stdout, "%s : %s\n", name, textfile.Escape(fmt.Sprint(value)))
	}
	cert := entry.Cert
	show("Label", entry.Label)
	switch key := cert.PublicKey.(type) {
	case *rsa.PublicKey:
		show("Key Size", key.N.BitLen())
	case *ecdsa.PublicKey:
		show("Key Size", key.Params().BitSize)
	}
	show("Version", fmt.Sprint("X509 V", cert.Version))
	show("Serial", cert.SerialNumber.Text(16))
	show("Issuer", auth.NameOf(cert.Issuer))
	show("Subject", auth.NameOf(cert.Subject))
	show("Not Before", cert.NotBefore.UTC().Format(dateFormat))
	show("Not After", cert.NotAfter.UTC().Format(dateFormat))
	show("Fingerprint : SHA256", fmt.Sprintf("% X", sha256.Sum256(cert.Raw)))
	show("Signature Algorithm", cert.SignatureAlgorithm)
}
