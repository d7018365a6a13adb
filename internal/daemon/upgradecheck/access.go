package upgradecheck

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const commandQueue = "SYSTEM.ADMIN.COMMAND.QUEUE"

// receiverTypes are the types of the channels that put a partner's messages.
var receiverTypes = []string{"RCVR", "RQSTR", "CLUSRCVR"}

func isSupplied(channel *objdef.Def) bool {
	return strings.HasPrefix(channel.Name, "SYSTEM.DEF.") || strings.HasPrefix(channel.Name, "SYSTEM.AUTO.")
}

// channels names the channels of some types that match, without the supplied defaults.
func (c *checker) channels(match func(*objdef.Def) bool, types ...string) []string {
	return c.namesOf(objdef.ClassChannel, func(d *objdef.Def) bool {
		return !isSupplied(d) && config.IsOneOf(d.Get("CHLTYPE"), types...) && match(d)
	})
}

func (c *checker) checkLogins(qmgr *objdef.Def) {
	infos := c.byClass[objdef.ClassAuthinfo]
	i := slices.IndexFunc(infos, func(d *objdef.Def) bool { return d.Name == qmgr.Get("CONNAUTH") })
	if i < 0 {
		return
	}
	connAuth, hasDirectory := access.ConnAuthOf(infos[i]), infos[i].Get("AUTHTYPE") == "IDPWLDAP"
	if hasDirectory && infos[i].Get("AUTHORMD") == "OS" {
		c.warn([]string{infos[i].Name}, "with AUTHINFO %s, a directory user named root, mqm or like the queue manager's user "+
			"is now refused. Give another directory user that authority")
	}
	if !connAuth.ChecksClients() {
		return
	}
	hasPasswords := hasDirectory || len(c.Users.List()) > 0
	if hasPasswords && connAuth.Client != auth.CheckAll {
		lacksUser := func(d *objdef.Def) bool { return objdef.Blank(d.Get("MCAUSER")) }
		usesClientID := func(d *objdef.Def) bool { return d.Get("USECLTID") == "YES" }
		c.warn(slices.Concat(c.channels(lacksUser, "SVRCONN"), c.channels(usesClientID, "AMQP", "MQTT")),
			"a client that asserts a user who has a password must now give it, on these channels: %s. "+
				"Give such clients their password, or choose their user with MCAUSER or a CHLAUTH record with USERSRC(MAP)")
	}
	if (hasPasswords || len(c.Config.Issuers) > 0 || c.Config.PasswordSocket != "") && !c.Config.PlainPasswords {
		c.warn(c.channels(func(d *objdef.Def) bool { return objdef.Blank(d.Get("SSLCIPH")) }, "SVRCONN"),
			"upgraded commands, package mq and libmqm on other machines send no password or token to these channels without TLS: %s. "+
				"Set SSLCIPH on them, or PlainPasswords=YES in the Security stanza of qm.ini")
	}
}

// mapsPartners reports whether a record can choose the user of a message channel.
func mapsPartners(qmgr *objdef.Def, rule auth.Rule) bool {
	return qmgr.Get("CHLAUTH") == "ENABLED" && rule.Source == "MAP" && config.IsOneOf(rule.Type, "QMGRMAP", "ADDRESSMAP", "SSLPEERMAP")
}

func (c *checker) checkPartners(qmgr *objdef.Def) {
	exact, generic := map[string]bool{}, []string(nil) // the channels for which a record maps users
	for _, d := range c.byClass[objdef.ClassChlauth] {
		switch rule := access.RuleOf(d); {
		case !mapsPartners(qmgr, rule):
		case strings.Contains(rule.Channel, "*"):
			generic = append(generic, rule.Channel)
		default:
			exact[rule.Channel] = true
		}
	}
	lacksUser := func(d *objdef.Def) bool {
		mapped := exact[d.Name] || slices.ContainsFunc(generic, func(pattern string) bool { return auth.MatchStars(pattern, d.Name) })
		return !mapped && objdef.Blank(d.Get("MCAUSER"))
	}
	c.warn(c.channels(lacksUser, receiverTypes...),
		"the partners of these channels can no longer run commands that change anything, or put to an initiation queue: %s. "+
			"If one must, choose the channel's user with MCAUSER or a CHLAUTH record")
}

