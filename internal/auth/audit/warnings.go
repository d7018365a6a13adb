package audit

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// UnsupportedTLS names a TLS attribute of the queue manager that cannot be enforced, and the value that clears it.
func UnsupportedTLS(qmgr *objdef.Def) (setting, cleared string) {
	switch {
	case strings.Contains(strings.ToUpper(qmgr.Get("SSLCRYP")), "PKCS11"):
		return "SSLCRYP", "SSLCRYP(' ')" // its value holds a password
	case qmgr.Int("SSLRKEYC") > 0:
		return "SSLRKEYC(" + qmgr.Get("SSLRKEYC") + ")", "SSLRKEYC(0)"
	}
	return "", ""
}

// Warnings lists the security attributes of a definition that do not work as they do in IBM MQ.
func Warnings(d *objdef.Def, settings Settings) []Finding {
	w := &warnings{def: d, Settings: settings}
	switch {
	case d == nil:
	case d.Kind == "QMGR":
		w.queueManager()
	case objdef.ClassOf(d.Kind) == objdef.ClassChannel:
		w.channel()
	case objdef.ClassOf(d.Kind) == objdef.ClassAuthinfo:
		w.authInfo()
	case objdef.ClassOf(d.Kind) == objdef.ClassChlauth:
		w.addresses()
	}
	return w.list
}

type warnings struct {
	def *objdef.Def
	Settings
	list []Finding
}

func (w *warnings) add(text, attributes string) {
	f := Finding{Text: title(w.def) + ": " + text}
	if attributes != "" {
		f.Fix = []string{alter(w.def, attributes)}
	}
	w.list = append(w.list, f)
}

// refuses reports a setting that FailClosed=NO turns off.
func (w *warnings) refuses(setting, effect, attributes string) {
	if w.FailOpen {
		w.add(setting+" is ignored, because qm.ini has FailClosed=NO", attributes)
	} else {
		w.add(setting+" "+effect+"; "+auth.FailClosedHint, attributes)
	}
}

func (w *warnings) queueManager() {
	d := w.def
	if setting, cleared := UnsupportedTLS(d); setting != "" {
		w.refuses(setting, "cannot be enforced, so TLS channels are refused", cleared)
	}
	if isSet(d, "SSLCRLNL") {
		w.refuses("SSLCRLNL", "refuses a certificate unless a CRL file covers its issuer, because its servers are not consulted", "")
	}
	if d.Get("SSLFIPS") == "YES" {
		w.refuses("SSLFIPS(YES)", "restricts the algorithms, but qmgrd is not certified", "")
	}
	if strings.Contains(d.Get("SUITEB"), "BIT") {
		w.refuses("SUITEB", "restricts the algorithms, but qmgrd is not certified", "")
	}
	if isSet(d, "INITKEY") {
		w.add("INITKEY is not used: only file permissions protect LDAPPWD and KEYRPWD", "")
	}
	if _, err := auth.RecoverSecret(d.Get("KEYRPWD")); err != nil && d.Get("KEYRPWD") != mqsc.HiddenMask { // as in a preview
		w.add(fmt.Sprintf("KEYRPWD %v and is not used; run ALTER QMGR KEYRPWD('...')", err), "")
	}
}

var exitKeywords = []string{"SCYEXIT", "SENDEXIT", "RCVEXIT", "MSGEXIT", "MREXIT"}

func (w *warnings) channel() {
	d := w.def
	for _, exit := range exitKeywords {
		switch {
		case !isSet(d, exit):
		case d.Get("CHLTYPE") == "SVRCONN":
			w.refuses(exit, "cannot be called, so clients are refused", exit+"(' ')")
		default:
			w.add(exit+" cannot be called, so the channel does not start", exit+"(' ')")
		}
	}
	switch _, supported := auth.FindCipherSpec(d.Get("SSLCIPH")); {
	case isSet(d, "SSLCIPH") && !supported:
		w.add("SSLCIPH("+d.Get("SSLCIPH")+") is not supported, so the channel is unusable", anyTLS)
	case !isSet(d, "SSLCIPH") && isSet(d, "SSLPEER"):
		w.add("SSLPEER has no effect without SSLCIPH", anyTLS)
	}
}

func (w *warnings) authInfo() {
	d := w.def
	if d.Get("AUTHENMD") == "PAM" && !w.SystemPasswords {
		w.add("AUTHENMD(PAM) needs PasswordSocket in qm.ini: only the passwords of qmgrd user add are accepted", "")
	}
	if d.Get("AUTHTYPE") != "IDPWLDAP" || !isSet(d, "CONNAME") {
		return
	}
	if config, err := directory.ParseConfig(d.Get); err != nil {
		w.add("it admits nobody: "+err.Error(), "")
	} else if config.SendsPlaintext() {
		w.add("SECCOMM(NO) sends plaintext passwords to another machine", "SECCOMM(ANON)")
	}
}

func (w *warnings) addresses() {
	rule := access.RuleOf(w.def)
	patterns := []string{rule.Address}
	if rule.Type == "BLOCKADDR" {
		patterns = rule.List
	}
	for _, pattern := range patterns {
		if text := auth.AddressWarning(pattern); text != "" {
			fix := `set the address again without "::", and remove ` + pattern + " with ACTION(REMOVE)"
			w.list = append(w.list, Finding{Text: rule.String() + ": " + text, Fix: []string{fix}})
		}
	}
}

func isSet(d *objdef.Def, keyword string) bool {
	return strings.Trim(d.Get(keyword), " "+attr.ListSep) != ""
}

func title(d *objdef.Def) string {
	object, _, hasType := strings.Cut(string(d.Kind), "(")
	if hasType {
		object += "('" + d.Name + "')"
	}
	return object
}

// alter returns the command that sets attributes of a channel, an AUTHINFO object or the queue manager.
func alter(d *objdef.Def, attributes string) string {
	for _, keyword := range []string{"CHLTYPE", "AUTHTYPE"} {
		if isSet(d, keyword) {
			attributes = keyword + "(" + d.Get(keyword) + ") " + attributes
		}
	}
	return "ALTER " + title(d) + " " + attributes
}
