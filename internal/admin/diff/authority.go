package diff

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// maxNamedObjects is how many objects a sentence about a generic profile names.
const maxNamedObjects = 5

var wildcards = strings.NewReplacer("**", "#.#", "*", "#", "?", "#", "%", "#")

// AnyName turns a generic profile into a name that it matches, and that no object has.
func AnyName(profile string) string { return wildcards.Replace(profile) }

// authorityState is the authority before or after a trial.
type authorityState struct {
	records *auth.Records
	manager *qmgr.Manager // for its topic objects
}

// authorityChange words how a trial changes what users may do. A record alone does not tell: the most specific profile of each
// entity decides, so deleting a record can give authority and adding one can take it.
type authorityChange struct {
	t             *trial
	before, after authorityState
	topicRecords  []auth.Record            // before
	objects       map[string][]*objdef.Def // by OBJTYPE, in name order; read when first needed
	accounts      map[string]auth.Account
}

func (t *trial) compareAuthority() *authorityChange {
	live := t.service.manager
	c := &authorityChange{t: t, objects: map[string][]*objdef.Def{}, accounts: map[string]auth.Account{}}
	before := recordsOf(live.Definitions("*", objdef.ClassAuthrec))
	c.before = authorityState{live.Access().TableOf(before), live}
	c.after = authorityState{live.Access().TableOf(recordsOf(t.scratch.Definitions(objdef.ClassAuthrec))), t.scratch.Manager()}
	c.topicRecords = slices.DeleteFunc(before, func(r auth.Record) bool { return r.Type != "TOPIC" })
	return c
}

func recordsOf(defs []*objdef.Def) (records []auth.Record) {
	for _, d := range defs {
		records = append(records, access.RecordOf(d))
	}
	return records
}

// grantee is the user or group of a record.
type grantee struct {
	title  string
	user   string // blank for a group
	groups []string
	admin  bool
}

func (c *authorityChange) granteeOf(ctx context.Context, r auth.Record) grantee {
	if r.EntityType == auth.Group {
		return grantee{title: "Group '" + r.Entity + "'", groups: []string{r.Entity}, admin: r.Entity == auth.AdminGroup}
	}
	account, known := c.accounts[r.Entity]
	if !known {
		account = c.before.manager.Access().AccountFor(ctx, r.Entity)
		c.accounts[r.Entity] = account
	}
	return grantee{"User '" + r.Entity + "'", r.Entity, account.Groups, account.Admin}
}

// held is an authority, with the records that give it.
type held struct {
	auths auth.Auth
	by    []string
}

// of returns a grantee's authority over an object. That over a topic is the sum of the topic objects at and above it.
func (s authorityState) of(g grantee, objectType, name, topic string) (h held) {
	names := []string{name}
	if topic != "" {
		names = s.manager.Subscriptions().TopicPath(topic)
	}
	for _, name := range names {
		auths, by := s.records.Has(objectType, name, g.user, g.groups)
		h.auths, h.by = h.auths|auths, append(h.by, by...)
	}
	return h
}

// shift is a grantee's authority over one object, before and after.
type shift struct{ before, after held }

func (c *authorityChange) shiftOn(g grantee, objectType, name string) shift {
	topic := ""
	if objectType == "TOPIC" {
		if o := cmp.Or(c.after.manager.Lookup(objdef.ClassTopic, name), c.before.manager.Lookup(objdef.ClassTopic, name)); o != nil {
			if d := o.Def(); d != nil {
				topic = d.Get("TOPICSTR")
			}
		}
	}
	return shift{c.before.of(g, objectType, name, topic), c.after.of(g, objectType, name, topic)}
}

func (s shift) changes() bool { return s.before.auths != s.after.auths }

func (s shift) sentence(g grantee, subject string) string {
	var verbs []string
	if gained := s.after.auths &^ s.before.auths; gained != 0 {
		verbs = append(verbs, "gains "+authList(gained))
	}
	if lost := s.before.auths &^ s.after.auths; lost != 0 {
		verbs = append(verbs, "loses "+authList(lost))
	}
	text := fmt.Sprintf("%s %s on %s. Before: %s. After: %s", g.title, cmp.Or(strings.Join(verbs, " and "), "has the same authority"),
		subject, authList(s.before.auths), authList(s.after.auths))
	if s.after.auths != 0 {
		text += ", from " + strings.Join(slices.Compact(s.after.by), " and ")
	}
	return text + "."
}

func authList(a auth.Auth) string { return cmp.Or(strings.ReplaceAll(a.String(), " ", ", "), "none") }

// ofRecord describes the effect of a record that was added, changed or deleted.
func (c *authorityChange) ofRecord(ctx context.Context, h *history) []string {
	r := access.RecordOf(cmp.Or(h.before, h.after))
	g, kind := c.granteeOf(ctx, r), strings.ToLower(r.Type)
	object := c.t.objects[objectKey{Key: qmgr.Key{Class: objdef.Class(r.Type), Name: r.Profile}}]
	withObject := h.after == nil && object != nil && object.deleted
	subject := kind + " " + r.Profile
	switch {
	case withObject && g.admin:
		return nil
	case withObject:
		return []string{fmt.Sprintf("The authority record of %s(%s) is deleted with the %s. %s", r.EntityType, r.Entity, kind,
			c.shiftOn(g, r.Type, r.Profile).sentence(g, subject))}
	case g.admin:
		return []string{g.title + " is an administrator, and has every authority whatever the records say."}
	case auth.IsGenericProfile(r.Profile):
		return c.withUnknownUser(c.ofGenericProfile(g, r), g, h)
	case r.Profile == objdef.ClassProfile:
		subject = "the object type " + r.Type
	case r.Type == "QMGR":
		subject = "the queue manager"
	case r.Type == "RQMNAME":
	case !c.t.id.Admin: // the user must not learn whether the object exists
		subject += ", if there is such an object"
	case !c.t.scratch.Defined(qmgr.Key{Class: objdef.Class(r.Type), Name: r.Profile}):
		later := c.shiftOn(g, r.Type, r.Profile).sentence(g, fmt.Sprintf("any new %s named %s", objectNoun(r), r.Profile))
		return c.withUnknownUser([]string{c.noMatch(r) + later}, g, h)
	}
	return c.withUnknownUser([]string{c.shiftOn(g, r.Type, r.Profile).sentence(g, subject)}, g, h)
}

