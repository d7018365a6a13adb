package admin

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// setChlauth runs SET CHLAUTH.
func (x *exec) setChlauth() *attr.Reply {
	profile := x.c.Name
	typ, _ := x.c.Get("TYPE")
	t, ok := objdef.ChlauthTypes[typ]
	if !ok {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_TYPE_ERROR, profile, "TYPE("+typ+") is not known")
	}
	action, ok := x.c.Get("ACTION")
	if !ok {
		action = "ADD"
	}
	if typ == "BLOCKADDR" && profile != "*" {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_NAME_ERROR, profile, "TYPE(BLOCKADDR) takes the channel profile '*' only")
	}
	if r := x.chlauthParams(profile, typ, action, t); r != nil {
		return r
	}
	if strings.HasPrefix(action, "REMOVE") { // scripts repeat the texts of the record that they remove
		x.c.MarkRead("DESCR")
		x.c.MarkRead("CUSTOM")
	}
	if action == "REMOVEALL" {
		return x.removeAllChlauth(profile, typ)
	}
	var vals []string
	for _, k := range t.Keys {
		v, _ := x.c.Get(k)
		if strings.Contains(v, objdef.KeySep) { // the record would be another's
			return command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, profile, k+" contains the control character X'1F'")
		}
		vals = append(vals, v)
	}
	records, r := x.Latch(qmgr.Key{Class: objdef.ClassChlauth, Name: objdef.ChlauthKey(profile, typ, vals...)})
	if r != nil {
		return r
	}
	o := records[0]
	if action == "REMOVE" {
		return x.removeChlauth(o, t)
	}
	return x.putChlauth(o, profile, typ, action, t)
}

// chlauthParams refuses keywords that do not belong to the type or the action.
func (x *exec) chlauthParams(profile, typ, action string, t objdef.ChlauthType) *attr.Reply {
	writing := action == "ADD" || action == "REPLACE"
	for i := range x.c.Params {
		switch k := x.c.Params[i].Key; k {
		case "TYPE", "ACTION", "DESCR", "CUSTOM", "CMDSCOPE", "MATCH":
		default:
			own := objdef.HasWord(t.Keys, k) || k == t.List
			if !own && !objdef.HasWord(t.Takes, k) {
				return command.Conflict(mqi.MQRCCF_WRONG_CHLAUTH_TYPE, profile, k+" cannot be specified with TYPE("+typ+")")
			}
			if !own && !writing {
				return command.Conflict(mqi.MQRCCF_WRONG_CHLAUTH_ACTION, profile, k+" cannot be specified with ACTION("+action+")")
			}
		}
	}
	if action == "REMOVEALL" {
		return nil
	}
	for _, k := range t.Need {
		if v, ok := x.c.Get(k); !ok || v == "" {
			return command.Conflict(mqi.MQRCCF_PARM_MISSING, profile, "TYPE("+typ+") needs "+k)
		}
	}
	if !writing {
		return nil
	}
	if r := x.chlauthValues(profile); r != nil || t.List != "" {
		return r
	}
	src, _ := x.c.Get("USERSRC")
	mca, hasMCA := x.c.Get("MCAUSER")
	switch {
	case (src == "MAP" || src == "") && objdef.Blank(mca):
		return command.Conflict(mqi.MQRCCF_CHLAUTH_USERSRC_ERROR, profile, "USERSRC(MAP) needs MCAUSER")
	case src != "MAP" && src != "" && hasMCA && !objdef.Blank(mca):
		return command.Conflict(mqi.MQRCCF_WRONG_CHLAUTH_USERSRC, profile, "MCAUSER is valid only with USERSRC(MAP)")
	case src != "NOACCESS" && x.c.Has("WARN"):
		return command.Conflict(mqi.MQRCCF_WRONG_CHLAUTH_USERSRC, profile, "WARN is valid only with USERSRC(NOACCESS)")
	case src == "NOACCESS" && x.c.Has("CHCKCLNT"):
		return command.Conflict(mqi.MQRCCF_WRONG_CHLAUTH_USERSRC, profile, "CHCKCLNT cannot be specified with USERSRC(NOACCESS)")
	}
	return nil
}

