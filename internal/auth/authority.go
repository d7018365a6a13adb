package auth

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Auth is a set of authorities.
type Auth uint32

// The authorities, in the order in which they are printed.
const (
	AltUser Auth = 1 << iota
	Browse
	Change
	Clear
	Connect
	Create
	Delete
	Display
	Get
	Inquire
	Put
	PassAll
	PassID
	Set
	SetAll
	SetID
	Control
	ControlX
	Publish
	Subscribe
	Resume
	SystemAuth
)

// authWords are their names in AUTHADD and AUTHLIST.
var authWords = strings.Fields(`ALTUSR BROWSE CHG CLR CONNECT CRT DLT DSP GET INQ PUT PASSALL PASSID SET SETALL SETID CTRL CTRLX
	PUB SUB RESUME SYSTEM`)

// AuthWords lists every authority in the order in which lists are kept and printed.
func AuthWords() []string { return authWords }

// ParseAuth reads one word; 0 when it is not known.
func ParseAuth(word string) Auth {
	for i, w := range authWords {
		if w == word {
			return 1 << i
		}
	}
	return 0
}

// String lists the words.
func (a Auth) String() string {
	var out []string
	for i, w := range authWords {
		if a&(1<<i) != 0 {
			out = append(out, w)
		}
	}
	return strings.Join(out, " ")
}

// Entity types of records.
const (
	Group     = "GROUP"
	Principal = "PRINCIPAL"
)

// Record is an authority record.
type Record struct {
	Type       string // OBJTYPE
	Profile    string
	EntityType string
	Entity     string
	Auths      Auth
}

// Records decides about authorities. It is safe for concurrent use.
type Records struct {
	names Names

	mu invariants.RWMutex
	of map[recordKey]*profiles
	// spellings lists, by DirectoryEntity, the names under which records refer to a directory's user or group.
	spellings map[string][]recordKey
}

type recordKey struct{ objType, entityType, entity string }

// profiles are the records of one entity for one object type.
type profiles struct {
	exact       map[string]Auth
	generic     map[string][]Record // by ProfileStem; most specific first
	stemLengths []int               // of the keys that generic has had
}

// NewRecords makes a table of records.
func NewRecords(list []Record) *Records {
	r := &Records{of: map[recordKey]*profiles{}, spellings: map[string][]recordKey{}}
	for _, rec := range list {
		r.Set(rec)
	}
	return r
}

// Set adds or replaces a record.
func (r *Records) Set(rec Record) {
	k := recordKey{rec.Type, rec.EntityType, rec.Entity}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.of[k]
	if p == nil {
		p = &profiles{exact: map[string]Auth{}, generic: map[string][]Record{}}
		r.of[k] = p
		r.addSpelling(k)
	}
	if !IsGenericProfile(rec.Profile) {
		p.exact[rec.Profile] = rec.Auths
		return
	}
	stem := ProfileStem(rec.Profile)
	if i, found := slices.BinarySearchFunc(p.generic[stem], rec, bySpecificity); found {
		p.generic[stem][i] = rec
	} else {
		p.generic[stem] = slices.Insert(p.generic[stem], i, rec)
	}
	if !slices.Contains(p.stemLengths, len(stem)) {
		p.stemLengths = append(p.stemLengths, len(stem))
	}
}

// Delete removes the record with the type, profile and entity of rec.
func (r *Records) Delete(rec Record) {
	k := recordKey{rec.Type, rec.EntityType, rec.Entity}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.of[k]
	if p == nil {
		return
	}
	delete(p.exact, rec.Profile)
	stem := ProfileStem(rec.Profile)
	if i, found := slices.BinarySearchFunc(p.generic[stem], rec, bySpecificity); found {
		p.generic[stem] = slices.Delete(p.generic[stem], i, i+1)
	}
	if len(p.generic[stem]) == 0 {
		delete(p.generic, stem)
	}
	if len(p.exact) > 0 || len(p.generic) > 0 {
		return
	}
	delete(r.of, k)
	name := r.names.inDirectory(k.entityType, k.entity)
	r.spellings[name] = slices.DeleteFunc(r.spellings[name], func(other recordKey) bool { return other == k })
	if len(r.spellings[name]) == 0 {
		delete(r.spellings, name)
	}
}

// bySpecificity puts the most specific profile first. Equally specific ones are in name order.
func bySpecificity(a, b Record) int {
	switch {
	case MoreSpecific(a.Profile, b.Profile):
		return -1
	case MoreSpecific(b.Profile, a.Profile):
		return 1
	}
	return strings.Compare(a.Profile, b.Profile)
}

// MatchDirectory lets Has find records by DirectoryEntity. It must be called at most once, before the table is used.
func (r *Records) MatchDirectory(names Names) {
	r.names, r.spellings = names, map[string][]recordKey{}
	for k := range r.of {
		r.addSpelling(k)
	}
}

func (r *Records) addSpelling(k recordKey) {
	if name := r.names.inDirectory(k.entityType, k.entity); name != "" {
		r.spellings[name] = append(r.spellings[name], k)
	}
}

// Has returns what a user may do with an object, and the profiles that say so. Of the records of one entity the one with
// the most specific profile decides alone; what the user and each of the groups have adds up.
func (r *Records) Has(objType, name, user string, groups []string) (sum Auth, by []string) {
	return r.has(objType, name, user, groups, true)
}

