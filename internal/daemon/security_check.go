package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/token"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/replica"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

const refreshKeys = "REFRESH SECURITY TYPE(SSL)"

func finding(text string, fix ...string) audit.Finding { return audit.Finding{Text: text, Fix: fix} }

// CheckSecurity judges the configuration of a stopped queue manager.
func CheckSecurity(ctx context.Context, dataDir, qm string) ([]audit.Finding, error) {
	dir, err := qmdir.Find(dataDir, qm)
	if err != nil {
		return nil, err
	}
	if qmdir.IsReplicated(dir) {
		return nil, fmt.Errorf("%s is replicated: run the command on its active instance", qm)
	}
	d := &security{process: &process{opt: Options{Name: qm}, dir: dir, clk: clock.Real(), log: new(zerolog.Nop())}}
	if d.cfg, err = config.Read(dir); err != nil {
		return nil, err
	}
	users, err := qmdir.ReadUsers(dir)
	if err != nil {
		return nil, err
	}
	var in audit.Input
	err = d.readStore(func(st store.Store) (err error) {
		in.Definitions, err = catalog.Read(st, dir, audit.Classes...)
		return err
	})
	if err != nil {
		return nil, err
	}
	if in.QueueManager() == nil {
		return nil, fmt.Errorf("the store of %s has no queue manager definition", qm)
	}
	return d.securityFindings(ctx, in, users)
}

// IssuerWarnings says which token issuers in the qm.ini of a queue manager cannot be used.
func IssuerWarnings(dataDir, qm string) (warnings []string) {
	cfg, err := config.Read(paths.Dir(dataDir, qm))
	if err != nil {
		return []string{"the token issuers were not checked: " + err.Error()}
	}
	for _, f := range issuerFindings(cfg.Issuers) {
		warnings = append(warnings, f.Text)
	}
	return warnings
}

// readStore locks the directory, which may create files and must therefore be done by its owner.
func (s *security) readStore(read func(store.Store) error) error {
	if info, err := os.Stat(s.dir); err != nil {
		return err
	} else if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != os.Geteuid() {
		return fmt.Errorf("%s belongs to uid %d: run the command as that user, or start the queue manager first", s.dir, owner)
	}
	l, err := qmdir.Lock(s.dir, s.opt.Name)
	if err != nil {
		return err
	}
	defer l.Close()
	o := qmdir.StoreOptions(s.dir, s.cfg)
	o.ReadOnly = true
	st, err := store.Open(o)
	if err != nil {
		return s.storeError(err)
	}
	return errors.Join(read(st), st.Close(store.Preempt, nil))
}

// checkSecurity judges the configuration of the running queue manager.
func (s *security) checkSecurity(ctx context.Context) ([]audit.Finding, error) {
	in := audit.Input{Definitions: s.definitions(audit.Classes...), InEffect: new(s.qm.Access().ConnAuth()), Loaded: s.qm.Access().LoadedAuthInfo()}
	return s.securityFindings(ctx, in, s.qm.Access().Users())
}

// localAccounts looks up each user once, in the password file and the system. It asks no LDAP directory.
func (s *security) localAccounts(users *auth.Users) auth.DirectoryFunc {
	owner, _ := qmdir.Account()
	accounts := map[string]auth.Account{}
	return func(user string) auth.Account {
		if _, known := accounts[user]; !known {
			accounts[user] = users.Account(user, owner, securityHost{s}.Account(user))
		}
		return accounts[user]
	}
}

