package authtest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// setting is a protection with a client that it must keep out.
type setting struct {
	mqsc, ini string
	refused   func(*rig) mq.Options
	admitted  func(*rig) mq.Options // nil if nobody can get in
	logged    string
	waivable  bool // FailClosed=NO admits the refused client
}

func anonymous(*rig) mq.Options      { return mq.Options{} }
func anonymousTLS(r *rig) mq.Options { return r.overTLS() }
func certified(r *rig) mq.Options    { return r.overTLS(r.ca.Issue("app", nil)) }
func stranger(r *rig) mq.Options     { return r.overTLS(r.ca.Issue("stranger", nil)) }

func withPassword(r *rig) mq.Options {
	r.addUser("shop")
	return as("shop")
}

func withRSA(bits int) func(*rig) mq.Options {
	return func(r *rig) mq.Options {
		key, err := rsa.GenerateKey(rand.Reader, bits)
		check(r.t, err)
		return r.overTLS(r.ca.Issue("app", key))
	}
}

func withSuite(suite uint16) func(*rig) mq.Options {
	return func(r *rig) mq.Options {
		o := r.overTLS()
		// Naming the channel makes the queue manager offer every suite of its SSLCIPH.
		o.TLS = &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite}, ServerName: "tls.chl.mq.ibm.com", InsecureSkipVerify: true}
		return o
	}
}

func namingResponders(r *rig) mq.Options {
	return r.overTLS(r.ca.Issue("app", nil, func(c *x509.Certificate) {
		c.OCSPServer, c.CRLDistributionPoints = []string{"https://" + r.https}, []string{"https://" + r.https}
	}))
}

