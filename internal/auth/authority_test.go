package auth

import (
	"math/rand/v2"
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