// chlauthValues refuses values that nothing can fit: the record would look like a rule, and be none.
func (x *exec) chlauthValues(profile string) *attr.Reply {
	address := func(k, v string, hosts bool) *attr.Reply {
		err := auth.CheckAddress(v, hosts)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, auth.ErrAddressRange):
			return command.Conflict(mqi.MQRCCF_IPADDR_RANGE_ERROR, profile, k+"("+v+"): "+err.Error())
		}
		return command.Conflict(mqi.MQRCCF_IPADDR_ERROR, profile, k+"("+v+"): "+err.Error()+"; examples: 10.1.2.3, 10.1.*, 10.1-9.*, fe80:*")
	}
	if v := command.ParamOf(x.c, "ADDRESS"); v != "" {
		if r := address("ADDRESS", v, true); r != nil {
			return r
		}
	}
	for _, v := range objdef.Items(command.ParamOf(x.c, "ADDRLIST")) {
		if r := address("ADDRLIST", v, false); r != nil {
			return r
		}
	}
	if v := command.ParamOf(x.c, "CLNTUSER"); strings.Contains(v, "*") {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_CLNTUSER_ERROR, profile, "CLNTUSER("+v+"): a user name cannot contain an asterisk; use ADDRESSMAP to match all users")
	}
	for _, k := range []string{"SSLPEER", "SSLCERTI"} {
		if _, ok := peerParam(x.c, k); !ok {
			return command.Conflict(mqi.MQRCCF_SSL_PEER_NAME_ERROR, profile, k+" takes names such as CN=app,O=Example")
		}
	}
	return nil
}

// putChlauth runs ADD and REPLACE.
func (x *exec) putChlauth(o *qmgr.Object, profile, typ, action string, t objdef.ChlauthType) *attr.Reply {
	old := o.Def()
	if old != nil && action == "ADD" && t.List == "" {
		return command.Failed(mqi.MQRCCF_CHLAUTH_ALREADY_EXISTS, command.MsgChlauthExists, profile)
	}
	if r := x.refuseAmbiguousAddresses(old, profile); r != nil {
		return r
	}
	d, err := objdef.New("CHLAUTH", o.Name)
	if err != nil {
		return command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, err.Error())
	}
	if old != nil && action == "ADD" {
		d = old.Clone()
	}
	d.Set("TYPE", typ)
	for i := range x.c.Params {
		p := &x.c.Params[i]
		if p.Key == "ACTION" || p.Key == "MATCH" || p.Key == "CMDSCOPE" {
			continue
		}
		x.c.MarkRead(p.Key)
		if p.Key == t.List && action == "ADD" && old != nil {
			d.Set(p.Key, joinLists(old.Get(p.Key), p.Val))
			continue
		}
		d.Set(p.Key, p.Val)
	}
	if t.List != "" && len(objdef.Items(d.Get(t.List))) > maxBlockItems {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_MAX_EXCEEDED, profile, "a block list holds at most 256 entries")
	}
	if r := x.RunChecks(objdef.ClassChlauth, old, d); r != nil {
		return r
	}
	d.StampAltered(x.m.Clock().Now())
	x.Change().Put(o, d)
	return x.Submit(x.Success(x.c.Name))
}

// refuseAmbiguousAddresses refuses a pattern that matches less than it seems to. A script may repeat one that the record already has.
func (x *exec) refuseAmbiguousAddresses(old *objdef.Def, profile string) *attr.Reply {
	for _, keyword := range []string{"ADDRESS", "ADDRLIST"} {
		for _, pattern := range objdef.Items(command.ParamOf(x.c, keyword)) {
			if text := auth.AddressWarning(pattern); text != "" && (old == nil || !objdef.HasItem(old.Get(keyword), pattern)) {
				return command.Conflict(mqi.MQRCCF_IPADDR_ERROR, profile, keyword+": "+text)
			}
		}
	}
	return nil
}

