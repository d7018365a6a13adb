package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/trial"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

// How a waiting instance tries the steps of the start that it has not reached. readiness_serving.go has the other side.

// startCheck belongs to one goroutine.
type startCheck struct {
	*process
	checker readiness.Checker
	trials  trial.Runner
	next    config.Config // of the start
}

func (p *process) newStartCheck(log *zerolog.Logger) *startCheck {
	c := &startCheck{process: p, trials: trial.Runner{Clock: p.clk, Log: log}}
	c.checker = readiness.Checker{Host: standby.Host(), TryPort: p.act.Try, TryKeys: c.tryKeys, InGroup: c.inGroup}
	return c
}

// run adds what a start with cfg would need to what the caller knows.
func (c *startCheck) run(ctx context.Context, cfg config.Config, needs readiness.Needs, definitions trial.Source) readiness.Report {
	c.next = cfg
	needs.Lenient, needs.NoAutoStart, needs.Values = c.opt.Lenient, c.opt.NoAutoStart, c.opt.Variables.ValuesOrNone()
	scripts, err := c.scriptsToTry(&cfg)
	if err == nil && c.canTryScripts() {
		err = c.trials.Check(ctx, trial.Start{QueueManager: c.opt.Name, Dir: c.dir, Inserts: cfg.Inserts, Scripts: scripts,
			Values: needs.Values, Definitions: definitions, Fails: hasFailed, LacksRestriction: lacksRestriction})
	}
	needs.Missing = append(needs.Missing, err, c.checkVariables(scripts))
	for _, script := range scripts {
		if !script.Strict {
			needs.Automatic = append(needs.Automatic, script.Name)
		}
		needs.Scripts = append(needs.Scripts, script.Name)
	}
	for _, port := range []readiness.Port{{Setting: "--listen", Address: c.opt.Listen}, {Setting: "HTTP", Address: cmp.Or(c.opt.HTTP, cfg.HTTPSAddress)}} {
		if port.Address != "" {
			needs.Ports = append(needs.Ports, port)
		}
	}
	if host, _, err := net.SplitHostPort(c.opt.HTTP); err == nil && c.opt.HTTPInsecure && !isLoopback(host) {
		needs.Missing = append(needs.Missing, errInsecureAddress)
	}
	needs.Missing = append(needs.Missing, c.tryDevPasswords(), c.trySecretUsers(needs.Serving))
	return c.checker.Check(ctx, needs)
}

// scriptsToTry returns the files of the start, and the first place that cannot be read.
func (c *startCheck) scriptsToTry(cfg *config.Config) (scripts []trial.Script, failure error) {
	files, _, err := c.listScripts(cfg)
	for _, file := range files {
		scripts = append(scripts, trial.Script{Name: file.name, Strict: !file.auto})
	}
	if err != nil {
		return scripts, fmt.Errorf("start-up script: %w", err)
	}
	return scripts, nil
}

// checkVariables returns the forgotten variable that would end the start. It leaves a file that cannot be read to the other checks.
func (c *startCheck) checkVariables(scripts []trial.Script) error {
	if c.opt.Variables == nil {
		return nil
	}
	var texts []load.Script
	for _, script := range scripts {
		text, err := readIfRegular(script.Name)
		if err != nil || text == nil {
			return nil
		}
		texts = append(texts, load.Script{Name: script.Name, Text: text})
	}
	return cmp.Or(load.CheckUsed(texts, c.opt.Variables.Assigned), load.CheckValues(texts, c.opt.Variables.Values, nil, func(string) {}))
}

// canTryScripts is false if no failure ends the start, or if the scripts can use objects that the copy lacks: those of --dev, or
// of a queue-sharing group.
func (c *startCheck) canTryScripts() bool {
	if c.opt.Lenient || c.opt.Dev {
		return false
	}
	return !c.inGroup()
}

func (c *startCheck) inGroup() bool {
	_, err := os.Stat(filepath.Join(c.dir, GroupDir))
	return !errors.Is(err, os.ErrNotExist)
}

