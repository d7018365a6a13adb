package diff

import (
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// Exports of release 0.4.0 and earlier; see export.Header.Legacy.

// legacyBatchSize is the BATCHSZ that those releases gave the default channels. An upgrade keeps it.
const legacyBatchSize = "50"

// useLegacyDefaults gives the baseline the former defaults that the queue manager still has.
func useLegacyDefaults(baseline map[qmgr.Key]*objdef.Def, live map[objectKey]*objdef.Def) {
	for k, d := range baseline {
		if current := live[objectKey{Key: k}]; current != nil && current.Kind == d.Kind && current.Get("BATCHSZ") == legacyBatchSize {
			baseline[k] = d.Clone()
			baseline[k].Set("BATCHSZ", legacyBatchSize)
		}
	}
}

// keepLoggedDrift removes from expected the objects that may already have differed when a legacy export was saved, and warns of them.
// The change log is younger than any such export, so an object with an entry has changed since.
func (t *trial) keepLoggedDrift(expected *trial, log *changelog.Log) {
	page, err := log.Read(changelog.Query{Limit: changelog.MaxEntries})
	if err != nil {
		t.report.Warnings = append(t.report.Warnings, Note{Command: "the change log", Messages: []string{err.Error()}})
	}
	logged := map[string]bool{}
	for _, e := range page.Entries {
		if e.Action != changelog.Discard {
			logged[changelog.Title(e.Type, e.Name)] = true
		}
	}
	expected.order = slices.DeleteFunc(expected.order, func(e *history) bool {
		if e.after == nil {
			return false
		}
		changes := expected.describe(e)
		if len(changes) == 0 {
			return false
		}
		c := changes[len(changes)-1]
		if logged[changelog.Title(c.Type, c.Name)] {
			return false
		}
		if h := t.objects[e.key]; h == nil || h.after == nil || h.after.Kind != e.after.Kind || c.separates(h.after, e.after) {
			t.report.Warnings = append(t.report.Warnings, Note{e.place, c.title(), c.doubts()})
		}
		return true
	})
}

// separates reports whether two definitions of one kind differ in an attribute of the change.
func (c *Change) separates(a, b *objdef.Def) bool {
	return c.Action == Alter && slices.ContainsFunc(c.Attributes, func(x Attribute) bool { return a.Get(x.Name) != b.Get(x.Name) })
}

func (c *Change) doubts() (lines []string) {
	const advice = "an earlier release's export does not show whether this is new; check it, and save a new export"
	if c.Action != Alter {
		return []string{"does not exist", advice}
	}
	for _, a := range c.Attributes {
		lines = append(lines, fmt.Sprintf("has %s(%s) instead of %[1]s(%[3]s)", a.Name, a.Old, a.New))
	}
	return append(lines, advice)
}
