package daemon

import (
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
	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/replica"
	"github.com/qmgrd/qmgrd/internal/store"
)

const refreshKeys = "REFRESH SECURITY TYPE(SSL)"

func finding(text string, fix ...string) audit.Finding { return audit.Finding{Text: text, Fix: fix} }

// CheckSecurity judges the configuration of a stopped queue manager.
func CheckSecurity(dataDir, qm string) ([]audit.Finding, error) {
	dir, err := qmdir.Find(dataDir, qm)
	if err != nil {
		return nil, err
	}
	if qmdir.IsReplicated(dir) {
		return nil, fmt.Errorf("%s is replicated: run the command on its active instance", qm)
	}
	d := &daemon{opt: Options{Name: qm}, dir: dir, clk: clock.Real(), log: new(zerolog.Nop())}
	if d.cfg, err = config.Read(dir); err != nil {
		return nil, err
	}
	users, err := qmdir.ReadUsers(dir)
	if err != nil {
		return nil, err
	}
	var in audit.Input
	if in.Definitions, err = d.storedDefinitions(); err != nil {
		return nil, err
	}
	if in.QueueManager() == nil {
		return nil, fmt.Errorf("the store of %s has no queue manager definition", qm)
	}
	return d.securityFindings(in, users), nil
}

// storedDefinitions opens the store, which may write to it and must therefore be done by its owner.
func (d *daemon) storedDefinitions() ([]*objdef.Def, error) {
	if info, err := os.Stat(d.dir); err != nil {
		return nil, err
	} else if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != os.Geteuid() {
		return nil, fmt.Errorf("%s belongs to uid %d: run the command as that user, or start the queue manager first", d.dir, owner)
	}
	l, err := qmdir.Lock(d.dir, d.opt.Name)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	st, err := store.Open(qmdir.StoreOptions(d.dir, d.cfg))
	if err != nil {
		return nil, d.storeError(err)
	}
	defs, err := qmgr.StoredDefinitions(st, d.dir, audit.Classes...)
	return defs, errors.Join(err, st.Close(store.Immediate, func(store.QID) bool { return true }))
}

// checkSecurity judges the configuration of the running queue manager.
func (d *daemon) checkSecurity() []audit.Finding {
	in := audit.Input{Definitions: d.definitions(audit.Classes...), InEffect: new(d.qm.Access().ConnAuth()), Loaded: d.qm.Access().LoadedAuthInfo()}
	return d.securityFindings(in, d.qm.Access().Users())
}

func (d *daemon) securityFindings(in audit.Input, users *auth.Users) []audit.Finding {
	owner, _ := qmdir.Account()
	accounts := map[string]auth.Account{}
	in.Account = func(user string) auth.Account {
		if _, known := accounts[user]; !known {
			accounts[user] = users.Account(user, owner, securityHost{d}.Account(user))
		}
		return accounts[user]
	}
	in.FailOpen, in.TLSOnly = d.cfg.FailOpen, d.cfg.Enforced().TLS.RequiredBy != ""
	issuers, trustStore := d.cfg.Issuers, d.cfg.HTTPSKeyStore
	if cfg, err := config.Read(d.dir, d.containerConfig()...); err == nil {
		issuers, trustStore = cfg.Issuers, cfg.HTTPSKeyStore
	}
	return slices.Concat(audit.Check(in), d.developerFindings(in.Definitions, users), d.settingFindings(in.Definitions),
		issuerFindings(issuers), d.issuerTrustFindings(in, issuers, trustStore), d.keyFindings(in), d.missingRuleFindings())
}

// developerFindings recognizes a volume that was used with --dev by its AUTHINFO object and channels.
func (d *daemon) developerFindings(defs []*objdef.Def, users *auth.Users) (list []audit.Finding) {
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
				"qmgrd user delete "+d.opt.Name+" "+u.Name, "REFRESH SECURITY"))
		}
	}
	return list
}

// acceptsPlainPasswords reports whether some client on another machine could log in without TLS.
func (d *daemon) acceptsPlainPasswords(defs []*objdef.Def) bool {
	if p := d.cfg.Enforced(); p.NoPlainPasswords || p.ProtectPasswords || p.TLS.RequiredBy != "" {
		return false
	}
	return d.cfg.PlainPasswords || slices.ContainsFunc(defs, func(def *objdef.Def) bool {
		return config.IsOneOf(def.Get("CHLTYPE"), "SVRCONN", "AMQP") && objdef.Blank(def.Get("SSLCIPH")) && !strings.HasPrefix(def.Name, "SYSTEM.")
	})
}