// Granted is Has without the profiles.
func (r *Records) Granted(objType, name, user string, groups []string) Auth {
	sum, _ := r.has(objType, name, user, groups, false)
	return sum
}

func (r *Records) has(objType, name, user string, groups []string, explain bool) (sum Auth, by []string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	add := func(entityType, entity string) {
		p := r.of[recordKey{objType, entityType, entity}]
		if p == nil {
			return
		}
		a, profile, ok := p.find(name)
		if ok {
			sum |= a
		}
		if ok && explain {
			by = append(by, "AUTHREC PROFILE("+profile+") "+entityType+"("+entity+")")
		}
	}
	if user != "" {
		add(Principal, user)
	}
	for _, g := range groups {
		add(Group, g)
		for _, k := range r.spellings[g] {
			if k.objType == objType && (k.entityType != Principal || k.entity != user) {
				add(k.entityType, k.entity)
			}
		}
	}
	return sum, by
}

// GrantsAnywhere reports whether a user or one of its groups has one of some authorities on any profile of an object type.
func (r *Records) GrantsAnywhere(objType, user string, groups []string, wanted Auth) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	keys := []recordKey{{objType, Principal, user}}
	for _, g := range groups {
		keys = append(append(keys, recordKey{objType, Group, g}), r.spellings[g]...)
	}
	return slices.ContainsFunc(keys, func(k recordKey) bool { return k.objType == objType && r.of[k].grants(wanted) })
}

// grants may be called on nil.
func (p *profiles) grants(wanted Auth) bool {
	if p == nil {
		return false
	}
	for _, a := range p.exact {
		if a&wanted != 0 {
			return true
		}
	}
	for _, list := range p.generic {
		if slices.ContainsFunc(list, func(rec Record) bool { return rec.Auths&wanted != 0 }) {
			return true
		}
	}
	return false
}

func (p *profiles) find(name string) (Auth, string, bool) {
	if a, ok := p.exact[name]; ok {
		return a, name, true
	}
	var best *Record
	for _, length := range p.stemLengths {
		if length > len(name) {
			continue
		}
		list := p.generic[name[:length]]
		i := slices.IndexFunc(list, func(rec Record) bool { return MatchProfile(rec.Profile, name) })
		if i >= 0 && (best == nil || bySpecificity(list[i], *best) < 0) {
			best = &list[i]
		}
	}
	if best == nil {
		return 0, "", false
	}
	return best.Auths, best.Profile, true
}

// ProfileStem returns text with which every name begins that a profile matches. It leaves out a last dot, because AB.** matches AB.
func ProfileStem(profile string) string {
	if i := strings.IndexAny(profile, wildcards); i >= 0 {
		return strings.TrimSuffix(profile[:i], ".")
	}
	return profile
}

const wildcards = "*?%"

// IsGenericProfile reports whether a profile has wildcards.
func IsGenericProfile(p string) bool { return strings.ContainsAny(p, wildcards) }

// MatchProfile reports whether a profile fits a name: ? and % stand for one character of a qualifier, * for any within one
// qualifier, ** for any number of qualifiers, none too.
func MatchProfile(profile, name string) bool {
	var m profileMatch
	return m.fits(profile, name)
}

// profileMatch remembers which ends of a profile do not fit which ends of the name: without it the time doubles with each wildcard.
// Both have 48 characters at most.
type profileMatch struct{ no [64]uint64 }

func (m *profileMatch) fits(profile, name string) bool {
	known := len(profile) < len(m.no) && len(name) < 64
	if known && m.no[len(profile)]>>len(name)&1 != 0 {
		return false
	}
	if m.try(profile, name) {
		return true
	}
	if known {
		m.no[len(profile)] |= 1 << len(name)
	}
	return false
}

func (m *profileMatch) try(profile, name string) bool {
	for profile != "" {
		switch {
		case strings.HasPrefix(profile, "**"):
			rest := strings.TrimLeft(profile, "*")
			if rest == "" {
				return true
			}
			for i := 0; i <= len(name); i++ {
				if m.fits(rest, name[i:]) {
					return true
				}
			}
			// **.X fits X too: the dot goes with the qualifiers.
			return rest[0] == '.' && m.fits(rest[1:], name)
		case profile[0] == '*':
			for i := 0; ; i++ {
				if m.fits(profile[1:], name[i:]) {
					return true
				}
				if i == len(name) || name[i] == '.' {
					return false
				}
			}
		case name == "" && profile == ".**": // AB.** fits AB
			return true
		case name == "":
			return false
		case profile[0] == '?' || profile[0] == '%':
			if name[0] == '.' {
				return false
			}
		case profile[0] != name[0]:
			return false
		}
		profile, name = profile[1:], name[1:]
	}
	return name == ""
}

// MoreSpecific compares two profiles from the left: at the first place where they differ a character is more specific than
// ?, that than *, and that than **.
func MoreSpecific(a, b string) bool {
	for i := 0; i < len(a) && i < len(b); i++ {
		ra, rb := profileRank(a[i:]), profileRank(b[i:])
		if ra != rb {
			return ra > rb
		}
		if ra == 3 && a[i] != b[i] {
			return a[i] < b[i] // any consistent order will do
		}
	}
	return len(a) > len(b)
}

func profileRank(p string) int {
	switch {
	case strings.HasPrefix(p, "**"):
		return 0
	case p[0] == '*':
		return 1
	case p[0] == '?' || p[0] == '%':
		return 2
	}
	return 3
}
