// Package keys has the MQ programs runmqakm and runmqckm.
package keys

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/keydb"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
)

// Runmqakm and Runmqckm are the same program under IBM's two names.
var Runmqakm, Runmqckm = program("runmqakm"), program("runmqckm")

func program(name string) *cli.Program {
	return &cli.Program{
		Name:       name,
		Usage:      name + " -keydb|-cert|-certreq ACTION -db FILE (-pw PASSWORD | -stashed) [OPTION]...",
		Positional: true, // each form has its own flags
		Run:        func(e *cli.Env, p *cli.Parsed) error { return run(e, name, p.Args) },
		Help: `Manage keys and certificates.

A new database is a private PKCS#12 file, whatever its name and -type. Its stash file has
qmgrd's own format. Files that other tools wrote are read, but never changed.

Forms:
  -keydb -create      create a database; -stash also writes its stash file, with -genpw of a random password
  -keydb -stashpw     write the stash file
  -keydb -changepw    change the password: -new_pw
  -keydb -convert     copy a database: -target or -new_format
  -cert -create       generate a key and a self-signed certificate: -label, -dn
  -certreq -create    generate a key and a request: -label, -dn, -file
  -cert -receive      store the certificate for a request: -file
  -cert -add          trust certificates: -file, -label
  -cert -extract      write a certificate without its key: -label, -target
  -cert -import       copy keys and certificates: -file, -target, -target_pw
  -cert -export       the same, from -db
  -cert -list         list the labels; also for -certreq. -expiry [DAYS] adds the dates
  -cert -details      show a certificate: -label
  -cert -getdefault   show the default certificate
  -cert -validate     check the dates and issuers of a certificate (-label), or of all
  -cert -rename       change a label: -label, -new_label
  -cert -setdefault   choose the default certificate: -label
  -cert -delete       remove a certificate and its key: -label; also for -certreq

qmgrd help key-commands lists the further options.

Exit codes:
  20  the command failed
  36  the arguments are invalid

Examples:
  ` + name + ` -keydb -create -db key.kdb -pw PASSWORD -stash
  ` + name + ` -cert -create -db key.kdb -stashed -label qm1 -dn CN=QM1`,
	}
}

// form is an object with an action. Its flags are in addition to those that all forms have.
type form struct {
	required, optional, ignored string
	run                         func(*call) error
}

const (
	commonFlags   = "-db -pw -stashed -type"
	commonIgnored = "-fips"
	switches      = "-stash -stashed -target_stashed -fips -strong -empty -genpw -expiry" // the flags without a value
	newKeyFlags   = "-size -sig_alg -sigalg -san_dnsname -san_ipaddr"
	transferFlags = "-file -target_pw -target_stashed -target_type -label -new_label"
)

var forms = map[string]form{
	"-keydb -create":    {"-db", "-stash -empty -genpw", "-expire -strong", createDatabase},
	"-keydb -stashpw":   {"-db", "-stash", "-expire", stashPassword},
	"-keydb -changepw":  {"-db -new_pw", "-stash", "-expire -strong", changePassword},
	"-keydb -convert":   {"-db", "-target -old_format -new_format -new_pw -stash", "-expire -strong", convert},
	"-cert -getdefault": {"-db", "", "", showDefault},
	"-cert -validate":   {"-db", "-label", "", validate},
	"-cert -create":     {"-db -label -dn", newKeyFlags + " -expire -x509version -default_cert -ca", "", createCertificate},
	"-cert -receive":    {"-db -file", "-format -default_cert", "-label", receive},
	"-cert -add":        {"-db -file", "-label -format -trust", "", add},
	"-cert -extract":    {"-db -label -target", "-format", "", extract},
	"-cert -import":     {"-target", transferFlags, "", transfer},
	"-cert -export":     {"-target", transferFlags, "", transfer},
	"-cert -list":       {"-db", "-expiry", "", list},
	"-cert -details":    {"-db -label", "", "", details},
	"-cert -rename":     {"-db -label -new_label", "", "", rename},
	"-cert -setdefault": {"-db -label", "", "", setDefault},
	"-cert -delete":     {"-db -label", "", "", remove},
	"-certreq -create":  {"-db -label -dn", newKeyFlags + " -file -target", "", createRequest},
	"-certreq -list":    {"-db", "", "", listRequests},
	"-certreq -delete":  {"-db -label", "", "", remove},
}

const storeTypes = "cms kdb pkcs12 p12 jks"

// choices are the values of the flags that take a keyword.
var choices = map[string]string{"-type": storeTypes, "-target_type": storeTypes, "-format": "ascii binary", "-trust": "enable",
	"-default_cert": "yes no", "-ca": "true false", "-x509version": "3", "-old_format": storeTypes, "-new_format": storeTypes}

func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

func (f form) flags() (flags []cli.Flag) {
	ignored := commonIgnored + " " + f.ignored
	for _, name := range strings.Fields(strings.Join([]string{commonFlags, f.required, f.optional, ignored}, " ")) {
		flags = append(flags, cli.Flag{Name: name, HasValue: !isOneOf(name, switches), Ignored: isOneOf(name, ignored)})
	}
	return flags
}

func run(e *cli.Env, name string, args []string) error {
	if len(args) > 0 && args[0] == "-fips" {
		args = append(args[1:], args[0])
	}
	if len(args) < 2 {
		return cli.UsageError(errors.New("specify an object and an action, such as -cert -list"))
	}
	title := args[0] + " " + args[1]
	f, known := forms[title]
	if !known {
		return cli.UsageError(fmt.Errorf("%q is not supported; %s --help lists the forms", title, name))
	}
	p, err := (&cli.Program{Name: name + " " + title, Flags: f.flags()}).Parse(e, args[2:])
	if err == nil {
		err = f.check(p)
	}
	if err != nil {
		return cli.UsageError(err)
	}
	if len(p.Args) > 0 && title != "-cert -list" {
		return cli.UsageError(errors.New("an argument belongs to no flag; put quotes around values that have blanks"))
	}
	if title != "-keydb -create" {
		p.Flags["-db"] = keydb.Existing(p.Flags["-db"], p.Flags["-type"])
	}
	return f.run(&call{Env: e, Parsed: p, object: args[0]})
}

// check also puts keywords into lower case.
func (f form) check(p *cli.Parsed) error {
	for _, flag := range strings.Fields(f.required) {
		if p.Flags[flag] == "" {
			return fmt.Errorf("flag %s is required", flag)
		}
	}
	for flag, allowed := range choices {
		value, given := p.Flags[flag]
		if !given {
			continue
		}
		p.Flags[flag] = strings.ToLower(value)
		if !isOneOf(p.Flags[flag], allowed) {
			return fmt.Errorf("%s %s is not supported: use %s", flag, value, strings.ReplaceAll(allowed, " ", ", "))
		}
	}
	return nil
}
