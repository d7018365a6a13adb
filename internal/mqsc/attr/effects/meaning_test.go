package effects

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

func TestEveryWorkingAttributeHasAMeaning(t *testing.T) {
	tab, missing := load(t), map[string]bool{}
	for _, k := range attr.Kinds() {
		s, _ := attr.SchemaOf(k)
		for i := range s.Attrs {
			a := &s.Attrs[i]
			e, _ := tab.Of(k, a)
			switch sentence, _ := attr.Meaning(k, a); {
			case sentence == "" && slices.Contains([]State{Works, Partly, Refuses, Client, Status}, e.State):
				missing[attr.Family(k)+" "+a.Name] = true
			case sentence != "" && (e.State == Stored) != (sentence == attr.StoredOnly):
				t.Errorf("%s %s is %s, but means %q", k, a.Name, e.State, sentence)
			}
		}
	}
	for row := range missing {
		t.Errorf("meanings.tsv needs a row for %s", row)
	}
}
