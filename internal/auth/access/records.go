package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// recordTable holds the authority records, and how their entities are matched.
type recordTable struct {
	recs  *auth.Records
	names auth.Names
}

// ruleSnap holds the channel authentication records of a generation; rules[i] is defs[i].
type ruleSnap struct {
	gen   uint64
	rules []auth.Rule
	defs  []*objdef.Def
}

// RecordChanged applies the change of an authority or channel authentication record, which Host.Defs already shows.
// old is nil for a new record, and next for a deleted one.
func (ctl *Control) RecordChanged(old, next *objdef.Def) {
	d := cmp.Or(next, old)
	ctl.exception().RecordChanged(d)
	if objdef.ClassOf(d.Kind) == objdef.ClassChlauth {
		ctl.gen.Add(1)
		return
	}
	ctl.updating.Lock()
	defer ctl.updating.Unlock()
	table := ctl.recs.Load()
	if table == nil {
		return
	}
	switch record := RecordOf(d); {
	case identifiesCreator(record): // it can change which names are matched in a directory
		ctl.recs.Store(nil)
	case next == nil:
		table.recs.Delete(record)
	default:
		table.recs.Set(record)
	}
}

// forgetRecords makes the next check rebuild its table.
func (ctl *Control) forgetRecords() {
	ctl.updating.Lock()
	defer ctl.updating.Unlock()
	ctl.recs.Store(nil)
	ctl.gen.Add(1)
}

// AuthRecords are the authority records in force.
func (ctl *Control) AuthRecords() *auth.Records { return ctl.records().recs }

// records builds the table if there is none. A change during the build waits, and is then applied to the new table.
func (ctl *Control) records() *recordTable {
	if s := ctl.recs.Load(); s != nil {
		return s
	}
	ctl.updating.Lock()
	defer ctl.updating.Unlock()
	if s := ctl.recs.Load(); s != nil {
		return s
	}
	var list []auth.Record
	for _, d := range ctl.host.Defs(objdef.ClassAuthrec) {
		list = append(list, RecordOf(d))
	}
	s := ctl.newTable(list)
	ctl.recs.Store(s)
	return s
}

func (ctl *Control) newTable(list []auth.Record) *recordTable {
	s := &recordTable{recs: auth.NewRecords(list), names: ctl.directoryNames()}
	s.names.LocalGroups = append(CreatorGroups(list), auth.AdminGroup)
	s.recs.MatchDirectory(s.names)
	return s
}

// TableOf returns what AuthRecords would be with other records.
func (ctl *Control) TableOf(list []auth.Record) *auth.Records { return ctl.newTable(list).recs }

func (ctl *Control) directoryNames() auth.Names {
	if sources := ctl.sources(); sources != nil && sources.DirectoryGroups {
		return auth.Names{Canonical: sources.Directory.Canonical}
	}
	return auth.Names{}
}

// IsListed reports whether one of the names refers to the identity, as it would in an authority record.
func (ctl *Control) IsListed(id auth.Identity, users, groups []string) bool {
	names := ctl.records().names
	refers := func(entityType string) func(string) bool {
		return func(name string) bool { return names.Refers(entityType, name, id.User, id.Groups) }
	}
	return slices.ContainsFunc(users, refers(auth.Principal)) || slices.ContainsFunc(groups, refers(auth.Group))
}

// AppliesTo reports whether a change of a record could change what an identity may do, and whether with more than one object.
func (ctl *Control) AppliesTo(id *auth.Identity, r auth.Record) (applies, widely bool) {
	if identifiesCreator(r) {
		return true, true
	}
	applies = ctl.records().names.Refers(r.EntityType, r.Entity, id.User, id.Groups)
	return applies, applies && auth.IsGenericProfile(r.Profile)
}

// chlauthRules are the channel authentication records in force, whether or not CHLAUTH(ENABLED) is set.
func (ctl *Control) chlauthRules() *ruleSnap {
	gen := ctl.gen.Load()
	if s := ctl.rules.Load(); s != nil && s.gen == gen {
		return s
	}
	s := ctl.rulesOf(ctl.host.Defs(objdef.ClassChlauth))
	s.gen = gen
	ctl.rules.Store(s)
	return s
}

func (ctl *Control) rulesOf(defs []*objdef.Def) *ruleSnap {
	s := &ruleSnap{defs: defs}
	for _, d := range defs {
		rule := RuleOf(d)
		rule.Names = ctl.directoryNames()
		s.rules = append(s.rules, rule)
	}
	return s
}