// checkNetworkViewers finds the partners that only the lack of PUT or SETALL on the command queue kept from seeing the network.
func (c *checker) checkNetworkViewers(qmgr *objdef.Def) {
	records := auth.NewRecords(nil)
	for _, d := range c.byClass[objdef.ClassAuthrec] {
		records.Set(access.RecordOf(d))
	}
	const toDeliver = auth.Put | auth.SetAll
	gainsView := func(user string) bool {
		if user == "" {
			return false
		}
		a := c.Account(user)
		return !a.Admin && records.Granted("QMGR", objdef.SelfProfile, user, a.Groups)&auth.Display != 0 &&
			records.Granted("QUEUE", commandQueue, user, a.Groups)&toDeliver != toDeliver
	}
	var receivers, viewers []string
	for _, d := range c.byClass[objdef.ClassChannel] {
		if !isSupplied(d) && config.IsOneOf(d.Get("CHLTYPE"), receiverTypes...) {
			receivers = append(receivers, d.Name)
			if user := strings.TrimSpace(d.Get("MCAUSER")); gainsView(user) {
				viewers = append(viewers, d.Name+" as "+user)
			}
		}
	}
	for _, d := range c.byClass[objdef.ClassChlauth] {
		rule := access.RuleOf(d)
		covers := func(channel string) bool { return auth.MatchStars(rule.Channel, channel) }
		// The other types also map clients. A QMGRMAP record can be for a channel that is yet to be defined automatically.
		if mapsPartners(qmgr, rule) && gainsView(rule.MCAUser) && (rule.Type == "QMGRMAP" || slices.ContainsFunc(receivers, covers)) {
			viewers = append(viewers, rule.Channel+" mapped to "+rule.MCAUser)
		}
	}
	c.warn(viewers, "the partners of these channels can now see the network with qmgrd network and explain --route, because the user "+
		"has DSP on the queue manager: %s. If one must not, run SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('user') AUTHRMV(DSP), "+
		"or take the user out of the group that has DSP")
}

// checkCommandGrants finds the users of receivers who may run any command, as they had to for qmgrd network.
func (c *checker) checkCommandGrants() {
	receiverUsers := map[string]bool{}
	for _, d := range c.byClass[objdef.ClassChannel] {
		if config.IsOneOf(d.Get("CHLTYPE"), receiverTypes...) {
			receiverUsers[strings.TrimSpace(d.Get("MCAUSER"))] = true
		}
	}
	for _, d := range c.byClass[objdef.ClassChlauth] {
		if rule := access.RuleOf(d); rule.Type == "QMGRMAP" {
			receiverUsers[rule.MCAUser] = true
		}
	}
	var granted []string
	for _, d := range c.byClass[objdef.ClassAuthrec] {
		r := access.RecordOf(d)
		if r.Profile == commandQueue && r.Auths&auth.Put != 0 && r.EntityType == auth.Principal && receiverUsers[r.Entity] {
			granted = append(granted, r.Entity)
		}
	}
	c.warn(granted, "these users of receiving channels have PUT on SYSTEM.ADMIN.COMMAND.QUEUE, so their partners can run any command: %s. "+
		"qmgrd network now needs only DSP on the queue manager; remove the PUT after the upgrade unless they administer this one")
}

func (c *checker) checkAddresses() {
	var ambiguous []string
	for _, d := range c.byClass[objdef.ClassChlauth] {
		rule := access.RuleOf(d)
		patterns := []string{rule.Address}
		if rule.Type == "BLOCKADDR" {
			patterns = rule.List
		}
		for _, pattern := range patterns {
			if auth.AddressWarning(pattern) != "" {
				ambiguous = append(ambiguous, pattern)
			}
		}
	}
	c.warn(ambiguous, "SET CHLAUTH now refuses these ambiguous addresses in new records: %s. The stored ones keep their meaning. "+
		"In your scripts and exports, write them without \"::\"")
}
