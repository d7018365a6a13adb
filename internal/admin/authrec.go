package admin

import (
	"context"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// entity is a principal or a group.
type entity struct{ kind, name string }

// entities lists whom a command names, sorted so that records are latched in one order.
func (x *exec) entities() []entity {
	var out []entity
	for _, kind := range []string{"GROUP", "PRINCIPAL"} {
		v, _ := x.c.Get(kind)
		for _, n := range objdef.Items(v) {
			if !objdef.Blank(n) {
				out = append(out, entity{kind, n})
			}
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].kind+out[i].name < out[j].kind+out[j].name })
	return out
}

// authTarget reads OBJTYPE and PROFILE of SET and DELETE AUTHREC.
func (x *exec) authTarget() (objType, profile string, r *attr.Reply) {
	objType, _ = x.c.Get("OBJTYPE")
	profile, _ = x.c.Get("PROFILE")
	profile = foldProfile(objType, profile)
	switch {
	case strings.Contains(profile, objdef.KeySep): // its record would be another's
		return "", "", command.Conflict(mqi.MQRCCF_PROFILE_NAME_ERROR, profile, "PROFILE contains the control character X'1F'")
	case objdef.AuthsOf[objType] == nil:
		return "", "", command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, profile, "OBJTYPE("+objType+") has no authorities")
	case objType == "QMGR":
		if objdef.Blank(profile) || profile == x.m.Name() {
			profile = objdef.SelfProfile
		}
	case objdef.Blank(profile):
		return "", "", command.Conflict(mqi.MQRCCF_PROFILE_NAME_MISSING, objType, "PROFILE is required unless OBJTYPE(QMGR) is specified")
	}
	return objType, profile, nil
}

// foldProfile gives the two profiles that are words of the language their own case: without quotes they arrive as SELF
// and @CLASS. Of other object types than the queue manager SELF is a name.
func foldProfile(objType, p string) string {
	if p == strings.ToUpper(objdef.SelfProfile) && objType == "QMGR" || p == strings.ToUpper(objdef.ClassProfile) {
		return strings.ToLower(p)
	}
	return p
}

// setAuthrec runs SET AUTHREC: it adds to and takes from the records of each entity.
func (x *exec) setAuthrec() *attr.Reply {
	objType, profile, r := x.authTarget()
	if r != nil {
		return r
	}
	ents := x.entities()
	if len(ents) == 0 {
		return command.Conflict(mqi.MQRCCF_ENTITY_NAME_MISSING, profile, "PRINCIPAL or GROUP is required")
	}
	addText, hasAdd := x.c.Get("AUTHADD")
	rmvText, hasRmv := x.c.Get("AUTHRMV")
	if !hasAdd && !hasRmv {
		return command.Conflict(mqi.MQRCCF_AUTH_VALUE_MISSING, profile, "AUTHADD or AUTHRMV is required")
	}
	add, bad := objdef.ExpandAuths(objType, objdef.Items(addText))
	rmv, bad2 := objdef.ExpandAuths(objType, objdef.Items(rmvText))
	if bad += bad2; bad != "" {
		return command.Conflict(mqi.MQRCCF_AUTH_VALUE_ERROR, profile, "OBJTYPE("+objType+") has no authority "+bad)
	}
	maps.DeleteFunc(rmv, func(a string, _ bool) bool {
		return !slices.Contains(objdef.Items(rmvText), a) && precision(objType, addText, a) >= precision(objType, rmvText, a)
	})
	crt := add[objdef.CrtAuth] || rmv[objdef.CrtAuth] // kept with the type, whatever profile was named
	var keys []qmgr.Key
	for _, e := range ents {
		keys = append(keys, qmgr.Key{Class: objdef.ClassAuthrec, Name: objdef.AuthrecKey(objType, profile, e.kind, e.name)})
		if crt && profile != objdef.ClassProfile {
			keys = append(keys, qmgr.Key{Class: objdef.ClassAuthrec, Name: objdef.AuthrecKey(objType, objdef.ClassProfile, e.kind, e.name)})
		}
	}
	records, r := x.Latch(keys...)
	if r != nil {
		return r
	}
	for _, o := range records {
		if err := qmgr.SetAuthority(x.Change(), o, add, rmv); err != nil {
			return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, err.Error())
		}
	}
	return x.Submit(x.Success(profile))
}

// precision ranks how closely a list names an authority: by itself, by ALLMQI or ALLADM, by ALL, or not at all (0).
// The more precise of AUTHADD and AUTHRMV wins, so both "-all +put" and "+allmqi -put" do what they say.
func precision(objType, list, authority string) (rank int) {
	for _, word := range objdef.Items(list) {
		switch set, _ := objdef.ExpandAuths(objType, []string{word}); {
		case !set[authority]:
		case word == authority:
			return 3
		case word == "ALL":
			rank = max(rank, 1)
		default:
			rank = 2
		}
	}
	return rank
}

// deleteAuthrec runs DELETE AUTHREC.
func (x *exec) deleteAuthrec() *attr.Reply {
	objType, profile, r := x.authTarget()
	if r != nil {
		return r
	}
	var keys []qmgr.Key
	for _, e := range x.entities() {
		keys = append(keys, qmgr.Key{Class: objdef.ClassAuthrec, Name: objdef.AuthrecKey(objType, profile, e.kind, e.name)})
	}
	found, r := x.dropExisting(keys)
	if r != nil {
		return r
	}
	if !found {
		if command.Yes(x.c, "IGNSTATE") {
			return x.Success(profile)
		}
		return command.Failed(mqi.MQRCCF_PROFILE_NAME_ERROR, command.MsgNoAuthrec, profile)
	}
	return x.Submit(x.Success(profile))
}

