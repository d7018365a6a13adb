package audit

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	maxListed       = 8 // users in a finding, and records of a user
	maxSystemListed = 3
	// memberOf begins the name of an imagined user who is in one group.
	memberOf      = "a member of "
	fullAuthority = "full administrative authority"
)

// imaginedAddress stands for whichever address a rule names.
var imaginedAddress = netip.MustParseAddr("192.0.2.1")

// origin is a place that peers can come from, with the rules that apply to them.
type origin struct {
	name  string
	rules []auth.Rule
}

// origins returns one origin for each address in a channel's rules, and one for all other addresses.
func (c *checker) origins(channel string) (list []origin) {
	addresses := []string{"*"}
	var rules []auth.Rule
	for _, r := range c.rules {
		if auth.MatchStars(r.Channel, channel) {
			rules, addresses = append(rules, r), append(addresses, cmp.Or(r.Address, "*"))
		}
	}
	for _, address := range distinct(addresses) {
		o := origin{name: "ADDRESS(" + address + ")"}
		for _, r := range rules {
			switch r.Address {
			case "", "*":
				o.rules = append(o.rules, r)
			case address:
				r.Address = imaginedAddress.String()
				o.rules = append(o.rules, r)
			}
		}
		list = append(list, o)
	}
	return list
}

func (c *checker) checkChannel(d *objdef.Def) {
	hasExit := slices.ContainsFunc(exitKeywords, func(keyword string) bool { return isSet(d, keyword) })
	if c.TLSOnly && !isSet(d, "SSLCIPH") {
		return
	}
	switch d.Get("CHLTYPE") {
	case "SVRCONN":
		if !hasExit || c.FailOpen {
			c.checkClients(d)
		}
	case "AMQP":
		c.checkAMQPClients(d)
	case "MQTT":
		c.checkMQTTClients(d)
	case "RCVR", "RQSTR", "CLUSRCVR", "SVR":
		if !hasExit && !strings.HasPrefix(d.Name, "SYSTEM.DEF.") && !strings.HasPrefix(d.Name, "SYSTEM.AUTO.") {
			c.checkPartners(d)
		}
	}
}

func needsCertificate(d *objdef.Def) bool {
	return isSet(d, "SSLCIPH") && (d.Get("SSLCAUTH") == "REQUIRED" || isSet(d, "SSLPEER"))
}

// checkClients puts imagined clients through the real admission rules.
func (c *checker) checkClients(d *objdef.Def) {
	attempt := auth.Attempt{Query: auth.Query{Channel: d.Name, Addr: imaginedAddress}, MCAUser: strings.TrimSpace(d.Get("MCAUSER"))}
	if needsCertificate(d) {
		c.checkCertificateHolders(d, attempt)
		return
	}
	if access := c.clientAccess(attempt); access != nil && !isSet(d, "JAASCFG") {
		c.add(title(d)+" admits clients without credentials:"+lines(access), c.requirePasswords()...)
		return
	}
	attempt.Given, attempt.Verify = true, func() error { return nil }
	if access := c.clientAccess(attempt); access != nil {
		c.add(title(d)+" lets a client with any valid password assert another user:"+lines(access), c.requirePasswords()...)
	}
}

// checkAMQPClients is checkClients for an AMQP channel, on which a client can assert a user only with USECLTID(YES).
func (c *checker) checkAMQPClients(d *objdef.Def) {
	switch {
	case d.Get("USECLTID") == "YES":
		d = d.Clone()
		d.Set("MCAUSER", "")
		c.checkClients(d)
	case isSet(d, "MCAUSER"):
		c.checkClients(d)
	case !needsCertificate(d) && !strings.HasPrefix(d.Name, "SYSTEM.DEF."):
		// The client has only the user that a record for its address gives it.
		anonymous := auth.Attempt{Query: auth.Query{Channel: d.Name, Addr: imaginedAddress}}
		if access := c.accessOf(anonymous, func([]auth.Rule) []string { return []string{""} }); access != nil {
			c.add(title(d)+" admits clients without credentials:"+lines(access), c.requirePasswords()...)
		}
	}
}

