package daemon

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// protections are the settings of qm.ini and the environment that FailClosed=NO turns off.
type protections struct {
	tls              tlsconfig.Restrictions
	ocspOptional     bool
	protectPasswords bool // PasswordProtection=ALWAYS
	noPlainPasswords bool // PlainPasswords=NO is written out
	access           access.Settings
}

// builtinModules are IBM's own authorization components, whose work qmgrd does itself.
var builtinModules = []string{"amqzfu", "amqzfu.dll", "mqhtpass.so", "mqsimpleauth.so"}

// securityKeys are IBM MQ's security keys. Released versions started with any value of them, so a bad value does not
// stop the start.
var securityKeys = map[string]func(c *Config, v string){
	"jwks.issuername": func(c *Config, v string) { c.lastIssuer().Name = v },
	"jwks.endpoint":   func(c *Config, v string) { c.lastIssuer().Endpoint = v },
	"jwks.userclaim":  func(c *Config, v string) { c.lastIssuer().UserClaim = v },
	"jwks.audience":   func(c *Config, v string) { c.lastIssuer().Audience = v },

	"ssl.httpskeystore":       func(c *Config, v string) { c.HTTPSKeyStore = v },
	"ssl.allowedcipherspecs":  func(c *Config, v string) { c.protections.allowCipherSpecs(v) },
	"ssl.minimumrsakeysize":   setMinimumRSAKeySize,
	"ssl.ocspauthentication":  func(c *Config, v string) { c.protections.requireOCSP(!isOneOf(v, "OPTIONAL", "WARN")) },
	"ssl.ocspcheckextensions": func(c *Config, v string) { c.protections.requireOCSP(!isOff(v)) },
	"ssl.cdpcheckextensions":  func(c *Config, v string) { c.protections.tls.CRLForCDP = !isOff(v) },

	"tcp.securecommsonly": func(c *Config, v string) {
		if c.protections.tls.RequiredBy = ""; !isOff(v) {
			c.protections.tls.RequiredBy = "SecureCommsOnly"
		}
	},
	"channels.passwordprotection": func(c *Config, v string) {
		c.protections.protectPasswords = !isOneOf(v, "", "COMPATIBLE", "OPTIONAL", "WARN")
	},
	"servicecomponent.module": func(c *Config, v string) {
		if !slices.Contains(builtinModules, filepath.Base(v)) {
			c.protections.cannotEnforce("ServiceComponent " + v)
		}
	},
	"apiexitlocal.module":  func(c *Config, v string) { c.protections.cannotEnforce("ApiExitLocal " + v) },
	"apiexitcommon.module": func(c *Config, v string) { c.protections.cannotEnforce("ApiExitCommon " + v) },

	"security.directoryadmingroup": setDirectoryAdminGroup,
	"channels.chlauthearlyadopt":   func(c *Config, v string) { c.protections.access.LateAdopt = v != "" && isOff(v) },
	"security.clusterqueueaccesscontrol": func(c *Config, v string) {
		if c.protections.access.ClusterQueues = strings.ToUpper(v); !isOneOf(v, "", "XMITQ") {
			c.protections.access.ClusterQueues = "RQMNAME"
		}
	},
}

func (p *protections) cannotEnforce(exit string) {
	p.access.Refusal = fmt.Errorf("qm.ini has the %s, which qmgrd cannot call; %s", exit, auth.FailClosedHint)
}

func isOneOf(v string, words ...string) bool { return slices.Contains(words, strings.ToUpper(v)) }

func isOff(v string) bool { return isOneOf(v, "", "NO", "N", "FALSE", "F", "0") }

func (c *Config) lastIssuer() *token.Issuer { return &c.Issuers[len(c.Issuers)-1] }

func (c *Config) beginStanza(name string) {
	switch strings.ToLower(name) {
	case "jwks":
		c.Issuers = append(c.Issuers, token.Issuer{})
	case "authtoken":
		c.Warnings = append(c.Warnings, "the AuthToken stanza is not supported and its tokens are refused: replace it with a JWKS stanza")
	}
}

// setSecurityKey reports whether the key is one of securityKeys. Any fault in a JWKS stanza disables its issuer, since
// it could be a misspelt Audience.
func (c *Config) setSecurityKey(stanza, key, value string) bool {
	set := securityKeys[strings.ToLower(stanza+"."+key)]
	err := checkIniValue(value)
	if set == nil {
		err = fmt.Errorf("key %s is unknown", key)
	} else if set(c, value); err != nil {
		c.Warnings = append(c.Warnings, fmt.Sprintf("key %s of stanza %s: %v", key, stanza, err))
	}
	if name := strings.ToLower(stanza); name == "jwks" { // as beginStanza compares it
		c.lastIssuer().Err = cmp.Or(c.lastIssuer().Err, err)
	}
	return set != nil
}

// setPlainPasswords tells NO from the default, under which released Go clients on other machines send passwords.
func setPlainPasswords(c *Config, v string) error {
	c.protections.noPlainPasswords = isOff(v)
	return yesNoKey(func(c *Config) *bool { return &c.PlainPasswords })(c, v)
}

// setDirectoryAdminGroup takes only a DN, because whoever can create a group could choose a short name.
func setDirectoryAdminGroup(c *Config, v string) {
	if c.protections.access.AdminGroup = ""; directory.IsFullDN(v) {
		c.protections.access.AdminGroup = v
	} else if v != "" {
		c.Warnings = append(c.Warnings, "DirectoryAdminGroup makes nobody an administrator, because it is not the full DN of a group")
	}
}

func setMinimumRSAKeySize(c *Config, v string) {
	var err error
	if c.protections.tls.MinRSABits, err = strconv.Atoi(cmp.Or(v, "0")); err != nil {
		c.protections.tls.Unsupported = "MinimumRSAKeySize=" + v
	}
}

func (p *protections) allowCipherSpecs(list string) {
	if p.tls.CipherSpecs = nil; !isOneOf(list, "", "ALL") {
		p.tls.CipherSpecs = strings.Fields(strings.ToUpper(strings.ReplaceAll(list, ",", " ")))
	}
}

// requireOCSP combines two keys, either of which can waive the check.
func (p *protections) requireOCSP(required bool) {
	p.ocspOptional = p.ocspOptional || !required
	p.tls.CRLForOCSP = !p.ocspOptional
}

// enforced returns the protections that apply.
func (c *Config) enforced() protections {
	if c.FailOpen {
		return protections{access: access.Settings{AdminGroup: c.protections.access.AdminGroup}}
	}
	return c.protections
}

// restrictions combines qm.ini with the queue manager's attributes.
func (c *Config) restrictions(qmgr *objdef.Def) tlsconfig.Restrictions {
	if c.FailOpen {
		return tlsconfig.Restrictions{}
	}
	r := c.protections.tls
	r.FIPS = r.FIPS || qmgr.Get("SSLFIPS") == "YES"
	r.SuiteB128, r.SuiteB192 = strings.Contains(qmgr.Get("SUITEB"), "128_BIT"), strings.Contains(qmgr.Get("SUITEB"), "192_BIT")
	r.CRLForAll = !objdef.Blank(qmgr.Get("SSLCRLNL"))
	unsupported, _ := audit.UnsupportedTLS(qmgr)
	r.Unsupported = cmp.Or(r.Unsupported, unsupported)
	return r
}
