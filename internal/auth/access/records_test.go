package access

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// recordHost has only authority records.
type recordHost struct {
	Host
	records  map[string]*objdef.Def
	listings int
}

func (h *recordHost) Defs(objdef.Class) (defs []*objdef.Def) {
	h.listings++
	for _, name := range slices.Sorted(maps.Keys(h.records)) {
		defs = append(defs, h.records[name])
	}
	return defs
}

// caselessDirectory compares names as an LDAP directory does.
type caselessDirectory struct{ auth.UserDirectory }

func (caselessDirectory) Canonical(name string) string { return strings.ToLower(name) }

func newRecordControl(t *testing.T, host Host, directory bool) *Control {
	ctl := New(t.Context(), host, Options{})
	sources := &loginSources{}
	if directory {
		sources.Directory, sources.DirectoryGroups = caselessDirectory{}, true
	}
	ctl.loaded.Store(sources)
	return ctl
}

func TestChangedTableEqualsARebuiltOne(t *testing.T) {
	types := []string{"QUEUE", "TOPIC", "PROCESS"}
	for seed := range uint64(testtier.Rounds(10, 300)) {
		random, directory := rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
		pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
		host := &recordHost{records: map[string]*objdef.Def{}}
		ctl := newRecordControl(t, host, directory)
		ctl.records()
		for step := range 200 {
			objectType, profile := pick(types...), pick("A.B", "A.*", "A.?", "A.%", "**", "A.**", "*.B", "C", "SYSTEM.DEFAULT.X", "SYSTEM.DEFAULT.X")
			next, err := objdef.AuthrecDef(objectType, profile, pick(auth.Principal, auth.Group), pick("joe", "JOE", "ops"))
			if err != nil {
				t.Fatal(err)
			}
			next.Set("AUTHLIST", pick("NONE", "DSP", "CHG", strings.Join(objdef.AuthsOf[objectType], attr.ListSep), strings.Join(objdef.AuthsOf[objectType], attr.ListSep)))
			old := host.records[next.Name]
			if host.records[next.Name] = next; old != nil && random.IntN(2) == 0 {
				delete(host.records, next.Name)
				next = nil
			}
			listings := host.listings
			ctl.RecordChanged(old, next)
			changed := ctl.records()
			if host.listings != listings && !strings.HasPrefix(profile, "SYSTEM.") {
				t.Fatalf("a change of profile %s has rebuilt the table", profile)
			}
			rebuilt := newRecordControl(t, host, directory).records()
			groups := []string{"ops"}
			for _, name := range []string{"joe", "ops"} {
				for _, entityType := range []string{auth.Principal, auth.Group} {
					groups = append(groups, auth.DirectoryEntity(entityType, name))
				}
			}
			for _, objectType := range types {
				for _, name := range []string{"A.B", "A.C", "A.B.C", "X.B", "C", "SYSTEM.DEFAULT.X"} {
					got, gotBy := changed.recs.Has(objectType, name, "joe", groups)
					want, wantBy := rebuilt.recs.Has(objectType, name, "joe", groups)
					slices.Sort(gotBy)
					slices.Sort(wantBy)
					if got != want || !slices.Equal(gotBy, wantBy) {
						t.Fatalf("seed %d, step %d, %s %s: %v by %q, want %v by %q", seed, step, objectType, name, got, gotBy, want, wantBy)
					}
				}
			}
		}
	}
}
