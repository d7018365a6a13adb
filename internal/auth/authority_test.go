package auth

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Set and Delete find a generic profile by binary search, which needs one order for both spellings of the wildcard, ? and %.
func TestRevocationFindsEveryGenericProfile(t *testing.T) {
	var records []Record
	for _, first := range []string{"?", "%", "*", "A"} {
		for _, rest := range []string{"A", "B", "AB", "BA", "?", "%A", "?B", "*", ".**"} {
			if profile := first + rest; IsGenericProfile(profile) {
				records = append(records, Record{Type: "QUEUE", Profile: profile, EntityType: Principal, Entity: "joe", Auths: Put})
			}
		}
	}
	for name, revoke := range map[string]func(*Records, Record){
		"delete": (*Records).Delete,
		"replace": func(table *Records, record Record) {
			record.Auths = 0
			table.Set(record)
		},
	} {
		for seed := range uint64(50) {
			random := rand.New(rand.NewPCG(seed, 0))
			random.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
			table := NewRecords(records)
			for _, record := range records {
				revoke(table, record)
			}
			for _, queue := range []string{"XA", "XB", "XAB", "XBA", "XYA", "XYB", "XY", "X.Y"} {
				if have, by := table.Has("QUEUE", queue, "joe", nil); have != 0 {
					t.Fatalf("%s, seed %d: %s still has %v by %q", name, seed, queue, have, by)
				}
			}
		}
	}
}

func TestMostSpecificGenericProfileDecides(t *testing.T) {
	profiles := strings.Fields("** * A* A** A.* A.** A.B* A.B.** A.?.C A.%.* *.B **.C AB* A?.** A.B.C*")
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var records []Record
		for _, i := range random.Perm(len(profiles))[:6] {
			records = append(records, Record{Type: "QUEUE", Profile: profiles[i], EntityType: Principal, Entity: "joe", Auths: 1 << i})
		}
		table := NewRecords(records)
		slices.SortFunc(records, bySpecificity)
		for _, queue := range strings.Fields("A AB A.B A.B.C A.X.C AB.C X.B X.C X") {
			var want Auth
			if i := slices.IndexFunc(records, func(r Record) bool { return MatchProfile(r.Profile, queue) }); i >= 0 {
				want = records[i].Auths
			}
			if have, by := table.Has("QUEUE", queue, "joe", nil); have != want {
				t.Fatalf("seed %d: %s has %v by %q, want %v", seed, queue, have, by, want)
			}
		}
	}
}