const maxBlockItems = 256

// joinLists adds the items of b that a does not have.
func joinLists(a, b string) string {
	out := objdef.Items(a)
	for _, s := range objdef.Items(b) {
		if !objdef.HasWord(out, s) {
			out = append(out, s)
		}
	}
	return strings.Join(out, attr.ListSep)
}

// removeChlauth runs REMOVE: of a list the named entries, of a mapping the record.
func (x *exec) removeChlauth(o *qmgr.Object, t objdef.ChlauthType) *attr.Reply {
	old := o.Def()
	if old == nil {
		return command.Failed(mqi.MQRCCF_CHLAUTH_NOT_FOUND, command.MsgNoChlauth, x.c.Name)
	}
	if t.List != "" {
		var left []string
		gone, _ := x.c.Get(t.List)
		for _, s := range objdef.Items(old.Get(t.List)) {
			if !objdef.HasItem(gone, s) {
				left = append(left, s)
			}
		}
		if len(left) > 0 {
			d := old.Clone()
			d.Set(t.List, strings.Join(left, attr.ListSep))
			d.StampAltered(x.m.Clock().Now())
			x.Change().Put(o, d)
			return x.Submit(x.Success(x.c.Name))
		}
	}
	x.Change().Drop(o)
	return x.Submit(x.Success(x.c.Name))
}

// dropExisting latches records and adds the deletion of those that exist to the command's change.
func (x *exec) dropExisting(keys []qmgr.Key) (found bool, refusal *attr.Reply) {
	records, refusal := x.Latch(keys...)
	for _, o := range records {
		x.Change().Drop(o)
	}
	return len(x.Change().Transitions()) > 0, refusal
}

// removeAllChlauth runs REMOVEALL: every record of the profile and type.
func (x *exec) removeAllChlauth(profile, typ string) *attr.Reply {
	one := objdef.ChlauthKey(profile, typ)
	keys := slices.DeleteFunc(x.m.Catalog().Keys(objdef.ClassChlauth, profile+objdef.KeySep), func(k qmgr.Key) bool {
		return !strings.HasPrefix(k.Name, one+objdef.KeySep)
	})
	keys = append(keys, qmgr.Key{Class: objdef.ClassChlauth, Name: one})
	found, r := x.dropExisting(keys)
	if r != nil {
		return r
	}
	if !found {
		return x.Success(profile)
	}
	return x.Submit(x.Success(x.c.Name))
}

// chlauthRows answers DISPLAY CHLAUTH. If the command names no attribute, a full name shows all of them, and a generic one shows
// whom each record matches and what it does. WARN(YES) is always shown, because such a record does not block.
func (x *exec) chlauthRows(records []*objdef.Def) *attr.Reply {
	q := command.Select(x.c, []string{"CHLAUTH", "TYPE"}, nil)
	namesAttributes := slices.ContainsFunc(x.c.Params, func(p attr.Param) bool { return !p.HasValue && p.Key != "ALL" })
	if !namesAttributes {
		q.All = x.c.Has("ALL") || !strings.Contains(x.c.Name, "*")
		q.Always = strings.Fields("CHLAUTH TYPE ADDRESS CLNTUSER SSLPEER SSLCERTI QMNAME USERLIST ADDRLIST USERSRC MCAUSER")
	}
	return x.rowsOf(records, func(d *objdef.Def, key string) bool {
		restricts := key == "WARN" && d.Get(key) == "YES" || key == "CHCKCLNT" && !namesAttributes && d.Get(key) != "ASQMGR"
		return (q.Wants(key) || restricts) && objdef.ChlauthApplies(d, key)
	})
}

