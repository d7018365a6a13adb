package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/saslauthd"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const expiryCheckInterval = 24 * time.Hour

// security has the queue manager's keys and users, and the access rules that are not in effect yet.
type security struct {
	*process
	ha *replication // stores the users, unless it is nil

	keys        *tlsconfig.Keys
	keysRead    chan struct{} // closed after the first attempt
	keyCheck    keyCheck
	servesHTTPS atomic.Bool
	callTrust   atomic.Pointer[string] // HTTPSKeyStore at the last refresh; nil before the first
	refreshes   atomic.Uint64          // of the keys
	usersRead   atomic.Pointer[usersReading]
	secretUsers secretUsers
	missing     atomic.Pointer[[]missingRule]

	appHasPassword atomic.Bool // see noteAppPassword
	anonymous      atomic.Bool // some clients may connect as app without a password
}

// addSecurity adds the key repository, the sources of identities and the warnings about security attributes.
func (s *security) addSecurity(f *features) error {
	s.keys, s.keysRead = s.newKeys(func() *objdef.Def { return s.qm.QmgrDef() }), make(chan struct{})
	if s.opt.inContainer() {
		s.keys.Fallback = containerKeys
	}
	s.metrics = append(s.metrics, s.certificateSamples)
	f.options.Identities, f.options.Access = &identities{s: s}, s.cfg.Enforced().Access
	f.options.Access.AwaitedRule = s.awaitedRule
	if s.cfg.PasswordSocket != "" {
		f.options.Access.Passwords, f.options.Access.PasswordAdmins = saslauthd.New(s.cfg.PasswordSocket, s.clk), s.cfg.PasswordSocketAdmins
	} else if s.cfg.PasswordSocketAdmins {
		s.warn("PasswordSocketAdmins has no effect without PasswordSocket")
	}
	for _, class := range warnedClasses {
		executor.In(&f.options).AddChecks(executor.Check{Class: class, Warn: s.newWarnings})
	}
	executor.In(&f.options).AddChecks(executor.Check{Class: objdef.ClassQmgr, Concerns: changesKeyRepository,
		Validate: s.refuseMistypedKeyRepository})
	return nil
}

var warnedClasses = []objdef.Class{objdef.ClassQmgr, objdef.ClassAuthinfo, objdef.ClassChannel, objdef.ClassChlauth}

func (s *security) newKeys(qmgrDef func() *objdef.Def) *tlsconfig.Keys {
	return &tlsconfig.Keys{Log: s.log, Home: s.dir, PasswordFile: s.cfg.KeyPasswordFile,
		Restrictions: func() tlsconfig.Restrictions { return s.cfg.Restrictions(qmgrDef()) },
		Password: func() string {
			password, _ := auth.RecoverSecret(qmgrDef().Get("KEYRPWD")) // audit.Warnings reports a hash
			return password
		}}
}

func (s *security) auditSettings() audit.Settings {
	return audit.Settings{FailOpen: s.cfg.FailOpen, SystemPasswords: s.cfg.PasswordSocket != ""}
}

// newWarnings returns the warnings that a change of a definition adds.
func (s *security) newWarnings(old, next *objdef.Def) (texts []string) {
	known := audit.Warnings(old, s.auditSettings())
	for _, w := range audit.Warnings(next, s.auditSettings()) {
		if !slices.ContainsFunc(known, func(k audit.Finding) bool { return k.Text == w.Text }) {
			texts = append(texts, w.Text)
		}
	}
	return texts
}

func (p *process) warn(texts ...string) {
	for _, text := range texts {
		p.log.Warn().Str(obs.FieldAMQ, executor.MsgSecurityWarning).Msg(text)
	}
}

func (p *process) definitions(classes ...objdef.Class) (defs []*objdef.Def) {
	for _, class := range classes {
		defs = append(defs, p.qm.Definitions("*", class)...)
	}
	return defs
}

// startSecurity loads the keys, and logs the warnings of the stored definitions.
func (s *security) startSecurity() {
	s.loadKeysAtStart()
	close(s.keysRead)
	if err := s.cfg.Protections.Access.Refusal; err != nil {
		s.warn(err.Error())
	}
	for _, def := range s.definitions(warnedClasses...) {
		s.warn(s.newWarnings(nil, def)...)
	}
	s.group.Go("certificate expiry", s.watchExpiry)
}

