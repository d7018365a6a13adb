package objdef

import "strings"

// Authority records: one object of ClassAuthrec for each object type, profile and entity.

// AuthsOf are the authorities an object type knows, without CRT, which belongs to the profile @class.
var AuthsOf = map[string][]string{
	"QMGR":     strings.Fields("ALTUSR CHG CONNECT DLT DSP INQ SET SETALL SETID CTRL SYSTEM"),
	"QUEUE":    strings.Fields("BROWSE CHG CLR DLT DSP GET INQ PUT PASSALL PASSID SET SETALL SETID"),
	"TOPIC":    strings.Fields("CHG CLR DLT DSP PASSALL PASSID SETALL SETID CTRL PUB SUB RESUME"),
	"CHANNEL":  strings.Fields("CHG DLT DSP CTRL CTRLX"),
	"CLNTCONN": strings.Fields("CHG DLT DSP"),
	"LISTENER": strings.Fields("CHG DLT DSP CTRL"),
	"SERVICE":  strings.Fields("CHG DLT DSP CTRL"),
	"NAMELIST": strings.Fields("CHG DLT DSP INQ"),
	"AUTHINFO": strings.Fields("CHG DLT DSP INQ"),
	"PROCESS":  strings.Fields("CHG DLT DSP INQ SET"),
	"COMMINFO": strings.Fields("CHG DLT DSP"),
	"RQMNAME":  strings.Fields("PUT PASSALL PASSID SETALL SETID"),
}

// adminAuths are what ALLADM stands for; the rest, but SYSTEM and CRT, is ALLMQI.
var adminAuths = map[string]bool{"CHG": true, "CLR": true, "DLT": true, "DSP": true, "CTRL": true, "CTRLX": true}

const (
	SelfProfile  = "self"
	ClassProfile = "@class"
	CrtAuth      = "CRT"
)

func AuthrecKey(objType, profile, entType, entity string) string {
	return strings.Join([]string{objType, profile, entType, entity}, KeySep)
}

// ExpandAuths takes a list with ALL, ALLADM, ALLMQI and NONE to single authorities; bad is the first word that the
// object type does not have.
func ExpandAuths(objType string, words []string) (set map[string]bool, bad string) {
	set = map[string]bool{}
	for _, w := range words {
		switch w {
		case "NONE":
		case CrtAuth:
			set[CrtAuth] = true
		case "ALL", "ALLADM", "ALLMQI":
			for _, a := range AuthsOf[objType] {
				if w == "ALL" && a != "SYSTEM" || w == "ALLADM" && adminAuths[a] || w == "ALLMQI" && !adminAuths[a] && a != "SYSTEM" {
					set[a] = true
				}
			}
		default:
			if !HasWord(AuthsOf[objType], w) {
				return nil, w
			}
			set[w] = true
		}
	}
	return set, ""
}

// AuthrecDef makes a record without authorities.
func AuthrecDef(objType, profile, entType, name string) (*Def, error) {
	d, err := New("AUTHREC", AuthrecKey(objType, profile, entType, name))
	if err != nil {
		return nil, err
	}
	d.Set("PROFILE", profile)
	d.Set("OBJTYPE", objType)
	d.Set("ENTTYPE", entType)
	d.Set("ENTITY", name)
	return d, nil
}

// AuthTypeOf is the OBJTYPE of an object's authority records, "" when it has none.
func AuthTypeOf(c Class) string {
	if AuthsOf[string(c)] != nil {
		return string(c)
	}
	return ""
}

// These stand in for a class in the keys of definitions that are found by an attribute.
const (
	ByMCAUser Class = "MCAUSER of a channel" // in lower case
	ByProcess Class = "PROCESS of a queue"
)