// objectNoun names the kind of object that a record's profile can match.
func objectNoun(r auth.Record) string {
	if r.Type == "TOPIC" {
		return "topic object"
	}
	return strings.ToLower(r.Type)
}

// noMatch returns the sentences that precede the effect of a profile that matches no object.
func (c *authorityChange) noMatch(r auth.Record) string {
	text := fmt.Sprintf("No %s on %s matches the profile %s. ", objectNoun(r), c.t.report.QueueManager, r.Profile)
	switch {
	case r.Type == "TOPIC":
		text += "A profile names topic objects, not topic strings. "
	case r.Type == "QUEUE" && c.t.scratch.InCluster():
		text += "It can match a cluster queue on another member. "
	}
	return text
}

// withUnknownUser adds to the last sentence about a new record that its user is not known. Only an administrator learns that.
func (c *authorityChange) withUnknownUser(sentences []string, g grantee, h *history) []string {
	if g.user == "" || len(g.groups) > 0 || h.before != nil || !c.t.id.Admin {
		return sentences
	}
	if _, listed := c.before.manager.Access().Users().Find(g.user); !listed {
		sentences[len(sentences)-1] += fmt.Sprintf(" The queue manager finds no account or group for '%s', so check the name.", g.user)
	}
	return sentences
}

// ofGenericProfile has a sentence for each set of matching objects whose authority changes alike, and one for later objects.
func (c *authorityChange) ofGenericProfile(g grantee, r auth.Record) (sentences []string) {
	type alike struct {
		shift
		names []string
	}
	var sets []*alike
	matching := c.matching(r)
	for _, d := range matching {
		s := c.shiftOn(g, r.Type, d.Name)
		if !s.changes() || c.t.hides(d) {
			continue
		}
		i := slices.IndexFunc(sets, func(a *alike) bool {
			return a.before.auths == s.before.auths && a.after.auths == s.after.auths && slices.Equal(a.after.by, s.after.by)
		})
		if i < 0 {
			i, sets = len(sets), append(sets, &alike{shift: s})
		}
		sets[i].names = append(sets[i].names, d.Name)
	}
	kind := strings.ToLower(r.Type)
	for _, set := range sets {
		names := strings.Join(set.names[:min(len(set.names), maxNamedObjects)], ", ")
		if more := len(set.names) - maxNamedObjects; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		sentences = append(sentences, set.sentence(g, kind+" "+names))
	}
	later := c.shiftOn(g, r.Type, AnyName(r.Profile)).sentence(g, fmt.Sprintf("any new %s that matches %s", objectNoun(r), r.Profile))
	if len(matching) == 0 && r.Type != "RQMNAME" && c.t.id.Admin { // others must not learn of objects that they may not display
		later = c.noMatch(r) + later
	}
	return append(sentences, later)
}

// matching returns the objects that a generic profile matches after the trial.
func (c *authorityChange) matching(r auth.Record) []*objdef.Def {
	all, read := c.objects[r.Type]
	if !read && r.Type != "QMGR" && r.Type != "RQMNAME" {
		all = c.t.scratch.Definitions(objdef.Class(r.Type))
		c.objects[r.Type] = all
	}
	return Matching(all, r.Profile)
}

// Matching returns those of the definitions, which are in name order, that a generic profile matches.
func Matching(all []*objdef.Def, profile string) (defs []*objdef.Def) {
	prefix := strings.TrimSuffix(profile[:strings.IndexAny(profile, "*?%")], ".") // A.** matches A
	first, _ := slices.BinarySearchFunc(all, prefix, func(d *objdef.Def, name string) int { return cmp.Compare(d.Name, name) })
	for _, d := range all[first:] {
		if !strings.HasPrefix(d.Name, prefix) {
			break
		}
		if auth.MatchProfile(profile, d.Name) {
			defs = append(defs, d)
		}
	}
	return defs
}

// ofDeletedTopic describes the authority that ends with a topic object although its records stay, as those with generic profiles do.
func (c *authorityChange) ofDeletedTopic(ctx context.Context, topic *objdef.Def) (sentences []string) {
	for _, r := range c.topicRecords {
		own := qmgr.Key{Class: objdef.ClassAuthrec, Name: objdef.AuthrecKey(r.Type, topic.Name, r.EntityType, r.Entity)}
		if !auth.MatchProfile(r.Profile, topic.Name) || c.t.objects[objectKey{Key: own}] != nil { // ofRecord has that
			continue
		}
		g := c.granteeOf(ctx, r)
		s := c.shiftOn(g, r.Type, topic.Name)
		if text := s.sentence(g, "topic "+topic.Name); s.changes() && !g.admin && !slices.Contains(sentences, text) {
			sentences = append(sentences, text)
		}
	}
	return sentences
}
