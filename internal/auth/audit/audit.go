// Package audit judges a queue manager's security configuration, for command warnings and qmgrd check --security.
package audit

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/directory"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	anyTLS  = "SSLCIPH(ANY_TLS12_OR_HIGHER)"
	refresh = "REFRESH SECURITY TYPE(CONNAUTH)"
)

// Classes are the classes of the definitions that matter here.
var Classes = []objdef.Class{objdef.ClassQmgr, objdef.ClassAuthinfo, objdef.ClassChannel, objdef.ClassChlauth, objdef.ClassAuthrec}

// Finding is a weakness, with the steps that remove it.
type Finding struct {
	Text string   `json:"text"`
	Fix  []string `json:"fix"`
}

// Input is the configuration of a running or stopped queue manager.
type Input struct {
	Definitions []*objdef.Def
	Account     auth.DirectoryFunc
	Users       *auth.Users            // the password file
	SystemGroup func(name string) bool // reports whether the operating system has the group
	InEffect    *auth.ConnAuth         // nil while the queue manager is stopped
	Loaded      *objdef.Def            // the AUTHINFO object of InEffect, or nil
	TLSOnly     bool                   // SecureCommsOnly
	Settings
}

// Settings are the keys of qm.ini that decide what an attribute does.
type Settings struct {
	FailOpen        bool // FailClosed=NO
	SystemPasswords bool // PasswordSocket is set
}

type checker struct {
	Input
	ctx            context.Context
	qmgr, authInfo *objdef.Def // the latter is nil unless CONNAUTH names a usable object
	connAuth       auth.ConnAuth
	rules          *ruleIndex
	records        []auth.Record
	recordsOf      map[entity][]auth.Record
	findings       []Finding
	topicsOnly     bool // while an MQTT channel is checked, whose clients need no CONNECT

	// Results that many channels share.
	assertable   map[bool]*assertable // by topicsOnly
	authorities  map[string]string
	clientCases  map[clientCase]string
	partnerCases map[partnerCase]partnerAccess
}

// entity is a principal or a group.
type entity struct{ kind, name string }

// Check reports who can connect without credentials, and the settings that do not protect. It fails only if ctx ends.
func Check(ctx context.Context, in Input) ([]Finding, error) {
	c := &checker{Input: in, ctx: ctx, qmgr: in.QueueManager(), rules: newRuleIndex(), recordsOf: map[entity][]auth.Record{},
		assertable: map[bool]*assertable{}, authorities: map[string]string{}, clientCases: map[clientCase]string{},
		partnerCases: map[partnerCase]partnerAccess{}}
	for _, d := range in.Definitions {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		switch class := objdef.ClassOf(d.Kind); {
		case class == objdef.ClassChlauth && c.qmgr.Get("CHLAUTH") == "ENABLED":
			c.rules.add(access.RuleOf(d))
		case class == objdef.ClassAuthrec:
			r := access.RecordOf(d)
			holder := entity{r.EntityType, r.Entity}
			c.records, c.recordsOf[holder] = append(c.records, r), append(c.recordsOf[holder], r)
		case class == objdef.ClassAuthinfo && d.Name == c.qmgr.Get("CONNAUTH") && isSet(d, "CHCKCLNT"):
			c.authInfo, c.connAuth = d, access.ConnAuthOf(d)
		}
	}
	if c.qmgr.Get("CHLAUTH") != "ENABLED" {
		c.add("CHLAUTH is disabled, so no channel authentication record applies", "ALTER QMGR CHLAUTH(ENABLED)")
	}
	c.checkConnAuth()
	c.checkCreatorGroups()
	for _, d := range in.Definitions {
		if ctx.Err() != nil {
			break
		}
		for _, w := range Warnings(d, in.Settings) {
			if w.Fix != nil {
				c.findings = append(c.findings, w)
			}
		}
		if objdef.ClassOf(d.Kind) == objdef.ClassChannel {
			c.checkChannel(d)
		}
	}
	return c.findings, ctx.Err()
}

// QueueManager returns the queue manager's own definition, or nil.
func (in Input) QueueManager() *objdef.Def {
	for _, d := range in.Definitions {
		if d.Kind == "QMGR" {
			return d
		}
	}
	return nil
}

