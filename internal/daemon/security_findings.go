package daemon

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The problems of users, CONNAUTH and keys, for qmgrd top and the status. Each cause is a whole sentence, because the status has no more.

const (
	refreshConnAuth = "REFRESH SECURITY TYPE(CONNAUTH)"
	// maxCertificateWarnings keeps the status short if a bundle of trusted certificates has many old ones.
	maxCertificateWarnings = 3
	// keyCheckLifetime is how long a comparison holds if no file seems to have changed.
	keyCheckLifetime = time.Minute
)

func (s *security) findings() []diagnosis.Finding {
	return append(s.sourceFindings(), limitWarnings(s.certificateFindings())...)
}

// limitWarnings keeps the Warning of the first certificates, and counts the rest in that of the next.
func limitWarnings(findings []diagnosis.Finding) []diagnosis.Finding {
	for i := maxCertificateWarnings; i < len(findings); i++ {
		findings[i].Warning = ""
	}
	if more := len(findings) - maxCertificateWarnings; more > 0 {
		findings[maxCertificateWarnings].Warning = fmt.Sprintf("%d more certificates are not valid or expire soon; see qmgrd log", more)
	}
	return findings
}

// sourceFindings reports the sources of identities and keys that cannot be used, or differ from what is in effect.
func (s *security) sourceFindings() (list []diagnosis.Finding) {
	if problem := s.usersRead.Load().problem; problem != "" {
		list = append(list, s.managerFinding(false, diagnosis.UsersUnreadable, problem))
	}
	list = slices.Concat(list, s.connAuthFindings(), s.pendingKeyFindings())
	for _, f := range s.missingRuleFindings() {
		list = append(list, s.managerFinding(true, diagnosis.RefusesLogins, f.Text+": "+f.Fix[0]))
	}
	return list
}

func (s *security) connAuthFindings() (list []diagnosis.Finding) {
	ctl := s.qm.Access()
	directory := ctl.DirectoryWarnings()
	for _, text := range directory {
		list = append(list, s.managerFinding(ctl.DirectoryStatus() == "ERROR", diagnosis.DirectoryUnavailable, text))
	}
	defined, unusable := s.definedConnAuth()
	switch broken := ctl.ConnAuth().Broken; {
	case broken != "" && len(directory) > 0: // that says the same
	case broken != "":
		list = append(list, s.managerFinding(true, diagnosis.RefusesLogins,
			"every client is refused: "+broken+"; correct this, and run "+refreshConnAuth))
	case unusable != nil:
		list = append(list, s.managerFinding(false, diagnosis.NotInEffect,
			fmt.Sprintf("%s, and after the next start every client will be refused: %v", audit.PendingConnAuth, unusable)))
	case !audit.SameConnAuth(defined, ctl.LoadedAuthInfo()):
		list = append(list, s.managerFinding(false, diagnosis.NotInEffect, audit.PendingConnAuth+"; run "+refreshConnAuth))
	}
	return list
}

// definedConnAuth returns the object that CONNAUTH names, or nil.
func (s *security) definedConnAuth() (*objdef.Def, error) {
	name := s.qm.QmgrDef().Get("CONNAUTH")
	if objdef.Blank(name) {
		return nil, nil
	}
	return s.qm.Access().ConnAuthObject(name)
}

// awaitsRefresh is apply.Service.AwaitsRefresh.
func (s *security) awaitsRefresh(securityType string) bool {
	if securityType == "SSL" {
		return len(s.pendingKeyFindings()) > 0
	}
	defined, unusable := s.definedConnAuth()
	return unusable == nil && !audit.SameConnAuth(defined, s.qm.Access().LoadedAuthInfo())
}

// keyCheck caches the comparison of the key repository with the keys in use, because opening a key store is expensive.
type keyCheck struct {
	running invariants.Turn
	latest  atomic.Pointer[keyComparison]
}

type keyComparison struct {
	inUse    *tlsconfig.Keys // a copy
	stamp    string          // of the attributes and files
	at       time.Time
	findings []diagnosis.Finding
}

// pendingKeyFindings returns the previous result while another caller compares, so that a stalled file system delays only one.
func (s *security) pendingKeyFindings() []diagnosis.Finding {
	if s.keyCheck.running.TryLock() {
		defer s.keyCheck.running.Unlock()
		s.updateKeyCheck()
	}
	if c := s.keyCheck.latest.Load(); c != nil && c.inUse.SameLoad(s.keys) {
		return c.findings
	}
	return nil
}

func (s *security) updateKeyCheck() {
	place, label := s.qm.KeyRepository()
	next := &keyComparison{inUse: s.keys.Scratch(), at: s.clk.Now(),
		stamp: fmt.Sprintln(place, label, s.qm.QmgrDef().Get("KEYRPWD"), s.channelLabels(), stampOf(s.keys.Files(place)...))}
	last := s.keyCheck.latest.Load()
	if last != nil && last.stamp == next.stamp && last.inUse.SameLoad(next.inUse) && next.at.Sub(last.at) < keyCheckLifetime {
		return
	}
	next.findings = s.compareKeys(next.inUse)
	s.keyCheck.latest.Store(next)
}

func (s *security) compareKeys(inUse *tlsconfig.Keys) (list []diagnosis.Finding) {
	stored := inUse.Scratch()
	if _, err := s.loadInto(stored); err != nil {
		return []diagnosis.Finding{s.managerFinding(false, diagnosis.KeysUnreadable, "keys and certificates cannot be read: "+err.Error())}
	}
	pending := func(what string) {
		list = append(list, s.managerFinding(false, diagnosis.NotInEffect,
			"a change of the "+what+" is not in effect yet; run "+refreshKeys))
	}
	certificatesDiffer, listsDiffer := inUse.Compare(stored)
	if certificatesDiffer {
		pending("keys or certificates")
	}
	if listsDiffer {
		pending("revocation lists")
	}
	return list
}

// certificateFindings lists the severe ones first: those that the queue manager presents, and peers reject.
func (s *security) certificateFindings() []diagnosis.Finding {
	var severe, others []diagnosis.Finding
	for _, l := range s.keys.Lapses(s.clk.Now()) {
		remedy := "replace or remove it, and run " + refreshKeys
		if l.Label == tlsconfig.GeneratedLabel {
			remedy = "restart the queue manager to renew it"
		}
		f := lapseFinding(l, l.Text+"; "+remedy)
		isLabel := func(label string) bool { return strings.EqualFold(label, l.Label) }
		f.Severe = l.Invalid && (l.Default || slices.ContainsFunc(s.channelLabels(), isLabel))
		if f.Severe {
			severe = append(severe, f)
		} else {
			others = append(others, f)
		}
	}
	return append(severe, others...)
}

func lapseFinding(l tlsconfig.Lapse, cause string) diagnosis.Finding {
	problem := diagnosis.ExpiresSoon
	if l.Invalid {
		problem = diagnosis.NotValid
	}
	return diagnosis.Finding{Kind: "certificate", Name: l.Label, Problem: problem, Cause: cause, Warning: cause}
}

// certificateFindings reports the certificates of this instance's replication links.
func (r *replication) certificateFindings() (list []diagnosis.Finding) {
	if r == nil || r.instance.Load() == nil {
		return nil
	}
	for _, l := range r.instance.Load().Lapses(r.clk.Now()) {
		list = append(list, lapseFinding(l, "replication "+l.Text+"; replace it in KeyRepository, and restart this instance"))
	}
	return limitWarnings(list)
}