// checkMQTTClients is checkAMQPClients for an MQTT channel. With JAASCFG, it admits nobody without a password.
func (c *checker) checkMQTTClients(d *objdef.Def) {
	c.topicsOnly = true
	defer func() { c.topicsOnly = false }()
	if !isSet(d, "JAASCFG") || d.Get("USECLTID") == "YES" {
		c.checkAMQPClients(d)
	}
}

// admits reports whether an authority lets its holder use the kind of channel that is being checked.
func (c *checker) admits(a auth.Auth) bool {
	if c.topicsOnly {
		return a&(auth.Publish|auth.Subscribe) != 0
	}
	return a&auth.Connect != 0
}

// checkCertificateHolders reports a channel on which nothing ties a certificate to a user.
func (c *checker) checkCertificateHolders(d *objdef.Def, attempt auth.Attempt) {
	maps := func(r auth.Rule) bool {
		return (r.Type == "SSLPEERMAP" || r.MCAUser != "") && auth.MatchStars(r.Channel, d.Name)
	}
	if attempt.MCAUser != "" || slices.ContainsFunc(c.rules, maps) {
		return
	}
	if access := c.clientAccess(attempt); access != nil {
		c.add(title(d)+" lets a client with an accepted certificate assert another user:"+lines(access),
			"give the channel an MCAUSER, and map certificates to other users with SSLPEERMAP records")
	}
}

// clientAccess describes what an attempt obtains under each name that it could assert.
func (c *checker) clientAccess(attempt auth.Attempt) []string {
	return c.accessOf(attempt, c.assertableUsers)
}

func (c *checker) accessOf(attempt auth.Attempt, users func([]auth.Rule) []string) (access []string) {
	accounts := auth.DirectoryFunc(c.account)
	for _, from := range c.origins(attempt.Channel) {
		for _, attempt.User = range users(from.rules) {
			outcome := auth.Admit(&auth.Policy{Rules: from.rules, ConnAuth: c.connAuth}, &attempt, accounts)
			if outcome.Refused != auth.StageNone || attempt.Given && outcome.Proven {
				continue
			}
			if !outcome.Proven && c.needsPassword(outcome.User) {
				continue
			}
			if authority := c.authority(outcome.Identity(attempt.Channel, accounts)); authority != "" {
				access = append(access, fmt.Sprintf("from %s as %s, with %s", from.name, outcome.User, authority))
			}
		}
	}
	return access
}

// needsPassword reports whether the password file keeps clients from asserting a user, or every member of a group.
func (c *checker) needsPassword(user string) bool {
	if !c.connAuth.ChecksClients() || c.authInfo != nil && c.authInfo.Get("AUTHTYPE") == "IDPWLDAP" {
		return false
	}
	if group, ok := strings.CutPrefix(user, memberOf); ok {
		return slices.Contains(c.Users.Spellings(auth.Group, group), group) && !c.SystemGroup(group)
	}
	_, found := c.Users.Find(user)
	return found || c.Users.WasDeleted(user)
}

func (c *checker) assertableUsers(rules []auth.Rule) []string {
	users := []string{"any user"}
	for _, r := range rules {
		users = append(users, r.User)
	}
	for _, r := range c.records {
		switch {
		case !c.admits(r.Auths):
		case r.EntityType == auth.Group:
			users = append(users, memberOf+r.Entity)
		default:
			users = append(users, r.Entity)
		}
	}
	return distinct(users)
}

func (c *checker) account(user string) auth.Account {
	if group, ok := strings.CutPrefix(user, memberOf); ok {
		return auth.Account{Groups: []string{group}, Admin: group == auth.AdminGroup}
	}
	return c.Account(user)
}