func (c *checker) add(text string, fix ...string) {
	c.findings = append(c.findings, Finding{text, fix})
}

func (c *checker) checkConnAuth() {
	_, unusable := directoryOf(c.authInfo)
	switch {
	case c.authInfo == nil && isSet(c.qmgr, "CONNAUTH"):
		c.add(fmt.Sprintf("CONNAUTH(%s) names no IDPWOS or IDPWLDAP object", c.qmgr.Get("CONNAUTH")), c.requirePasswords()...)
		c.connAuth = auth.ConnAuth{Name: c.qmgr.Get("CONNAUTH"), Client: auth.CheckAll, Adopt: true}
	case c.InEffect != nil && c.InEffect.Broken != "":
		c.add("every client is refused: "+c.InEffect.Broken, "correct the AUTHINFO object", refresh)
	case unusable != nil:
		c.add(fmt.Sprintf("every client will be refused after the next start or refresh: %s: %v", title(c.authInfo), unusable),
			"correct the AUTHINFO object", refresh)
	case c.InEffect != nil && !SameConnAuth(c.authInfo, c.Loaded):
		c.add(PendingConnAuth, refresh)
	case c.authInfo == nil || c.connAuth.Client == auth.CheckNone:
		c.add("the passwords and tokens of clients are not checked", c.requirePasswords()...)
	}
	if c.authInfo != nil && c.authInfo.Get("AUTHORMD") == "OS" {
		c.add("with AUTHORMD(OS), a directory user named like a member of mqm or the AdminSocket group is an administrator",
			"set AUTHORMD(SEARCHGRP) on "+title(c.authInfo)+", with your directory's BASEDNG, CLASSGRP and FINDGRP", refresh)
	}
	if c.InEffect != nil {
		c.connAuth = *c.InEffect
	}
}

// PendingConnAuth says that the stored settings differ from those in effect.
const PendingConnAuth = "a change of CONNAUTH is not in effect yet"

// SameConnAuth reports whether two AUTHINFO objects have the same effect. Nil stands for a blank CONNAUTH.
func SameConnAuth(a, b *objdef.Def) bool {
	if a == nil || b == nil || a == b {
		return a == b
	}
	directoryA, _ := directoryOf(a)
	directoryB, _ := directoryOf(b)
	return a.Kind == b.Kind && access.ConnAuthOf(a) == access.ConnAuthOf(b) && reflect.DeepEqual(directoryA, directoryB)
}

// directoryOf returns nil unless d is an IDPWLDAP object.
func directoryOf(d *objdef.Def) (*directory.Config, error) {
	if d == nil || d.Get("AUTHTYPE") != "IDPWLDAP" {
		return nil, nil
	}
	return directory.ParseConfig(d.Get)
}

func (c *checker) requirePasswords() []string {
	const attributes = "CHCKCLNT(REQUIRED) ADOPTCTX(YES)"
	if c.authInfo != nil {
		return []string{alter(c.authInfo, attributes), refresh}
	}
	return []string{"DEFINE AUTHINFO(PASSWORDS) AUTHTYPE(IDPWOS) " + attributes + " REPLACE", "ALTER QMGR CONNAUTH(PASSWORDS)", refresh}
}

// checkCreatorGroups lists the records that identify such a group last, so that a partial fix does not hide the finding.
func (c *checker) checkCreatorGroups() {
	for _, group := range access.CreatorGroups(c.records) {
		var first, later []string
		for _, r := range c.recordsOf[entity{auth.Group, group}] {
			if !access.IsCreatorRecord(r) {
				continue
			}
			remove := fmt.Sprintf("DELETE AUTHREC OBJTYPE(%s) PROFILE('%s') GROUP(%s)", r.Type, r.Profile, mqsc.Quote(group, nil))
			if strings.HasPrefix(r.Profile, "SYSTEM.DEFAULT.") {
				later = append(later, remove)
			} else {
				first = append(first, remove)
			}
		}
		c.add(fmt.Sprintf("group %s has full authority, because it is the primary group of the user who created the queue manager", group),
			append(first, later...)...)
	}
}