func (c *startCheck) tryDevPasswords() error {
	for _, u := range devUsers {
		if c.opt.Dev && devObjects() && os.Getenv(u.env) == "" {
			if _, err := devPassword(u); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *startCheck) trySecretUsers(serving *readiness.Serving) error {
	var names []string
	if dir := secretUsersDir(); dir != "" && c.opt.inContainer() {
		var err error
		if names, err = listSecretUsers(dir); err != nil {
			return err
		}
		for _, name := range names {
			if _, _, err := readSecretUser(filepath.Join(dir, name)); err != nil {
				return fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
			}
		}
	}
	if len(names) == 0 && serving != nil && serving.SecretUsers {
		return errors.New("the active instance has users from a mounted secret, and this one has none")
	}
	return nil
}

// tryKeys reads the key repository, and the files that verify tokens and logins.
func (c *startCheck) tryKeys(want readiness.Keys) error {
	keys := &tlsconfig.Keys{Log: new(zerolog.Nop()), Home: c.dir, PasswordFile: c.next.KeyPasswordFile, Password: func() string {
		stored, _ := auth.RecoverSecret(want.Password) // the active instance warns of a hash
		return cmp.Or(want.ScriptPassword, stored)
	}}
	if c.opt.inContainer() {
		keys.Fallback = containerKeys
	}
	if want.InHome {
		want.Place = filepath.Join(c.dir, want.Place)
	}
	if err := loadWantedKeys(keys, want); err != nil {
		return fmt.Errorf("SSLKEYR(%s): %w", want.Place, err)
	}
	if err := loadLoginIssuers(keys, c.dir, c.next.ClientCAFile, ""); err != nil {
		return err
	}
	for _, issuer := range c.next.Issuers {
		if err := issuer.CheckKeyFile(); err != nil && issuer.Check() == nil { // a faulty stanza is not about this machine
			return fmt.Errorf("JWKS: %w", err)
		}
	}
	if len(c.next.Issuers) == 0 || c.next.HTTPSKeyStore == "" {
		return nil
	}
	_, err := keys.Issuer(c.next.HTTPSKeyStore)
	return err
}

func loadWantedKeys(keys *tlsconfig.Keys, want readiness.Keys) error {
	if !want.Loaded {
		return nil
	}
	switch err := keys.Load(want.Place, want.Label); {
	case err != nil:
		return err
	case want.Certificate && !keys.Loaded():
		return errors.New("it has no private key with a certificate")
	case !keys.Trusts():
		return errors.New("it has no certificates")
	}
	for _, channel := range want.Channels {
		if channel.Value != "" && keys.Lacks(channel.Value) {
			return fmt.Errorf("it has no certificate with the label %s, which channel %s needs", channel.Value, channel.Name)
		}
	}
	return nil
}

// keepChecking tells the other instances whether this one could start, until ctx ends.
func (r *replication) keepChecking(ctx context.Context, check *startCheck) error {
	instance := r.instance.Load()
	check.checker.TryReplicationKeys = func() error {
		next, err := r.currentConfig()
		if err != nil { // qm.ini may be half edited
			next = r.cfg
		}
		return instance.TryKeys(next.NativeHA, next.KeyPasswordFile)
	}
	for {
		report := check.run(ctx, r.cfg, readiness.Needs{Serving: instance.Serving(), DiskFull: instance.DiskFull()}, r.copyDefinitions)
		if ctx.Err() == nil {
			instance.SetReadiness(report)
		}
		select {
		case <-r.clk.After(readiness.Interval):
		case <-ctx.Done():
			instance.SetReadiness(readiness.Report{})
			return nil
		}
	}
}

// checkStandby returns why the standby could not take over, or "". Unlike a replica, it has yet to read qm.ini and open admin.sock.
func (m *multiInstance) checkStandby(ctx context.Context, check *startCheck, active standby.Instance) string {
	cfg, err := m.currentConfig()
	if err != nil {
		return err.Error()
	}
	needs := readiness.Needs{Serving: m.readServing(active)}
	if cfg.AdminGroup != "" {
		if _, err := user.LookupGroup(cfg.AdminGroup); err != nil {
			needs.Missing = append(needs.Missing, fmt.Errorf("qm.ini: AdminSocket: Group=%s: %w", cfg.AdminGroup, err))
		}
	}
	return check.run(ctx, cfg, needs, func(context.Context) ([]byte, error) { return m.readDefinitions(active) }).Problem()
}

// parsedConfig is the configuration for some contents of its files.
type parsedConfig struct {
	config.Config
	digest config.Digest
}

// currentConfig returns the configuration as the next start would read it. The caller must not change it.
func (p *process) currentConfig() (config.Config, error) {
	overrides, last := p.opt.containerConfig(), cmp.Or(p.parsed.Load(), &parsedConfig{})
	digest := config.DigestOf(p.dir, last.IniConfig, overrides...)
	if digest == last.digest {
		return last.Config, nil
	}
	cfg, err := config.Read(p.dir, overrides...)
	if err == nil {
		err = p.opt.readEnvironment(&cfg)
	}
	if err == nil && digest == config.DigestOf(p.dir, last.IniConfig, overrides...) { // no file was being written
		p.parsed.Store(&parsedConfig{cfg, digest})
	}
	return cfg, err
}