func (s *security) securityFindings(ctx context.Context, in audit.Input, users *auth.Users) ([]audit.Finding, error) {
	in.Account, in.Users, in.SystemGroup = s.localAccounts(users), users, securityHost{s}.HasGroup
	in.Settings, in.TLSOnly = s.auditSettings(), s.cfg.Enforced().TLS.RequiredBy != ""
	issuers, trustStore := s.cfg.Issuers, s.cfg.HTTPSKeyStore
	if cfg, err := config.Read(s.dir, s.opt.containerConfig()...); err == nil {
		issuers, trustStore = cfg.Issuers, cfg.HTTPSKeyStore
	}
	findings, err := audit.Check(ctx, in)
	if err != nil {
		return nil, err
	}
	return slices.Concat(findings, s.developerFindings(in.Definitions, users), s.settingFindings(in.Definitions),
		issuerFindings(issuers), s.issuerTrustFindings(in, issuers, trustStore), s.keyFindings(in), s.missingRuleFindings()), nil
}

// developerFindings recognizes a volume that was used with --dev by its AUTHINFO object and channels.
func (s *security) developerFindings(defs []*objdef.Def, users *auth.Users) (list []audit.Finding) {
	used := false
	for _, def := range defs {
		if def.Get("CHLTYPE") == "SVRCONN" && (def.Name == "DEV.APP.SVRCONN" || def.Name == "DEV.ADMIN.SVRCONN") {
			list = append(list, finding("the developer channel "+def.Name+" exists", "DELETE CHANNEL("+def.Name+")"))
		}
		used = used || list != nil || def.Name == "DEV.AUTHINFO"
	}
	for _, dev := range devUsers {
		if u, ok := users.Find(dev.name); ok && used && slices.Equal(u.Groups, []string{dev.group}) {
			list = append(list, finding(fmt.Sprintf("the developer user %s exists, in group %s", u.Name, dev.group),
				"qmgrd user delete "+s.opt.Name+" "+u.Name))
		}
	}
	return list
}

// acceptsPlainPasswords reports whether some client on another machine could log in without TLS.
func (s *security) acceptsPlainPasswords(defs []*objdef.Def) bool {
	if p := s.cfg.Enforced(); p.NoPlainPasswords || p.ProtectPasswords || p.TLS.RequiredBy != "" {
		return false
	}
	return s.cfg.PlainPasswords || slices.ContainsFunc(defs, func(def *objdef.Def) bool {
		return config.IsOneOf(def.Get("CHLTYPE"), "SVRCONN", "AMQP", "MQTT") && objdef.Blank(def.Get("SSLCIPH")) &&
			!strings.HasPrefix(def.Name, "SYSTEM.")
	})
}

func (s *security) settingFindings(defs []*objdef.Def) (list []audit.Finding) {
	add := func(applies bool, text, fix string) {
		if applies {
			list = append(list, finding(text, fix))
		}
	}
	add(s.anonymous.Load(), "DEV.APP.SVRCONN admits clients without credentials (addresses: "+string(anonymousScope(s.dir))+")",
		"restart with MQ_APP_PASSWORD")
	add(s.opt.Dev, "--dev accepts plaintext passwords and creates the developer objects", "restart without --dev")
	add(s.opt.HTTPInsecure, "every local user is an administrator over HTTP", "restart without --http-insecure")
	add(s.metricsAt != "", "the metrics at "+s.metricsAt+" need no credentials", "restart without MQ_ENABLE_METRICS, and scrape the HTTPS port")
	add(s.acceptsPlainPasswords(defs), "channels without TLS accept plaintext passwords from other machines",
		"set PlainPasswords=NO in the Security stanza of qm.ini, and restart")
	add(s.replicatesOpenly(), "replication has no TLS, so whoever reaches its port can read and replace the data",
		"set KeyRepository and remove PlainReplication in the NativeHALocalInstance stanza of every instance, and restart them")
	add(s.cfg.PasswordSocket != "" && s.cfg.PasswordSocketAdmins, "root and other administrators can log in with their operating system passwords",
		"remove PasswordSocketAdmins from qm.ini, and restart")
	add(s.cfg.FailOpen, "FailClosed=NO ignores protections that are configured", "set FailClosed=YES in qm.ini, and restart")
	if err := s.cfg.Protections.Access.Refusal; err != nil {
		list = append(list, finding(err.Error(), "remove its stanza from qm.ini, and restart"))
	}
	return list
}

