package authtest

import (
	"strings"
	"testing"
)

func (r *rig) findings() string { return r.local("", "GET", "/qmgrd/security", "") }

func TestCheckSeesDirectoryChangesBeforeTheyApply(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	const alter = "ALTER AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) "
	r.MQSC("DEFINE AUTHINFO(CORP) AUTHTYPE(IDPWLDAP) CONNAME('%s') SHORTUSR(UID) BASEDNU('dc=org')\n"+
		"ALTER QMGR CONNAUTH(CORP)\nREFRESH SECURITY\n"+alter+"DESCR('no effect')", strings.Replace(r.https, ":", "(", 1)+")")
	if report := r.findings(); strings.Contains(report, "not in effect") || strings.Contains(report, "'...'") {
		t.Errorf("a pending change, or a command with a placeholder: %s", report)
	}
	r.MQSC(alter + "SECCOMM(ANON)")
	contains(t, r.findings(), "not in effect yet")
	r.MQSC(alter + "LDAPUSER('cn=mq')")
	contains(t, r.findings(), "every client will be refused", "LDAPPWD is required")
}

func TestCheckReadsKeySetFiles(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.addINI("JWKS:\nIssuerName=shop\nEndpoint=file:" + r.Dir() + "/keys.json")
	contains(t, r.findings(), "are refused: it has no Audience")
	r.addINI("Audience=orders")
	contains(t, r.findings(), "no such file")
	for text, cause := range map[string]string{"{": "not valid JSON", `{"keys":[]}`: "no public signature key"} {
		r.write("keys.json", text)
		contains(t, r.findings(), cause)
	}
}

func TestCheckListsApplicationObjectsFirst(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	for i := range 9 {
		r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.%d.*) PRINCIPAL('shop') AUTHADD(PUT)", i)
	}
	r.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(WAGES.*) PRINCIPAL('shop') AUTHADD(PUT)")
	contains(t, r.findings(), "PUT on QUEUE(ORDERS), QUEUE(WAGES.*), 9 SYSTEM objects")
}

func TestCheckReportsCertificateHoldersWhoChooseTheirUser(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	for user, reported := range map[string]bool{" ": true, "shop": false} {
		r.MQSC("ALTER CHANNEL(TLS) CHLTYPE(SVRCONN) SSLCAUTH(REQUIRED) MCAUSER('%s')", user)
		if report := r.findings(); strings.Contains(report, "accepted certificate assert") != reported {
			t.Errorf("MCAUSER(%s): %s", user, report)
		}
	}
}
