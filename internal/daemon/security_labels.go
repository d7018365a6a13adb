package daemon

import (
	"fmt"
	"strings"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth/audit"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// initialLabelPrefix starts the CERTLABL of a new queue manager, which need not name a certificate.
const initialLabelPrefix = "ibmwebspheremq"

func changesKeyRepository(old, next *objdef.Def) bool {
	return old != nil && next != nil && old.Get("SSLKEYR") != next.Get("SSLKEYR")
}

// refuseMistypedKeyRepository examines a new SSLKEYR. A preview accepts the stored one, and reads files only for an administrator.
func (s *security) refuseMistypedKeyRepository(r *executor.Request, _, next *objdef.Def) *attr.Reply {
	if scratch := r.Scratch(); scratch != nil && (scratch.Redacted || !changesKeyRepository(s.qm.QmgrDef(), next)) {
		return nil
	}
	keys := s.newKeys(func() *objdef.Def { return next })
	keys.Log = new(zerolog.Nop())
	if err := keys.CheckName(strings.TrimSpace(next.Get("SSLKEYR"))); err != nil {
		return command.Conflict(mqi.MQRCCF_ATTR_VALUE_ERROR, s.opt.Name, err.Error())
	}
	return nil
}

// choiceFindings reports where SSLKEYR or a CERTLABL does not name the keys that are used.
func choiceFindings(keys *tlsconfig.Keys, defs []*objdef.Def) (list []audit.Finding) {
	if text := keys.Substitution(); text != "" {
		list = append(list, finding(text, "correct SSLKEYR", refreshKeys))
	}
	return append(list, labelFindings(keys, defs)...)
}

// labelFindings reports each CERTLABL that is in use and names none of the certificates in keys.
func labelFindings(keys *tlsconfig.Keys, defs []*objdef.Def) (list []audit.Finding) {
	for _, def := range defs {
		var owner, effect string
		label := strings.TrimSpace(def.Get("CERTLABL"))
		switch {
		case label == "" || !keys.Lacks(label):
			continue
		case def.Kind == "QMGR" && !strings.HasPrefix(label, initialLabelPrefix):
			owner, effect = "QMGR", "the first valid one by name is used"
		case !objdef.Blank(def.Get("SSLCIPH")) && def.Get("CHLTYPE") != "CLNTCONN":
			owner, effect = "CHANNEL('"+def.Name+"')", "the handshakes that need it fail"
		default:
			continue
		}
		list = append(list, finding(fmt.Sprintf("%s: CERTLABL(%s) names no certificate in the key repository, so %s", owner, label, effect),
			"correct CERTLABL, or install that certificate", refreshKeys))
	}
	return list
}

// usageFindings reports each certificate that a channel calls with, although it is only for servers.
func usageFindings(keys *tlsconfig.Keys, qmgr *objdef.Def, defs []*objdef.Def) (list []audit.Finding) {
	reported := map[string]bool{}
	for _, def := range defs {
		// A cluster-receiver implies automatically defined senders.
		calls := def.Get("CHLTYPE") == "CLUSRCVR" || def.Get("CHLTYPE") != "CLNTCONN" && !objdef.Blank(def.Get("CONNAME"))
		if !calls || objdef.Blank(def.Get("SSLCIPH")) {
			continue
		}
		subject := keys.WithoutClientAuth(strings.TrimSpace(def.Get("CERTLABL")), strings.TrimSpace(qmgr.Get("CERTLABL")))
		if subject == "" || reported[subject] {
			continue
		}
		reported[subject] = true
		list = append(list, finding(fmt.Sprintf("CHANNEL('%s'): certificate %s lacks the extended key usage clientAuth, so partners "+
			"refuse its calls unless the SSL stanza of their qm.ini has RFC5280EKUChecks=FALSE", def.Name, subject),
			"install a certificate with clientAuth, or set that key at both ends and restart them", refreshKeys))
	}
	return list
}