// replicatesOpenly reports whether another machine can reach a replication port that has no TLS.
func (s *security) replicatesOpenly() bool {
	ha := &s.cfg.NativeHA
	remote := func(address string) bool { return !isLoopback(ports.HostOf(address)) }
	return ha.PlainReplication && ha.KeyRepository == "" && (strings.Trim(ha.LocalAddress, ":") != "" && remote(ha.LocalAddress) ||
		ha.LinksToAnotherHost() || slices.ContainsFunc(ha.Instances, func(i replica.Instance) bool { return remote(i.Address) }))
}

func issuerFindings(issuers []token.Issuer) (list []audit.Finding) {
	for _, issuer := range issuers {
		if err := issuer.Check(); err != nil {
			list = append(list, finding(fmt.Sprintf("the tokens of issuer %q are refused: %v", issuer.Name, err),
				"correct its JWKS stanza in qm.ini", "REFRESH SECURITY"))
			continue
		}
		if err := issuer.CheckKeyFile(); err != nil {
			list = append(list, finding(fmt.Sprintf("the keys of issuer %q cannot be read: %v", issuer.Name, err),
				"correct "+issuer.Endpoint, "REFRESH SECURITY"))
		}
	}
	return list
}

// issuerTrustFindings reports an unusable HTTPSKeyStore, which the keys already fetched hide until the next start.
func (s *security) issuerTrustFindings(in audit.Input, issuers []token.Issuer, trustStore string) []audit.Finding {
	if !slices.ContainsFunc(issuers, func(i token.Issuer) bool { return strings.HasPrefix(strings.ToLower(i.Endpoint), "https:") }) {
		return nil
	}
	if _, err := s.newKeys(in.QueueManager).Issuer(trustStore); err != nil {
		return []audit.Finding{finding("the keys of token issuers cannot be fetched: "+err.Error(),
			"correct HTTPSKeyStore in the SSL stanza of qm.ini", "REFRESH SECURITY")}
	}
	return nil
}

// keyFindings judges the keys in use, and those that the next start would load.
func (s *security) keyFindings(in audit.Input) (list []audit.Finding) {
	stored := s.newKeys(in.QueueManager)
	inUse := stored
	if s.keys != nil {
		inUse, stored.Fallback = s.keys, s.keys.Fallback
	}
	place := strings.TrimSpace(in.QueueManager().Get("SSLKEYR"))
	needed := slices.ContainsFunc(in.Definitions, func(def *objdef.Def) bool {
		return !objdef.Blank(def.Get("SSLCIPH")) && config.IsOneOf(def.Get("CHLTYPE"), "SVRCONN", "AMQP", "MQTT", "RCVR", "CLUSRCVR")
	})
	if err := stored.Load(place, ""); err != nil {
		list = append(list, finding("the key repository cannot be read: "+err.Error(), "correct the file", refreshKeys))
	} else if needed && !stored.Loaded() {
		list = append(list, finding("channels use TLS, but SSLKEYR("+place+") has no certificate", "install a key and certificate", refreshKeys))
	}
	if s.cfg.NativeHA.GroupTrusts(s.dir, place) {
		list = append(list, finding("channels share their key directory with the recovery link, which gives the data to every certificate in its trust store",
			"give KeyRepository in the NativeHALocalInstance stanza a directory of its own, and restart"))
	}
	if err := loadLoginIssuers(stored, s.dir, s.cfg.ClientCAFile, place); err != nil {
		list = append(list, finding("no certificate can log in over HTTPS: "+err.Error(), "correct the file", refreshKeys))
	}
	list = append(list, choiceFindings(stored, in.Definitions)...)
	if !s.cfg.AnyKeyUsage { // otherwise the administrator has chosen such certificates
		list = append(list, usageFindings(stored, in.QueueManager(), in.Definitions)...)
	}
	for _, text := range inUse.ExpiryWarnings(s.clk.Now()) {
		list = append(list, finding(text, "replace the certificate", refreshKeys))
	}
	return list
}
