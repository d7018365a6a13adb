package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// entityKeywords are the keywords whose values are users or groups.
var entityKeywords = map[string]string{"GROUP": auth.Group, "PRINCIPAL": auth.Principal, "USERLIST": auth.Principal,
	"CLNTUSER": auth.Principal, "MCAUSER": auth.Principal, "SUBUSER": auth.Principal, "IGQUSER": auth.Principal}

// CaseWarnings returns a warning for each user, group or profile in a command that is unknown, but differs from a known one only in case.
// MQSC folds an unquoted name to upper case, so the command succeeds without affecting the intended user.
// await is called before a definition is read.
func (ctl *Control) CaseWarnings(c *attr.Command, await func(objdef.Class, string)) (warnings []attr.Message) {
	if c.Verb == "DISPLAY" {
		return nil
	}
	for _, p := range c.Params {
		entityType, names := entityKeywords[p.Key]
		if !names || ctl.UsesDirectoryGroups() { // a directory ignores case
			continue
		}
		for _, name := range objdef.Items(p.Val) {
			known := ctl.spellings(c, p.Key, entityType, name, await)
			if len(known) == 0 || slices.Contains(known, name) {
				continue
			}
			warnings = append(warnings, caseWarning(p.Key, name, slices.Min(known)))
		}
	}
	return append(warnings, ctl.profileWarnings(c, await)...)
}

func caseWarning(keyword, name, known string) attr.Message {
	text := fmt.Sprintf("%s(%s) is unknown, but '%s' exists. Names are case-sensitive, and MQSC folds them to upper case "+
		"unless they are in quotes.", keyword, name, known)
	return attr.Message{ID: attr.MsgSecurityWarning, Inserts: []string{text}}
}

// profileWarnings warns if the profile of a record names no object, but did before it was folded.
func (ctl *Control) profileWarnings(c *attr.Command, await func(objdef.Class, string)) []attr.Message {
	if c.Object == "CHLAUTH" {
		return ctl.foldingWarnings("CHLAUTH", objdef.ClassChannel, c.Name, c.UnfoldedName, await)
	}
	for _, p := range c.Params {
		if c.Object == "AUTHREC" && p.Key == "PROFILE" {
			return ctl.foldingWarnings(p.Key, objdef.Class(c.Peek("OBJTYPE")), p.Val, p.Unfolded, await)
		}
	}
	return nil
}

func (ctl *Control) foldingWarnings(keyword string, class objdef.Class, name, typed string,
	await func(objdef.Class, string)) []attr.Message {
	if typed == "" {
		return nil
	}
	exists := func(name string) bool {
		await(class, name)
		return ctl.host.Def(class, name) != nil
	}
	if !exists(typed) || exists(name) {
		return nil
	}
	return []attr.Message{caseWarning(keyword, name, typed)}
}

// spellings returns the known users or groups whose names equal name if case is ignored. Of the system's accounts and the
// authority records, which it does not list, it finds the name as given and in lower case.
func (ctl *Control) spellings(c *attr.Command, keyword, entityType, name string, await func(objdef.Class, string)) []string {
	known := ctl.Users().Spellings(entityType, name)
	lower := strings.ToLower(name)
	if len(known) == 0 && name == lower {
		return nil
	}
	for _, candidate := range []string{name, lower} {
		if candidate == auth.AdminGroup || ctl.systemHas(entityType, candidate) {
			known = append(known, candidate)
		}
	}
	if c.Object == "AUTHREC" && name != lower && ctl.hasRecord(c, entityType, lower, await) {
		known = append(known, lower)
	}
	if entityType == auth.Principal && keyword != "MCAUSER" && !slices.Contains(known, name) { // an MCAUSER needs no account
		await(objdef.ByMCAUser, lower)
		for _, channel := range ctl.host.Mentioning(objdef.ByMCAUser, lower) {
			known = append(known, strings.TrimSpace(channel.Get("MCAUSER")))
		}
	}
	return known
}

func (ctl *Control) systemHas(entityType, name string) bool {
	switch system := ctl.opt.Security; {
	case system == nil:
		return false
	case entityType == auth.Group:
		return system.HasGroup(name)
	default:
		return len(system.Account(name).Groups) > 0
	}
}

// hasRecord reports whether an entity has an authority record for the profile of the command.
func (ctl *Control) hasRecord(c *attr.Command, entityType, name string, await func(objdef.Class, string)) bool {
	objType, _ := c.Get("OBJTYPE")
	profile, _ := c.Get("PROFILE")
	if objType == "QMGR" {
		profile = objdef.SelfProfile
	}
	key := objdef.AuthrecKey(objType, profile, entityType, name)
	await(objdef.ClassAuthrec, key)
	return ctl.host.Def(objdef.ClassAuthrec, key) != nil
}