// RecordOf converts an AUTHREC definition.
func RecordOf(d *objdef.Def) auth.Record {
	r := auth.Record{Type: d.Get("OBJTYPE"), Profile: d.Get("PROFILE"), EntityType: d.Get("ENTTYPE"), Entity: d.Get("ENTITY")}
	for _, w := range objdef.Items(d.Get("AUTHLIST")) {
		r.Auths |= auth.ParseAuth(w)
	}
	return r
}

// RuleOf converts a CHLAUTH definition.
func RuleOf(d *objdef.Def) auth.Rule {
	t := objdef.ChlauthTypes[d.Get("TYPE")]
	r := auth.Rule{Channel: d.Get("CHLAUTH"), Type: d.Get("TYPE"), Address: d.Get("ADDRESS"), User: d.Get("CLNTUSER"),
		QMgr: d.Get("QMNAME"), Peer: d.Get("SSLPEER"), Issuer: d.Get("SSLCERTI"), Source: d.Get("USERSRC"),
		MCAUser: d.Get("MCAUSER"), Check: d.Get("CHCKCLNT"), Warn: d.Get("WARN") == "YES"}
	if t.List != "" {
		r.List = objdef.Items(d.Get(t.List))
	}
	return r
}

// Need is an authority over an object.
type Need struct {
	Type  string // OBJTYPE of records
	Name  string
	Auth  auth.Auth
	Topic string // topic string, when the object was found by one
}

func (n *Need) String() string {
	s := n.Type + " " + n.Name
	if n.Type == "QMGR" {
		s = "the queue manager"
	}
	if n.Topic != "" {
		s = "topic " + n.Topic
	}
	return s
}

// Missing returns what an identity lacks, and the records that were found.
func (ctl *Control) Missing(id *auth.Identity, n *Need) (lacks auth.Auth, by []string) {
	switch {
	case id.Admin || n.Auth == 0:
		return 0, nil
	case id.Unproven: // not even what a record gives to that name
		return n.Auth, nil
	}
	have, by := ctl.AuthRecords().Has(n.Type, n.Name, id.User, id.Groups)
	return n.Auth &^ have, by
}

// Denial is a refusal on its way to the log and to the event queue.
type Denial struct {
	Op    string
	Need  Need
	Lacks auth.Auth // zero if only an administrator may
	By    []string
	User  string
	Event mqi.Event

	Unproven      bool // the user is an administrator by the client's word alone
	GroupsUnknown bool
}

// words returns the missing authority, and the records that decided.
func (d *Denial) words() (lacks, by string) {
	by = "no authority record matches both this object and the user or one of its groups"
	if len(d.By) > 0 {
		by = strings.Join(d.By, ", ")
	}
	if d.Unproven {
		by = "an administrator ID asserted by the client grants no authority without a password or a CHLAUTH record"
	}
	lacks = d.Lacks.String()
	if d.Lacks == 0 {
		lacks, by = "administrator authority", "no authority record can grant it"
	}
	return lacks, by
}

func (d *Denial) String() string {
	lacks, by := d.words()
	return fmt.Sprintf("user %s lacks %s for %s (%s)", d.User, lacks, &d.Need, by)
}

// Deny writes the one line that says who was refused what, and by which record.
func (ctl *Control) Deny(d *Denial) *mqi.Error {
	object := d.Need.Name
	if d.Need.Type == "QMGR" { // its profile is called self
		object = ctl.host.QmgrDef().Name
	}
	if d.GroupsUnknown { // no verdict, so no event, and the caller may try again
		err := fmt.Errorf("user %s cannot be checked for %s: %w", d.User, &d.Need, auth.ErrUnavailable)
		ctl.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ8077W").Str("verb", d.Op).Str("user", d.User).Msgf("%s: %v", d.Op, err)
		return mqi.Wrap(d.Op, object, mqi.MQRC_SECURITY_ERROR, err)
	}
	lacks, by := d.words()
	ctl.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ8077W").Str("verb", d.Op).Str("user", d.User).Str("object", d.Need.Name).
		Str("objtype", d.Need.Type).Str("missing", lacks).Str("by", by).Str("channel", d.Event.Channel).
		Str("address", d.Event.ConnName).Str("appl", d.Event.ApplName).
		Msgf("%s: %s", d.Op, d.String())
	e := d.Event
	e.Reason, e.User = mqi.MQRC_NOT_AUTHORIZED, d.User
	ctl.host.RaiseEvent(e)
	return mqi.Wrap(d.Op, object, mqi.MQRC_NOT_AUTHORIZED, fmt.Errorf("user %s lacks %s for %s", d.User, lacks, &d.Need))
}