// displayAuthrec runs DISPLAY AUTHREC.
func (x *exec) displayAuthrec() *attr.Reply {
	profile, hasProfile := x.c.Get("PROFILE")
	objType, _ := x.c.Get("OBJTYPE")
	match, _ := x.c.Get("MATCH")
	if objType == "QMGR" && (objdef.Blank(profile) || profile == x.m.Name()) && hasProfile {
		profile = objdef.SelfProfile
	}
	ents := x.entities()
	if match == "MEMBERSHIP" {
		ents = append(ents, x.groupsOf(ents)...)
	}
	keep := func(d *objdef.Def) bool {
		if objType != "" && objType != "ALL" && d.Get("OBJTYPE") != objType {
			return false
		}
		if len(ents) > 0 && !hasEntity(ents, d) {
			return false
		}
		return !hasProfile || objdef.Blank(profile) || authProfileFits(d.Get("PROFILE"), foldProfile(d.Get("OBJTYPE"), profile), match)
	}
	q := command.Select(x.c, strings.Fields("PROFILE ENTITY ENTTYPE OBJTYPE"), nil)
	var profiles []string
	// APP.* also lists APP.Q1, but APP.** only other generic profiles.
	prefix, lists := strings.CutSuffix(profile, "*")
	if !objdef.Blank(profile) && (!lists || match == "EXACT" || auth.IsGenericProfile(prefix)) {
		profiles = slices.Compact([]string{profile, foldProfile("QMGR", profile)})
	}
	records := x.records(objdef.ClassAuthrec, keep, profiles...)
	r := x.rowsOf(records, func(_ *objdef.Def, k string) bool { return q.Wants(k) && objdef.HasWord(authrecShown, k) })
	return command.OrElse(r, command.Failed(mqi.MQRC_UNKNOWN_OBJECT_NAME, command.MsgNoAuthrec, profile))
}

// groupsOf returns the groups of the principals among ents.
func (x *exec) groupsOf(ents []entity) (groups []entity) {
	for _, e := range ents {
		if e.kind != "PRINCIPAL" {
			continue
		}
		for _, name := range x.m.Access().AccountFor(x.Context(), e.name).Groups {
			groups = append(groups, entity{"GROUP", name})
		}
	}
	return groups
}

func hasEntity(ents []entity, d *objdef.Def) bool {
	for _, e := range ents {
		if e.kind == d.Get("ENTTYPE") && objdef.Generic(e.name, d.Get("ENTITY")) {
			return true
		}
	}
	return false
}

// authProfileFits applies MATCH: PROFILE (the default) takes the records whose profile decides about the name, EXACT
// the one of that very profile, MEMBERSHIP is like PROFILE for entities that are named.
func authProfileFits(have, asked, match string) bool {
	if match == "EXACT" {
		return have == asked
	}
	return have == asked || auth.MatchProfile(have, asked) || objdef.Generic(asked, have)
}

// authrecShown are the attributes of a record; the others of its table belong to the commands.
var authrecShown = strings.Fields("PROFILE ENTITY ENTTYPE OBJTYPE AUTHLIST")

// effective is what an entity may do with an object, as a call of it would find: for a user what the groups have too, and
// everything for an administrator. known is false when there is neither a record nor an account.
func effective(ctx context.Context, m *qmgr.Manager, objType, name string, e entity) (set map[string]bool, known bool) {
	set = map[string]bool{}
	user, groups, isAdmin := "", []string{e.name}, e.name == auth.AdminGroup
	if e.kind == "PRINCIPAL" {
		a := m.Access().AccountFor(ctx, e.name)
		user, groups, isAdmin = e.name, a.Groups, a.Admin
	}
	if isAdmin {
		for _, a := range objdef.AuthsOf[objType] {
			set[a] = true
		}
		return set, true
	}
	have, by := m.Access().AuthRecords().Has(objType, name, user, groups)
	for _, w := range strings.Fields(have.String()) {
		set[w] = true
	}
	return set, len(by) > 0 || len(groups) > 0 && e.kind == "PRINCIPAL"
}

// displayEntauth runs DISPLAY ENTAUTH: what an entity may do with an object, as verbs would find; a principal with its
// groups.
func (x *exec) displayEntauth() *attr.Reply {
	objType, _ := x.c.Get("OBJTYPE")
	name, _ := x.c.Get("OBJNAME")
	if objType == "QMGR" {
		name = objdef.SelfProfile
	}
	var rows []map[string]string
	for _, e := range x.entities() {
		set, known := effective(x.Context(), x.m, objType, name, e)
		if !known {
			return command.Failed(mqi.MQRC_UNKNOWN_ENTITY, command.MsgUnknownEntity, e.name)
		}
		rows = append(rows, map[string]string{"ENTITY": e.name, "ENTTYPE": e.kind, "OBJTYPE": objType, "AUTHLIST": qmgr.AuthList(set)})
	}
	none := command.Conflict(mqi.MQRCCF_ENTITY_NAME_MISSING, name, "PRINCIPAL or GROUP is required")
	return command.OrElse(x.showRows("ENTAUTH", command.Select(x.c, authrecShown, nil), rows), none)
}

// displayAuthserv runs DISPLAY AUTHSERV.
func (x *exec) displayAuthserv() *attr.Reply {
	row := map[string]string{"IFVER": "5", "UIDSUPP": "YES"}
	q := command.Select(x.c, nil, nil)
	q.All = q.All || len(q.Asked) == 0
	return command.OrElse(x.showRows("AUTHSERV", q, []map[string]string{row}), command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNotFound, x.m.Name()))
}
