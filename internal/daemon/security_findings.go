package daemon

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
)

// The problems of users, CONNAUTH and keys, for qmgrd top and the status. Each cause is a whole sentence, because the status has no more.

const (
	refreshConnAuth = "REFRESH SECURITY TYPE(CONNAUTH)"
	// maxCertificateWarnings keeps the status short if a bundle of trusted certificates has many old ones.
	maxCertificateWarnings = 3
)

func (s *security) findings() []diagnosis.Finding {
	return append(s.sourceFindings(), limitCertificateWarnings(s.certificateFindings())...)
}

// limitWarnings keeps the Warning of the first findings, and counts the rest in that of the next.
func limitWarnings(findings []diagnosis.Finding, limit int, summary func(more int) string) []diagnosis.Finding {
	for i := limit; i < len(findings); i++ {
		findings[i].Warning = ""
	}
	if more := len(findings) - limit; more > 0 {
		findings[limit].Warning = summary(more)
	}
	return findings
}

func limitCertificateWarnings(findings []diagnosis.Finding) []diagnosis.Finding {
	return limitWarnings(findings, maxCertificateWarnings, func(more int) string {
		return fmt.Sprintf("%d more certificates are not valid or expire soon; see qmgrd log", more)
	})
}

// sourceFindings reports the sources of identities and keys that cannot be used.
func (s *security) sourceFindings() (list []diagnosis.Finding) {
	if problem := s.usersRead.Load().problem; problem != "" {
		list = append(list, s.managerFinding(false, diagnosis.UsersUnreadable, problem))
	}
	list = append(list, s.connAuthFindings()...)
	if err := s.liveKeyDifferences().unreadable; err != nil {
		list = append(list, s.managerFinding(false, diagnosis.KeysUnreadable, "keys and certificates cannot be read: "+err.Error()))
	}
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
	if broken := ctl.ConnAuth().Broken; broken != "" && len(directory) == 0 { // a warning of the directory says the same
		list = append(list, s.managerFinding(true, diagnosis.RefusesLogins,
			"every client is refused: "+broken+"; correct this, and run "+refreshConnAuth))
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
	return limitCertificateWarnings(list)
}
