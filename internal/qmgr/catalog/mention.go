package catalog

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Mention returns the key under which a definition is found by what it refers to: a channel by its MCAUSER, a queue by its PROCESS,
// and a record with a generic profile by the stem of that. d may be nil.
func Mention(d *objdef.Def) (k Key, ok bool) {
	if d == nil {
		return k, false
	}
	switch class := objdef.ClassOf(d.Kind); class {
	case objdef.ClassChannel:
		k = Key{objdef.ByMCAUser, strings.ToLower(strings.TrimSpace(d.Get("MCAUSER")))}
	case objdef.ClassQueue:
		k = Key{objdef.ByProcess, strings.TrimSpace(d.Get("PROCESS"))}
	case objdef.ClassAuthrec:
		return stemKey(class, d.Get("PROFILE"))
	case objdef.ClassChlauth:
		return stemKey(class, d.Get("CHLAUTH"))
	}
	return k, k.Name != ""
}

func stemKey(class objdef.Class, profile string) (k Key, generic bool) {
	return Key{class, auth.ProfileStem(profile)}, auth.IsGenericProfile(profile)
}

// Mentioning returns, in name order, the definitions whose Mention is k.
func (c *Catalog[O]) Mentioning(k Key) []*objdef.Def {
	return sortedDefs(c.appendDefs(nil, c.byMention, k))
}

// RecordsFor returns, in name order, the authority or channel authentication records whose profile is one of the names or could match it.
// The caller must still apply the profiles.
func (c *Catalog[O]) RecordsFor(class objdef.Class, names ...string) (defs []*objdef.Def) {
	for _, name := range names {
		if class == objdef.ClassChlauth {
			defs = c.appendDefs(defs, c.byOwner, Key{class, name + objdef.KeySep})
		} else {
			for objectType := range objdef.AuthsOf {
				defs = c.appendDefs(defs, c.byOwner, Key{class, objectType + objdef.KeySep + name + objdef.KeySep})
			}
		}
		for length := range len(name) + 1 {
			defs = c.appendDefs(defs, c.byMention, Key{class, name[:length]})
		}
	}
	return sortedDefs(defs)
}

func (c *Catalog[O]) appendDefs(defs []*objdef.Def, index objectSets[O], k Key) []*objdef.Def {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for o := range index[k] {
		if d := o.entry().Def(); d != nil {
			defs = append(defs, d)
		}
	}
	return defs
}

// sortedDefs also removes duplicates.
func sortedDefs(defs []*objdef.Def) []*objdef.Def {
	slices.SortFunc(defs, func(a, b *objdef.Def) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(defs, func(a, b *objdef.Def) bool { return a.Name == b.Name })
}

// objectSets is an index in which a key can have several objects.
type objectSets[O Object] map[Key]map[O]struct{}

func (sets objectSets[O]) add(k Key, o O) {
	if sets[k] == nil {
		sets[k] = map[O]struct{}{}
	}
	sets[k][o] = struct{}{}
}

func (sets objectSets[O]) remove(k Key, o O) {
	delete(sets[k], o)
	if len(sets[k]) == 0 {
		delete(sets, k)
	}
}
