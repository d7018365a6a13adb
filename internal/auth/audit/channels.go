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

// imaginedAddressText stands for whichever address a rule names.
const imaginedAddressText = "192.0.2.1"

var imaginedAddress = netip.MustParseAddr(imaginedAddressText)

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
	if access := c.clientAccess(attempt, true); access != "" && !isSet(d, "JAASCFG") {
		c.add(title(d)+" admits clients without credentials:"+access, c.requirePasswords()...)
		return
	}
	attempt.Given, attempt.Verify = true, func() error { return nil }
	if access := c.clientAccess(attempt, true); access != "" {
		c.add(title(d)+" lets a client with any valid password assert another user:"+access, c.requirePasswords()...)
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
		if access := c.clientAccess(anonymous, false); access != "" {
			c.add(title(d)+" admits clients without credentials:"+access, c.requirePasswords()...)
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
	if attempt.MCAUser != "" || slices.ContainsFunc(c.rules.profilesOf(d.Name), func(p *profile) bool { return p.mapsUsers }) {
		return
	}
	if access := c.clientAccess(attempt, true); access != "" {
		c.add(title(d)+" lets a client with an accepted certificate assert another user:"+access,
			"give the channel an MCAUSER, and map certificates to other users with SSLPEERMAP records")
	}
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
	holders := []entity{{auth.Principal, id.User}}
	for _, group := range distinct(id.Groups) {
		holders = append(holders, entity{auth.Group, group})
	}
	holders = slices.DeleteFunc(holders, func(e entity) bool { return c.recordsOf[e] == nil })
	key := fmt.Sprintf("%t %q", c.topicsOnly, holders)
	if _, known := c.authorities[key]; !known {
		c.authorities[key] = c.authorityOf(holders)
	}
	return c.authorities[key]
}

func (c *checker) authorityOf(holders []entity) string {
	objects := map[auth.Auth][]string{}
	var all auth.Auth
	for _, holder := range holders {
		for _, r := range c.recordsOf[holder] {
			if r.Auths != 0 {
				objects[r.Auths] = append(objects[r.Auths], fmt.Sprintf("%s(%s)", r.Type, r.Profile))
				all |= r.Auths
			}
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

// partnerCase is everything that decides what the partners of a channel obtain. Channels that agree in it are judged once.
type partnerCase struct {
	profiles, mcaUser                   string
	hasTLS, needsCertificate, onlySends bool
}

// partnerAccess describes what partners obtain, and has the attributes that would prevent it.
type partnerAccess struct {
	text       string
	attributes []string
}

func (c *checker) checkPartners(d *objdef.Def) {
	profiles := c.rules.profilesOf(d.Name)
	key := partnerCase{namesOf(profiles), strings.TrimSpace(d.Get("MCAUSER")), isSet(d, "SSLCIPH"), needsCertificate(d),
		d.Get("CHLTYPE") == "SVR"}
	access, known := c.partnerCases[key]
	if !known {
		access = c.judgePartners(d.Name, key, profiles)
		c.partnerCases[key] = access
	}
	var fix []string
	for _, attributes := range access.attributes {
		fix = append(fix, alter(d, attributes))
	}
	if access.text != "" {
		c.add(title(d)+" admits queue managers:"+access.text, fix...)
	}
}

func (c *checker) judgePartners(channel string, p partnerCase, profiles []*profile) partnerAccess {
	var access, fix []string
	for _, from := range c.rules.origins(profiles) {
		if c.ctx.Err() != nil {
			break
		}
		for _, rule := range admittingRules(channel, p.hasTLS, &from) {
			user := p.mcaUser
			if rule.Source == "MAP" {
				user = rule.MCAUser
			}
			a := c.account(user)
			authority := c.authority(auth.Identity{User: user, Groups: a.Groups, Admin: a.Admin || user == ""})
			who := "without credentials"
			if authority == fullAuthority && rule.Source != "MAP" {
				fix = append(fix, "MCAUSER('partner')")
			} else if authority == "" || p.needsCertificate || rule.Type == "SSLPEERMAP" {
				continue
			}
			if p.needsCertificate || rule.Type == "SSLPEERMAP" {
				who = "with a certificate"
			} else {
				fix = append(fix, anyTLS+" SSLCAUTH(REQUIRED)")
			}
			if p.onlySends {
				authority = "authority to take the messages of its transmission queue"
			} else if user == "" {
				authority = "authority to display everything, and to put to any queue but an initiation queue"
			}
			access = append(access, fmt.Sprintf("%s from %s as %s, with %s", who, from.name, cmp.Or(user, "a blank MCAUSER"), authority))
		}
	}
	return partnerAccess{excerpt{lines: access}.String(), distinct(fix)}
}

// admittingRules returns the rules by which a partner can get in. The zero Rule stands for no rule.
func admittingRules(channel string, hasTLS bool, from *origin) (admitting []auth.Rule) {
	names := []string{"any queue manager"}
	for _, r := range from.rules() {
		if r.Type == "QMGRMAP" {
			names = append(names, r.QMgr)
		} else if r.Type == "SSLPEERMAP" && hasTLS {
			admitting = append(admitting, r)
		}
	}
	for _, name := range names {
		rule, _ := auth.Mapping(from.rulesFor(name), &auth.Query{Channel: channel, Addr: imaginedAddress, QMgr: name})
		admitting = append(admitting, *cmp.Or(rule, &auth.Rule{}))
	}
	return slices.DeleteFunc(admitting, func(r auth.Rule) bool { return r.Source == "NOACCESS" })
}
