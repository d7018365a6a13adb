// Package restriction has the table of the attributes that restrict access. A start-up script may not fail to set them, and
// qmgrd apply sets them before it gives access.
package restriction

import (
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// restricting tells, by object and keyword, which values of DEFINE and ALTER restrict access.
var restricting = map[string]map[string]func(value string) bool{
	"QMGR": {"CONNAUTH": anyBut(), "CHLAUTH": oneOf("ENABLED"), "CHAD": oneOf("DISABLED"), "CHADEXIT": anyBut(), "SSLKEYR": anyBut(),
		"SSLCRLNL": anyBut(), "SSLFIPS": oneOf("YES"), "SUITEB": anyBut("NONE"), "CERTVPOL": oneOf("RFC5280")},
	"AUTHINFO": {"CHCKCLNT": RequiresPassword, "CHCKLOCL": RequiresPassword, "ADOPTCTX": oneOf("YES"), "SECCOMM": anyBut("NO")},
	"CHANNEL": {"MCAUSER": anyBut(auth.AdminGroup), "SSLCIPH": anyBut(), "SSLPEER": anyBut(), "SSLCAUTH": oneOf("REQUIRED"),
		"SCYEXIT": anyBut(), "JAASCFG": anyBut(), "PUTAUT": oneOf("CTX"), "USECLTID": oneOf("NO"), "MAXINST": oneOf("0"),
		"MAXINSTC": oneOf("0"), "LOCLADDR": anyBut()},
	"LISTENER": {"IPADDR": anyBut("0.0.0.0", "::")},
}

// Restricts reports whether a value of an attribute restricts access. object is QMGR, AUTHINFO, CHANNEL or LISTENER.
func Restricts(object, keyword, value string) bool {
	restricts := restricting[object][keyword]
	return restricts != nil && restricts(strings.TrimSpace(value))
}

// Objects returns the kinds of object that have such attributes, in alphabetical order.
func Objects() []string { return slices.Sorted(maps.Keys(restricting)) }

// Keywords returns the attributes of an object that can restrict access, in alphabetical order.
func Keywords(object string) []string { return slices.Sorted(maps.Keys(restricting[object])) }

// RequiresPassword reports whether a value of CHCKCLNT or CHCKLOCL requires a password of any user.
func RequiresPassword(value string) bool { return value == auth.CheckAll || value == auth.CheckAdmins }

func oneOf(values ...string) func(string) bool {
	return func(value string) bool { return slices.Contains(values, value) }
}

// anyBut also excludes a blank value.
func anyBut(values ...string) func(string) bool {
	return func(value string) bool { return value != "" && !slices.Contains(values, value) }
}
