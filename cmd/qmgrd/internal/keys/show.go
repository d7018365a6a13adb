package keys

// The forms that print.

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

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

func list(c *call) error {
	chosen := lists[strings.ToLower(cmp.Or(strings.Join(c.Args, " "), "all"))]
	if chosen == nil {
		return cli.UsageError(errors.New("-list takes all, personal or CA"))
	}
	return c.printLabels(chosen, "Certificates found\n* default, - personal, ! trusted, # secret key", "No certificates were found.")
}

func listRequests(c *call) error {
	return c.printLabels(marks{auth.RoleRequest: ""}, "Certificate requests found", "No certificate requests were found.")
}

func (c *call) printLabels(chosen marks, heading, none string) error {
	db, err := c.open(c.Flags["-db"])
	if err != nil {
		return err
	}
	lines := []string{none}
	for _, entry := range db.Entries {
		mark, included := chosen[entry.Role]
		if !included {
			continue
		}
		label := textfile.Escape(entry.Label)
		if strings.Contains(label, " ") {
			label = `"` + label + `"`
		}
		lines[0] = heading
		lines = append(lines, mark+"\t"+label)
	}
	_, err = fmt.Fprintln(c.Stdout, strings.Join(lines, "\n"))
	return err
}

func details(c *call) error {
	entry, err := c.labelled()
	if err != nil {
		return err
	}
	const date = "January 2, 2006 3:04:05 PM GMT-07:00"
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
	show("Not Before", cert.NotBefore.UTC().Format(date))
	show("Not After", cert.NotAfter.UTC().Format(date))
	show("Fingerprint : SHA256", fmt.Sprintf("% X", sha256.Sum256(cert.Raw)))
	show("Signature Algorithm", cert.SignatureAlgorithm)
	return nil
}
