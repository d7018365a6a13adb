package objdef

import "strings"

// Channel authentication records: one object of ClassChlauth for each channel profile, type and what the type tells
// records apart by.

// ChlauthType says how the records of a TYPE are told apart and what they hold.
type ChlauthType struct {
	Keys  []string // part of the identity; ADDRESS may be left out
	Need  []string // must be given with ADD and REPLACE
	Takes []string // beside DESCR CUSTOM
	List  string   // a list that ADD and REMOVE work on, or ""
}

var ChlauthTypes = map[string]ChlauthType{
	"ADDRESSMAP": {Keys: []string{"ADDRESS"}, Need: []string{"ADDRESS"}, Takes: []string{"USERSRC", "MCAUSER", "CHCKCLNT", "WARN"}},
	"USERMAP": {Keys: []string{"CLNTUSER", "ADDRESS"}, Need: []string{"CLNTUSER"},
		Takes: []string{"USERSRC", "MCAUSER", "CHCKCLNT", "WARN"}},
	"SSLPEERMAP": {Keys: []string{"SSLPEER", "SSLCERTI", "ADDRESS"}, Need: []string{"SSLPEER"},
		Takes: []string{"USERSRC", "MCAUSER", "CHCKCLNT", "WARN"}},
	"QMGRMAP":   {Keys: []string{"QMNAME", "ADDRESS"}, Need: []string{"QMNAME"}, Takes: []string{"USERSRC", "MCAUSER", "WARN"}},
	"BLOCKUSER": {Need: []string{"USERLIST"}, Takes: []string{"WARN"}, List: "USERLIST"},
	"BLOCKADDR": {Need: []string{"ADDRLIST"}, Takes: []string{"WARN"}, List: "ADDRLIST"},
}

// ChlauthKey is the identity of a record; its first part is the channel profile, so records list by profile.
func ChlauthKey(profile, typ string, vals ...string) string {
	return strings.Join(append([]string{profile, typ}, vals...), KeySep)
}

// ChlauthApplies reports whether a record of its type and values has an attribute.
func ChlauthApplies(d *Def, k string) bool {
	typ := d.Get("TYPE")
	t := ChlauthTypes[typ]
	src := d.Get("USERSRC")
	switch k {
	case "CHLAUTH", "TYPE", "DESCR", "CUSTOM", "ALTDATE", "ALTTIME":
		return true
	case "USERSRC":
		return t.List == ""
	case "WARN":
		return t.List != "" || src == "NOACCESS"
	case "CHCKCLNT":
		return t.List == "" && src != "NOACCESS" && typ != "QMGRMAP"
	case "MCAUSER":
		return t.List == "" && src == "MAP"
	}
	return k == t.List || HasWord(t.Keys, k)
}
