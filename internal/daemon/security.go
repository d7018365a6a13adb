package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const expiryCheckInterval = 24 * time.Hour

// addSecurity adds the key repository, the sources of identities and the warnings about security attributes.
func (d *daemon) addSecurity(f *features) error {
	d.keys, d.keysRead = d.newKeys(func() *objdef.Def { return d.qm.QmgrDef() }), make(chan struct{})
	if d.inContainer() {
		d.keys.Fallback = containerKeys
	}
	d.metrics = append(d.metrics, d.certificateSamples)
	f.options.Identities, f.options.Access = &identities{d: d}, d.cfg.Enforced().Access
	f.options.Access.AwaitedRule = d.awaitedRule
	for _, class := range warnedClasses {
		f.options.Hooks = append(f.options.Hooks, qmgr.ObjectHook{Class: class, Warn: d.newWarnings})
	}
	return nil
}

var warnedClasses = []objdef.Class{objdef.ClassQmgr, objdef.ClassAuthinfo, objdef.ClassChannel}

func (d *daemon) newKeys(qmgrDef func() *objdef.Def) *tlsconfig.Keys {
	return &tlsconfig.Keys{Log: d.log, Home: d.dir, PasswordFile: d.cfg.KeyPasswordFile,
		Restrictions: func() tlsconfig.Restrictions { return d.cfg.Restrictions(qmgrDef()) },
		Password: func() string {
			password, _ := auth.RecoverSecret(qmgrDef().Get("KEYRPWD")) // audit.Warnings reports a hash
			return password
		}}
}

// newWarnings returns the warnings that a change of a definition adds.
func (d *daemon) newWarnings(old, next *objdef.Def) (texts []string) {
	known := audit.Warnings(old, d.cfg.FailOpen)
	for _, w := range audit.Warnings(next, d.cfg.FailOpen) {
		if !slices.ContainsFunc(known, func(k audit.Finding) bool { return k.Text == w.Text }) {
			texts = append(texts, w.Text)
		}
	}
	return texts
}

func (d *daemon) warn(texts ...string) {
	for _, text := range texts {
		d.log.Warn().Str(obs.FieldAMQ, qmgr.MsgSecurityWarning).Msg(text)
	}
}

func (d *daemon) definitions(classes ...objdef.Class) (defs []*objdef.Def) {
	for _, class := range classes {
		defs = append(defs, d.qm.Definitions("*", class)...)
	}
	return defs
}

// startSecurity loads the keys, and logs the warnings of the stored definitions.
func (d *daemon) startSecurity() {
	d.loadKeysAtStart()
	close(d.keysRead)
	if err := d.cfg.Protections.Access.Refusal; err != nil {
		d.warn(err.Error())
	}
	for _, def := range d.definitions(warnedClasses...) {
		d.warn(d.newWarnings(nil, def)...)
	}
	d.group.Go("certificate expiry", d.watchExpiry)
}

// configure runs the start-up scripts, and applies the security settings that they changed as the next start would.
func (d *daemon) configure(ctx context.Context, v *dev) error {
	if err := d.runDev(ctx, v); err != nil {
		return err
	}
	d.warnOfDeveloperObjects()
	settings := func() []*objdef.Def { return d.definitions(objdef.ClassQmgr, objdef.ClassAuthinfo) }
	before, qmgrBefore := settings(), d.qm.QmgrDef()
	if err := d.runScripts(ctx); err != nil || slices.Equal(before, settings()) {
		return err
	}
	changed := func(keyword string) bool { return qmgrBefore.Get(keyword) != d.qm.QmgrDef().Get(keyword) }
	if slices.ContainsFunc(keyAttributes, changed) {
		d.keys.Forget()
		d.loadKeysAtStart()
	}
	return d.qm.Access().Load(context.Background())
}

// loadKeysAtStart lets the start continue without keys. TLS channels then refuse their peers.
func (d *daemon) loadKeysAtStart() {
	warnings, err := d.loadKeys()
	if err != nil {
		d.log.Error().Str(obs.FieldAMQ, "AMQ9657E").Err(err).Msg("keys and certificates cannot be used")
	}
	d.warn(warnings...)
}

// loadKeys reads the key repository that the queue manager's attributes name.
func (d *daemon) loadKeys() (warnings []string, err error) {
	defer func() { err = d.noteKeys(err) }()
	var labels []string
	for _, channel := range d.definitions(objdef.ClassChannel) {
		labels = append(labels, strings.TrimSpace(channel.Get("CERTLABL")))
	}
	place, label := d.qm.KeyRepository()
	err = d.keys.Load(place, label, labels...)
	switch advice := d.keys.ConversionAdvice(place); {
	case advice != "" && err != nil:
		return nil, fmt.Errorf("%w; %s", err, advice)
	case advice != "":
		warnings = []string{advice}
	}
	if err == nil {
		for _, f := range choiceFindings(d.keys, d.definitions(objdef.ClassQmgr, objdef.ClassChannel)) {
			warnings = append(warnings, f.Text)
		}
	}
	return append(warnings, d.keys.ExpiryWarnings(d.clk.Now())...), err
}

func (d *daemon) watchExpiry(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-d.clk.After(expiryCheckInterval):
			d.warn(d.keys.ExpiryWarnings(now)...)
		}
	}
}

func (d *daemon) certificateSamples(emit func(obs.Sample)) {
	for _, e := range d.keys.Expiries() {
		emit(obs.Sample{Name: "qmgrd_certificate_expiry_timestamp_seconds", Help: "When a certificate of the queue manager, one in its chain, or a trusted one expires.",
			Labels: []string{"qmgr", "label"}, Values: []string{d.opt.Name, strings.ToValidUTF8(e.Label, "?")}, Value: float64(e.At.Unix())})
	}
}
