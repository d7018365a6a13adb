package config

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
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Protections are the settings of qm.ini and the environment that FailClosed=NO turns off.
type Protections struct {
	TLS              tlsconfig.Restrictions
	ocspOptional     bool
	ocspUnread       bool
	ProtectPasswords bool // PasswordProtection=ALWAYS
	NoPlainPasswords bool // PlainPasswords=NO is written out
	Access           access.Settings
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

	"ssl.httpskeystore":      func(c *Config, v string) { c.HTTPSKeyStore = v },
	"ssl.allowedcipherspecs": func(c *Config, v string) { c.Protections.AllowCipherSpecs(v) },
	"ssl.rfc5280ekuchecks":   func(c *Config, v string) { c.AnyKeyUsage = v != "" && isOff(v) },
	"ssl.minimumrsakeysize":  setMinimumRSAKeySize,
	"ssl.ocspauthentication": func(c *Config, v string) {
		c.Protections.waiveOCSP(IsOneOf(v, "OPTIONAL", "WARN"), c.Protections.ocspUnread)
	},
	"ssl.ocspcheckextensions": func(c *Config, v string) { c.Protections.waiveOCSP(c.Protections.ocspOptional, isOff(v)) },
	"ssl.cdpcheckextensions":  func(c *Config, v string) { c.Protections.TLS.CRLForCDP = !isOff(v) },

	"tcp.securecommsonly": func(c *Config, v string) {
		if c.Protections.TLS.RequiredBy = ""; !isOff(v) {
			c.Protections.TLS.RequiredBy = "SecureCommsOnly"
		}
	},
	"channels.passwordprotection": func(c *Config, v string) {
		c.Protections.ProtectPasswords = !IsOneOf(v, "", "COMPATIBLE", "OPTIONAL", "WARN")
	},
	"servicecomponent.module": func(c *Config, v string) {
		if !slices.Contains(builtinModules, filepath.Base(v)) {
			c.Protections.cannotEnforce("ServiceComponent " + v)
		}
	},
	"apiexitlocal.module":  func(c *Config, v string) { c.Protections.cannotEnforce("ApiExitLocal " + v) },
	"apiexitcommon.module": func(c *Config, v string) { c.Protections.cannotEnforce("ApiExitCommon " + v) },

	"security.directoryadmingroup": setDirectoryAdminGroup,
	"channels.chlauthearlyadopt":   func(c *Config, v string) { c.Protections.Access.LateAdopt = v != "" && isOff(v) },
	"security.clusterqueueaccesscontrol": func(c *Config, v string) {
		if c.Protections.Access.ClusterQueues = strings.ToUpper(v); !IsOneOf(v, "", "XMITQ") {
			c.Protections.Access.ClusterQueues = "RQMNAME"
		}
	},
}

func (p *Protections) cannotEnforce(exit string) {
	p.Access.Refusal = fmt.Errorf("qm.ini has the %s, which qmgrd cannot call; %s", exit, auth.FailClosedHint)
}

func IsOneOf(v string, words ...string) bool { return slices.Contains(words, strings.ToUpper(v)) }

func isOff(v string) bool { return IsOneOf(v, "", "NO", "N", "FALSE", "F", "0") }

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

// setPlainPasswords tells NO from the default, under which Java's compatibility mode sends passwords from other machines.
func setPlainPasswords(c *Config, v string) error {
	c.Protections.NoPlainPasswords = isOff(v)
	return yesNoKey(func(c *Config) *bool { return &c.PlainPasswords })(c, v)
}

func setPasswordSocket(c *Config, v string) error {
	if v != "" && !filepath.IsAbs(v) {
		return fmt.Errorf("%q: use the absolute path of saslauthd's socket, such as /run/saslauthd/mux", v)
	}
	c.PasswordSocket = v
	return nil
}

// setDirectoryAdminGroup takes only a DN, because whoever can create a group could choose a short name.
func setDirectoryAdminGroup(c *Config, v string) {
	if c.Protections.Access.AdminGroup = ""; directory.IsFullDN(v) {
		c.Protections.Access.AdminGroup = v
	} else if v != "" {
		c.Warnings = append(c.Warnings, "DirectoryAdminGroup makes nobody an administrator, because it is not the full DN of a group")
	}
}

func setMinimumRSAKeySize(c *Config, v string) {
	var err error
	if c.Protections.TLS.MinRSABits, err = strconv.Atoi(cmp.Or(v, "0")); err != nil {
		c.Protections.TLS.Unsupported = "MinimumRSAKeySize=" + v
	}
}

func (p *Protections) AllowCipherSpecs(list string) {
	if p.TLS.CipherSpecs = nil; !IsOneOf(list, "", "ALL") {
		p.TLS.CipherSpecs = strings.Fields(strings.ToUpper(strings.ReplaceAll(list, ",", " ")))
	}
}

// waiveOCSP combines two keys, either of which can waive the check. A later value of a key replaces the earlier one.
func (p *Protections) waiveOCSP(optional, unread bool) {
	p.ocspOptional, p.ocspUnread = optional, unread
	p.TLS.CRLForOCSP = !optional && !unread
}

// Enforced returns the protections that apply.
func (c *Config) Enforced() Protections {
	if c.FailOpen {
		return Protections{Access: access.Settings{AdminGroup: c.Protections.Access.AdminGroup}}
	}
	return c.Protections
}

// Restrictions combines qm.ini with the queue manager's attributes.
func (c *Config) Restrictions(qmgr *objdef.Def) tlsconfig.Restrictions {
	if c.FailOpen {
		return tlsconfig.Restrictions{AnyKeyUsage: c.AnyKeyUsage}
	}
	r := c.Protections.TLS
	r.AnyKeyUsage = c.AnyKeyUsage
	r.FIPS = r.FIPS || qmgr.Get("SSLFIPS") == "YES"
	r.SuiteB128, r.SuiteB192 = strings.Contains(qmgr.Get("SUITEB"), "128_BIT"), strings.Contains(qmgr.Get("SUITEB"), "192_BIT")
	r.CRLForAll = !objdef.Blank(qmgr.Get("SSLCRLNL"))
	unsupported, _ := audit.UnsupportedTLS(qmgr)
	r.Unsupported = cmp.Or(r.Unsupported, unsupported)
	return r
}