func securitySettings(deadServer string) map[string]setting {
	const app, secure = "ALTER CHANNEL(APP) CHLTYPE(SVRCONN) ", "ALTER CHANNEL(TLS) CHLTYPE(SVRCONN) "
	aes128, aes256 := withSuite(tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), withSuite(tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384)
	chacha := withSuite(tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256)
	ldap := "ALTER QMGR CONNAUTH(CORP)\nDEFINE AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) CONNAME('" + deadServer + "') "
	return map[string]setting{
		"SCYEXIT":        {app + "SCYEXIT('check(Entry)')", "", anonymous, anonymousTLS, "SCYEXIT(check(Entry))", true},
		"SENDEXIT":       {app + "SENDEXIT('seal(Entry)')", "", anonymous, nil, "SENDEXIT", true},
		"RCVEXIT":        {app + "RCVEXIT('open(Entry)')", "", anonymous, nil, "RCVEXIT", true},
		"SSLCRLNL":       {"DEFINE NAMELIST(CRLS) NAMES(SYSTEM.DEFAULT.AUTHINFO.OCSP)\nALTER QMGR SSLCRLNL(CRLS)", "", certified, anonymousTLS, "no CRL file", true},
		"SSLFIPS cipher": {"ALTER QMGR SSLFIPS(YES)", "", chacha, certified, "SSLFIPS", true},
		"SSLFIPS key":    {"ALTER QMGR SSLFIPS(YES)", "", withRSA(1024), withRSA(2048), "SSLFIPS", true},
		"SUITEB 128":     {"ALTER QMGR SUITEB(128_BIT)", "", aes256, aes128, "SUITEB", true},
		"SUITEB 192":     {"ALTER QMGR SUITEB(192_BIT)", "", aes128, aes256, "SUITEB", true},
		"SUITEB key":     {"ALTER QMGR SSLFIPS(YES) SUITEB(192_BIT)", "", withRSA(2048), certified, "SUITEB", true},
		"SSLRKEYC":       {"ALTER QMGR SSLRKEYC(40000)", "", certified, anonymous, "SSLRKEYC", true},
		"SSLCRYP":        {"ALTER QMGR SSLCRYP('GSK_PKCS11=hsm.so;token;pin;')", "", certified, anonymous, "SSLCRYP", true},

		"AllowedCipherSpecs":  {"", "SSL:\nAllowedCipherSpecs=TLS_AES_256_GCM_SHA384", aes256, certified, "AllowedCipherSpecs", true},
		"MinimumRSAKeySize":   {"", "SSL:\nMinimumRSAKeySize=3072", withRSA(2048), certified, "MinimumRSAKeySize", true},
		"OCSPAuthentication":  {"", "SSL:\nOCSPAuthentication=REQUIRED", namingResponders, certified, "no CRL file", true},
		"OCSPCheckExtensions": {"", "SSL:\nOCSPCheckExtensions=Yes", namingResponders, certified, "no CRL file", true},
		"CDPCheckExtensions":  {"", "SSL:\nCDPCheckExtensions=YES", namingResponders, certified, "no CRL file", true},
		"SecureCommsOnly":     {"", "TCP:\nSecureCommsOnly=Y", anonymous, certified, "SecureCommsOnly", true},
		"PasswordProtection":  {"", "Channels:\nPasswordProtection=always", withPassword, anonymous, "PasswordProtection", true},
		"ApiExitLocal":        {"", "ApiExitLocal:\nModule=own.so", anonymous, nil, "own.so", true},
		"ApiExitCommon":       {"", "ApiExitCommon:\nModule=own.so", anonymous, nil, "own.so", true},
		"ServiceComponent":    {"", "ServiceComponent:\nModule=own.so\nServiceComponent:\nModule=amqzfu", anonymous, nil, "own.so", true},

		"IDPWOS": {"ALTER QMGR CONNAUTH(FILE)", "", anonymous, withPassword, "CHCKCLNT(REQUIRED)", false},
		"AUTHENMD": {"ALTER QMGR CONNAUTH(FILE)\nALTER AUTHINFO(FILE) AUTHTYPE(IDPWOS) AUTHENMD(PAM)", "",
			func(*rig) mq.Options { return as("nobody") }, withPassword, "password file", false},
		"IDPWLDAP":            {ldap + "SHORTUSR(uid)", "", anonymous, nil, "CHCKCLNT(REQUIRED)", false},
		"IDPWLDAP refreshed":  {ldap + "SHORTUSR(uid)\nREFRESH SECURITY", "", withPassword, nil, "unavailable", false},
		"IDPWLDAP incomplete": {ldap + "CHCKCLNT(OPTIONAL)\nREFRESH SECURITY", "", anonymous, nil, "AUTHINFO(CORP)", false},
		"CONNAUTH mistyped":   {"ALTER QMGR CONNAUTH(FLIE)\nREFRESH SECURITY", "", anonymous, nil, "AUTHINFO(FLIE)", false},
		"CHLAUTH":             {"SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)", "", anonymous, certified, "NOACCESS", false},
		"MCAUSER":             {app + "MCAUSER('stranger')", "", anonymous, certified, "lacks CONNECT", false},
		"SSLCIPH":             {app + "SSLCIPH(ANY_TLS13)", "", anonymous, certified, "does not use TLS", false},
		"SSLCIPH unknown":     {secure + "SSLCIPH(ECDHE_RSA_AES_256_CBC_SHA384)", "", certified, nil, "not supported", false},
		"SSLCAUTH":            {secure + "SSLCAUTH(REQUIRED)", "", anonymousTLS, certified, "SSLCAUTH(REQUIRED)", false},
		"SSLPEER":             {secure + "SSLPEER('CN=app')", "", stranger, certified, "SSLPEER", false},
		"CERTLABL":            {secure + "CERTLABL('missing')", "", aes128, nil, "CERTLABL(missing)", false},
		"SSLKEYR":             {"ALTER QMGR SSLKEYR('missing/key')", "", certified, anonymous, "no certificate", false},
	}
}

func TestEverySecuritySettingAppliesOrRefuses(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for name, s := range securitySettings(testnet.ConnName(testnet.FreeAddr(t))) {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, "")
			refused, logged := s.refused(r), []string{s.logged}
			var admitted []mq.Options
			if s.admitted != nil {
				admitted = append(admitted, s.admitted(r))
			}
			if s.waivable {
				logged = append(logged, "FailClosed=NO")
			}
			r.admits(refused)
			r.addINI(s.ini)
			for _, script := range []string{s.mqsc, ""} { // the start that sets it, and the next
				r.write("start.mqsc", script)
				r.Restart()
				r.refuses(refused, logged...)
				for _, o := range admitted {
					r.admits(o)
				}
			}
			if s.waivable {
				r.addINI("Security:\nFailClosed=NO")
				r.Restart()
				r.admits(refused)
			}
		})
	}
}

