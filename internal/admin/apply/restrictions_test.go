package apply_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/auth/restriction"
)

// orderedRestrictions has, for each attribute that orders a plan, the command that sets it after restrictionsBase.
var orderedRestrictions = map[string]string{
	"QMGR CHLAUTH":      "ALTER QMGR CHLAUTH(ENABLED)",
	"QMGR CONNAUTH":     "ALTER QMGR CONNAUTH(STRICT)",
	"AUTHINFO CHCKCLNT": "ALTER AUTHINFO(LAX) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED)",
	"AUTHINFO CHCKLOCL": "ALTER AUTHINFO(LAX) AUTHTYPE(IDPWOS) CHCKLOCL(REQUIRED)",
	"AUTHINFO ADOPTCTX": "ALTER AUTHINFO(LAX) AUTHTYPE(IDPWOS) ADOPTCTX(YES)",
	"CHANNEL MCAUSER":   "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('x')",
	"CHANNEL SSLCIPH":   "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS13)",
	"CHANNEL SSLCAUTH":  "ALTER CHANNEL(TLS) CHLTYPE(RCVR) SSLCAUTH(REQUIRED)",
	"CHANNEL SSLPEER":   "ALTER CHANNEL(TLS) CHLTYPE(RCVR) SSLPEER('CN=a')",
	"CHANNEL PUTAUT":    "ALTER CHANNEL(TLS) CHLTYPE(RCVR) PUTAUT(CTX)",
	"CHANNEL SCYEXIT":   "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) SCYEXIT('exit(check)')",
	"CHANNEL MAXINST":   "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MAXINST(0)",
	"CHANNEL MAXINSTC":  "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MAXINSTC(0)",
	"CHANNEL USECLTID":  "ALTER CHANNEL(DEVICES) CHLTYPE(MQTT) USECLTID(NO)",
	"CHANNEL JAASCFG":   "ALTER CHANNEL(DEVICES) CHLTYPE(MQTT) JAASCFG('login')",
}

const restrictionsBase = `DEFINE AUTHINFO(LAX) AUTHTYPE(IDPWOS) CHCKCLNT(OPTIONAL) CHCKLOCL(OPTIONAL) ADOPTCTX(NO)
DEFINE AUTHINFO(STRICT) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(NO)
ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(LAX); REFRESH SECURITY TYPE(CONNAUTH)
DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('w'); DEFINE CHANNEL(TLS) CHLTYPE(RCVR) SSLCIPH(ANY_TLS13) SSLCAUTH(OPTIONAL)
DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) USECLTID(YES)`

// unorderedRestrictions has the reason why an attribute does not order a plan.
var unorderedRestrictions = map[string]string{
	"QMGR CHAD":        "it has no effect",
	"QMGR CHADEXIT":    "it has no effect",
	"QMGR SSLKEYR":     takesRefresh,
	"QMGR SSLCRLNL":    takesRefresh,
	"QMGR SSLFIPS":     takesRefresh,
	"QMGR SUITEB":      takesRefresh,
	"QMGR CERTVPOL":    "it has no effect",
	"AUTHINFO SECCOMM": "it protects the link to the directory, and admits the same callers",
	"CHANNEL LOCLADDR": takesRestart,
	"LISTENER IPADDR":  takesRestart,
}

const (
	takesRefresh = "the ALTER changes nothing for callers until the TLS settings are refreshed"
	takesRestart = "the ALTER changes nothing for callers until the port is opened again"
)

// A caller who loses access must not reach the objects that the same plan creates.
func TestEveryRestrictionComesFirstOrNeedNot(t *testing.T) {
	n := start(t)
	n.MQSC(restrictionsBase)
	for _, object := range restriction.Objects() {
		for _, keyword := range restriction.Keywords(object) {
			command, reason := orderedRestrictions[object+" "+keyword], unorderedRestrictions[object+" "+keyword]
			if (command == "") == (reason == "") {
				t.Errorf("%s %s needs either a command or a reason", object, keyword)
			}
			if command == "" {
				continue
			}
			r := n.Apply("DEFINE QLOCAL(NEW); DEFINE AUTHINFO(STRICT) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED) ADOPTCTX(NO)\n"+command,
				apply.DryRun, false)
			before, _, found := strings.Cut(r.Script(), "DEFINE QLOCAL('NEW')")
			if r.Failed() || !found || !strings.Contains(before, keyword+"(") {
				t.Errorf("%s does not come first:\n%s", keyword, r.Script())
			}
		}
	}
}