// displayChlauth runs DISPLAY CHLAUTH.
func (x *exec) displayChlauth() *attr.Reply {
	pattern := x.c.Name
	match, _ := x.c.Get("MATCH")
	if match == "RUNCHECK" {
		return x.runcheck()
	}
	typ, hasType := x.c.Get("TYPE")
	keep := func(d *objdef.Def) bool {
		if hasType && typ != "" && typ != "ALL" && d.Get("TYPE") != typ {
			return false
		}
		for _, k := range []string{"ADDRESS", "CLNTUSER", "SSLPEER", "SSLCERTI", "QMNAME"} {
			if v, ok := x.c.Get(k); ok && v != "" && !objdef.Generic(v, d.Get(k)) {
				return false
			}
		}
		return chlauthProfileFits(d.Get("CHLAUTH"), pattern, match)
	}
	var profiles []string
	if match == "EXACT" || !strings.Contains(pattern, "*") {
		profiles = []string{pattern}
	}
	r := x.chlauthRows(x.records(objdef.ClassChlauth, keep, profiles...))
	return command.OrElse(r, command.Failed(mqi.MQRCCF_CHLAUTH_NOT_FOUND, command.MsgNoChlauth, pattern))
}

// chlauthProfileFits applies MATCH. EXACT: the very profile. GENERIC, the default: asterisks of what was asked are
// wild. ALL: every profile that could decide about a channel of that name.
func chlauthProfileFits(have, asked, match string) bool {
	switch match {
	case "EXACT":
		return have == asked
	case "ALL":
		return auth.StarsOverlap(have, asked)
	}
	return auth.MatchStars(asked, have)
}

// runcheck answers DISPLAY CHLAUTH MATCH(RUNCHECK): the record that would decide about a channel that comes in, behind those that
// would only have warned.
func (x *exec) runcheck() *attr.Reply {
	if strings.Contains(x.c.Name, "*") {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_RUNCHECK_ERROR, x.c.Name, "MATCH(RUNCHECK) requires the full name of a channel")
	}
	addr, _ := x.c.Get("ADDRESS")
	switch {
	case addr == "":
		return command.Conflict(mqi.MQRCCF_CHLAUTH_RUNCHECK_ERROR, x.c.Name, "MATCH(RUNCHECK) needs ADDRESS")
	case strings.Contains(addr, "*"):
		return command.Conflict(mqi.MQRCCF_CHLAUTH_RUNCHECK_ERROR, x.c.Name, "MATCH(RUNCHECK) requires the full address of a client")
	}
	peer, okPeer := peerParam(x.c, "SSLPEER")
	issuer, okIssuer := peerParam(x.c, "SSLCERTI")
	if !okPeer || !okIssuer {
		return command.Conflict(mqi.MQRCCF_PARM_VALUE_ERROR, x.c.Name, "SSLPEER and SSLCERTI take names such as CN=app,O=Example")
	}
	q := auth.Query{Channel: x.c.Name, Addr: auth.ParseIP(addr), User: command.ParamOf(x.c, "CLNTUSER"), QMgr: command.ParamOf(x.c, "QMNAME"),
		Peer: peer, Issuer: issuer}
	if !q.Addr.IsValid() {
		q.Hosts = []string{addr}
	}
	list, err := x.m.Access().RunCheck(x.Context(), q)
	if err != nil {
		return command.Conflict(mqi.MQRCCF_CHLAUTH_RUNCHECK_ERROR, x.c.Name, err.Error())
	}
	reply := command.OrElse(x.chlauthRows(list), &attr.Reply{})
	if reply.Failed() {
		return reply
	}
	if !slices.ContainsFunc(list, func(d *objdef.Def) bool { return d.Get("WARN") != "YES" }) { // no record decides
		user := q.User
		if o := x.m.Lookup(objdef.ClassChannel, q.Channel); o != nil {
			user = cmp.Or(strings.TrimSpace(o.Def().Get("MCAUSER")), user)
		}
		reply.Msgs = command.Done("AMQ9783I", user).Msgs
	}
	return reply
}

// peerParam reads a distinguished name; ok is false when it cannot be read.
func peerParam(c *attr.Command, k string) (d auth.DN, ok bool) {
	v := command.ParamOf(c, k)
	if v == "" {
		return nil, true
	}
	return auth.ParseDN(v)
}