func TestUnenforceableAttributesSucceedWithAWarning(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	for object, attributes := range map[string][]string{
		"CHANNEL(APP) CHLTYPE(SVRCONN)":   {"SCYEXIT(X)", "SSLPEER('CN=app')", "SSLCIPH(ECDHE_RSA_AES_256_CBC_SHA384)"},
		"AUTHINFO(FILE) AUTHTYPE(IDPWOS)": {"AUTHENMD(PAM)"},
		"QMGR":                            {"SSLCRLNL(X)", "SSLFIPS(YES)", "SUITEB(192_BIT)", "SSLRKEYC(1)", "INITKEY('own-secret')", "SSLCRYP('GSK_PKCS11=a;b;own-secret;')"},
	} {
		for _, attribute := range attributes {
			keyword, _, _ := strings.Cut(attribute, "(")
			_, warning, _ := strings.Cut(r.MQSC("ALTER %s %s", object, attribute), "AMQ8995W")
			contains(t, warning, keyword)
			r.WaitLog("AMQ8995W", keyword)
		}
	}
	contains(t, r.MQSC("DISPLAY QMGR SPLCAP"), "SPLCAP(DISABLED)")
	r.send(200, r.browser(), r.request("", "GET", "/healthz", nil))
	r.keepsSecret("own-secret")
}

func TestCertificatesAreValidatedDespiteCertvpol(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC("ALTER QMGR CERTVPOL(NONE)\n" + refreshKeys)
	r.refuses(r.overTLS(NewCA(t).Issue("app", nil)), "unknown authority")
}

func TestRestrictionsApplyToMessageChannels(t *testing.T) {
	t.Parallel()
	r, partner := newRig(t, "TCP:\nSecureCommsOnly=YES"), testnet.Start(t, "B", testnet.Options{})
	r.ca.Install(partner.Dir(), "B")
	partner.MQSC("DEFINE CHANNEL(OUT) CHLTYPE(RCVR)\n" + refreshKeys)
	r.MQSC("DEFINE CHANNEL(OUT) CHLTYPE(SDR) XMITQ(B) CONNAME('%s')", partner.ConnName())
	const ping = "\nPING CHANNEL(OUT)"
	r.fails(ping, "SecureCommsOnly")
	partner.MQSC("ALTER CHANNEL(OUT) CHLTYPE(RCVR) SSLCIPH(ANY)")
	r.MQSC("ALTER CHANNEL(OUT) CHLTYPE(SDR) SSLCIPH(ANY)\nALTER QMGR SUITEB(192_BIT)" + ping)
	r.fails("ALTER QMGR SSLCRLNL(CRLS)"+ping, "no CRL file covers")
	r.write("ssl/ca.crl", r.ca.CRL())
	r.MQSC(refreshKeys + ping)
}

func TestExitsInQmIniRefuseHTTPSAndPartners(t *testing.T) {
	t.Parallel()
	r, a := newRig(t, "ServiceComponent:\nModule=own.so"), &rig{t: t, Node: testnet.Start(t, "A", testnet.Options{})}
	r.addUser("shop")
	r.post(401, r.browser(), "shop", ordersPath, "hi")
	r.post(401, r.browser(r.ca.Issue("shop", nil)), "", ordersPath, "hi")
	r.MQSC("DEFINE CHANNEL(INBOUND) CHLTYPE(RCVR)")
	a.MQSC("DEFINE CHANNEL(INBOUND) CHLTYPE(SDR) XMITQ(QM1) CONNAME('%s')", r.ConnName())
	a.fails("PING CHANNEL(INBOUND)")
	r.WaitLog("INBOUND", "own.so", "FailClosed=NO")
}

func TestLateAdoptionMatchesTheAssertedUser(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC(`ALTER QMGR CONNAUTH(FILE)
SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(MAP) MCAUSER('shop')`)
	r.addUser("guest")
	r.admits(as("guest"))
	r.addINI("Channels:\nChlauthEarlyAdopt=N")
	r.Restart()
	r.denies(as("guest"), "guest lacks CONNECT")

	policy := auth.Policy{LateAdopt: true, ConnAuth: auth.ConnAuth{Name: "FILE", Client: auth.CheckAll, Adopt: true},
		Rules: []auth.Rule{{Channel: "APP", Type: "USERMAP", User: "blocked", Source: "NOACCESS"}}}
	attempt := auth.Attempt{Query: auth.Query{Channel: "APP", User: "blocked"}, Given: true, Who: "shop", Verify: func() error { return nil }}
	if o := auth.Admit(&policy, &attempt, auth.DirectoryFunc(func(string) auth.Account { return auth.Account{} })); o.Refused != auth.StageNoAccess {
		t.Errorf("the record did not see the asserted user: %+v", o)
	}
}