// loadKeysAtStart lets the start continue without keys. TLS channels then refuse their peers.
func (s *security) loadKeysAtStart() {
	warnings, err := s.loadKeys()
	if err != nil {
		settings := keySettingsOf(s.qm.QmgrDef())
		s.keyCheck.failedAtStart.Store(&settings)
		s.keyCheck.loadedWith.Store(&settings)
		s.log.Error().Str(obs.FieldAMQ, "AMQ9657E").Err(err).Msg("keys and certificates cannot be used")
	}
	s.warn(warnings...)
}

// loadKeys reads the key repository that the queue manager's attributes name.
func (s *security) loadKeys() (warnings []string, err error) {
	settings := keySettingsOf(s.qm.QmgrDef())
	advice, err := loadInto(s.keys, settings, s.channelLabels())
	warnings = s.loadLoginIssuers()
	if advice != "" && err != nil {
		return warnings, err
	}
	if advice != "" {
		warnings = append(warnings, advice)
	}
	if err == nil {
		s.keyCheck.failedAtStart.Store(nil)
		s.keyCheck.loadedWith.Store(&settings)
		s.logHTTPSCertificate()
		defs := s.definitions(objdef.ClassQmgr, objdef.ClassChannel)
		for _, f := range append(choiceFindings(s.keys, defs), usageFindings(s.keys, s.qm.QmgrDef(), defs)...) {
			warnings = append(warnings, f.Text)
		}
	}
	return append(warnings, s.keys.ExpiryWarnings(s.clk.Now())...), err
}

// loadLoginIssuers only warns of an unusable ClientCAFile, because channels do not depend on it.
func (s *security) loadLoginIssuers() (warnings []string) {
	place, _ := s.qm.KeyRepository()
	if err := loadLoginIssuers(s.keys, s.dir, s.cfg.ClientCAFile, place); err != nil {
		return []string{fmt.Sprintf("no certificate can log in over HTTPS: %v; correct it, and run %s", err, refreshKeys)}
	}
	return nil
}

// loadLoginIssuers reads ClientCAFile, if it is set, into keys that were loaded from place.
func loadLoginIssuers(keys *tlsconfig.Keys, dir, file, place string) error {
	if file == "" {
		return nil
	}
	if err := keys.LoadLoginIssuers(config.RelativeTo(dir, file), place); err != nil {
		return fmt.Errorf("ClientCAFile in qm.ini: %w", err)
	}
	return nil
}

// loadInto reads the key repository. The advice is about a file that is not used, and an error includes it.
func loadInto(keys *tlsconfig.Keys, settings keySettings, channelLabels []string) (advice string, err error) {
	err = keys.Load(settings.place, settings.label, channelLabels...)
	advice = keys.ConversionAdvice(settings.place)
	if advice != "" && err != nil {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	return advice, paths.ExplainDenied(err)
}

// channelLabels returns the CERTLABL of each channel that has one.
func (s *security) channelLabels() []string { return labelsOf(s.definitions(objdef.ClassChannel)) }

func (s *security) watchExpiry(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-s.clk.After(expiryCheckInterval):
			s.warn(s.keys.ExpiryWarnings(now)...)
		}
	}
}

func (s *security) certificateSamples(emit func(obs.Sample)) {
	for _, e := range s.keys.Expiries() {
		emit(obs.Sample{Name: "qmgrd_certificate_expiry_timestamp_seconds", Help: "When a certificate of the queue manager, one in its chain, or a trusted one expires.",
			Labels: []string{"qmgr", "label"}, Values: []string{s.opt.Name, strings.ToValidUTF8(e.Label, "?")}, Value: float64(e.At.Unix())})
	}
}

// compareCertificates warns if the previous active instance presented another certificate to clients.
func (s *security) compareCertificates() {
	if s.ha == nil {
		return
	}
	fingerprint := ""
	if cert, _, err := s.keys.Identity(""); err == nil {
		fingerprint = tlsconfig.Fingerprint(&cert)
	}
	if other := s.ha.instance.Load().RecordCertificate(fingerprint); other != "" {
		s.warn("the queue manager's certificate differs from the one that instance " + other + " used; key repositories are not replicated")
	}
}