// authority summarizes what an identity may do. It is empty if the identity cannot connect.
func (c *checker) authority(id auth.Identity) string {
	switch {
	case id.Admin:
		return fullAuthority
	case id.Unproven:
		return ""
	}
	objects := map[auth.Auth][]string{}
	var all auth.Auth
	for _, r := range c.records {
		if r.Auths != 0 && (r.EntityType == auth.Principal && r.Entity == id.User || r.EntityType == auth.Group && slices.Contains(id.Groups, r.Entity)) {
			objects[r.Auths] = append(objects[r.Auths], fmt.Sprintf("%s(%s)", r.Type, r.Profile))
			all |= r.Auths
		}
	}
	switch {
	case c.admits(all):
		return describeGrants(objects)
	case c.authInfo != nil && isSet(c.authInfo, "AUTHORMD") && c.authInfo.Get("AUTHORMD") != "OS":
		return "any authority that the directory's groups give this name"
	}
	return ""
}

// describeGrants names each set of authorities once. Many SYSTEM objects are only counted, lest they hide the others.
func describeGrants(objects map[auth.Auth][]string) string {
	var grants []string
	for auths, all := range objects {
		names := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return strings.Contains(name, "(SYSTEM.") })
		if system := len(all) - len(names); system > maxSystemListed {
			names = append(shortened(names), fmt.Sprintf("%d SYSTEM objects", system))
		} else {
			names = shortened(all)
		}
		grants = append(grants, fmt.Sprintf("%s on %s", auths, strings.Join(names, ", ")))
	}
	return strings.Join(shortened(grants), "; ")
}

func (c *checker) checkPartners(d *objdef.Def) {
	var access, fix []string
	for _, from := range c.origins(d.Name) {
		for _, rule := range admittingRules(d, from.rules) {
			user := strings.TrimSpace(d.Get("MCAUSER"))
			if rule.Source == "MAP" {
				user = rule.MCAUser
			}
			a := c.account(user)
			authority := c.authority(auth.Identity{User: user, Groups: a.Groups, Admin: a.Admin || user == ""})
			who := "without credentials"
			if authority == fullAuthority && rule.Source != "MAP" {
				fix = append(fix, alter(d, "MCAUSER('partner')"))
			} else if authority == "" || needsCertificate(d) || rule.Type == "SSLPEERMAP" {
				continue
			}
			if needsCertificate(d) || rule.Type == "SSLPEERMAP" {
				who = "with a certificate"
			} else {
				fix = append(fix, alter(d, anyTLS+" SSLCAUTH(REQUIRED)"))
			}
			if d.Get("CHLTYPE") == "SVR" { // it only sends
				authority = "authority to take the messages of its transmission queue"
			} else if user == "" {
				authority = "authority to display everything, and to put to any queue but an initiation queue"
			}
			access = append(access, fmt.Sprintf("%s from %s as %s, with %s", who, from.name, cmp.Or(user, "a blank MCAUSER"), authority))
		}
	}
	if access != nil {
		c.add(title(d)+" admits queue managers:"+lines(access), distinct(fix)...)
	}
}

// admittingRules returns the rules by which a partner can get in. The zero Rule stands for no rule.
func admittingRules(d *objdef.Def, rules []auth.Rule) (admitting []auth.Rule) {
	names := []string{"any queue manager"}
	for _, r := range rules {
		if r.Type == "QMGRMAP" {
			names = append(names, r.QMgr)
		} else if r.Type == "SSLPEERMAP" && isSet(d, "SSLCIPH") {
			admitting = append(admitting, r)
		}
	}
	for _, name := range names {
		rule, _ := auth.Mapping(rules, &auth.Query{Channel: d.Name, Addr: imaginedAddress, QMgr: name})
		admitting = append(admitting, *cmp.Or(rule, &auth.Rule{}))
	}
	return slices.DeleteFunc(admitting, func(r auth.Rule) bool { return r.Source == "NOACCESS" })
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func shortened(list []string) []string {
	if list = distinct(list); len(list) > maxListed {
		list = append(list[:maxListed], fmt.Sprintf("and %d more", len(list)-maxListed))
	}
	return list
}

func lines(list []string) string { return "\n  " + strings.Join(shortened(list), "\n  ") }