func (d *daemon) settingFindings(defs []*objdef.Def) (list []audit.Finding) {
	add := func(applies bool, text, fix string) {
		if applies {
			list = append(list, finding(text, fix))
		}
	}
	add(d.opt.Dev, "--dev accepts plaintext passwords and creates the developer objects", "restart without --dev")
	add(d.opt.HTTPInsecure, "every local user is an administrator over HTTP", "restart without --http-insecure")
	add(d.metricsAt != "", "the metrics at "+d.metricsAt+" need no credentials", "restart without MQ_ENABLE_METRICS, and scrape the HTTPS port")
	add(d.acceptsPlainPasswords(defs), "channels without TLS accept plaintext passwords from other machines",
		"set PlainPasswords=NO in the Security stanza of qm.ini, and restart")
	add(d.replicatesOpenly(), "replication has no TLS, so whoever reaches its port can read and replace the data",
		"set KeyRepository and remove PlainReplication in the NativeHALocalInstance stanza of every instance, and restart them")
	add(d.cfg.FailOpen, "FailClosed=NO ignores protections that are configured", "set FailClosed=YES in qm.ini, and restart")
	if err := d.cfg.Protections.Access.Refusal; err != nil {
		list = append(list, finding(err.Error(), "remove its stanza from qm.ini, and restart"))
	}
	return list
}

// replicatesOpenly reports whether another machine can reach a replication port that has no TLS.
func (d *daemon) replicatesOpenly() bool {
	ha := &d.cfg.NativeHA
	remote := func(address string) bool { return !isLoopback(ports.HostOf(address)) }
	return ha.PlainReplication && ha.KeyRepository == "" && (strings.Trim(ha.LocalAddress, ":") != "" && remote(ha.LocalAddress) ||
		slices.ContainsFunc(ha.Instances, func(i replica.Instance) bool { return remote(i.Address) }))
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
		if issuer.Audience == "" {
			list = append(list, finding(fmt.Sprintf("issuer %q has no Audience, so its tokens for other services are accepted too", issuer.Name),
				"add Audience to its JWKS stanza in qm.ini", "REFRESH SECURITY"))
		}
	}
	return list
}

// issuerTrustFindings reports an unusable HTTPSKeyStore, which the keys already fetched hide until the next start.
func (d *daemon) issuerTrustFindings(in audit.Input, issuers []token.Issuer, trustStore string) []audit.Finding {
	if !slices.ContainsFunc(issuers, func(i token.Issuer) bool { return strings.HasPrefix(strings.ToLower(i.Endpoint), "https:") }) {
		return nil
	}
	if _, err := d.newKeys(in.QueueManager).Issuer(trustStore); err != nil {
		return []audit.Finding{finding("the keys of token issuers cannot be fetched: "+err.Error(),
			"correct HTTPSKeyStore in the SSL stanza of qm.ini", "REFRESH SECURITY")}
	}
	return nil
}

// keyFindings judges the keys in use, and those that the next start would load.
func (d *daemon) keyFindings(in audit.Input) (list []audit.Finding) {
	stored := d.newKeys(in.QueueManager)
	inUse := stored
	if d.keys != nil {
		inUse, stored.Fallback = d.keys, d.keys.Fallback
	}
	place := strings.TrimSpace(in.QueueManager().Get("SSLKEYR"))
	needed := slices.ContainsFunc(in.Definitions, func(def *objdef.Def) bool {
		return !objdef.Blank(def.Get("SSLCIPH")) && config.IsOneOf(def.Get("CHLTYPE"), "SVRCONN", "AMQP", "RCVR", "CLUSRCVR")
	})
	if err := stored.Load(place, ""); err != nil {
		list = append(list, finding("the key repository cannot be read: "+err.Error(), "correct the file", refreshKeys))
	} else if needed && !stored.Loaded() {
		list = append(list, finding("channels use TLS, but SSLKEYR("+place+") has no certificate", "install a key and certificate", refreshKeys))
	}
	list = append(list, choiceFindings(stored, in.Definitions)...)
	for _, text := range inUse.ExpiryWarnings(d.clk.Now()) {
		list = append(list, finding(text, "replace the certificate", refreshKeys))
	}
	return list
}
