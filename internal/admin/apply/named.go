package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// spareNamedObjects keeps a prune from deleting what an object that it spares needs, such as the queue of an application's
// subscription. It follows every name that stays and that the scripts have not given, and reports each object that it spares.
func (s *Service) spareNamedObjects(id auth.Identity, comparison *diff.Comparison, t *targets, report *Report) error {
	compared, doomed := map[objectKey]bool{}, map[qmgr.Key][]*diff.Object{}
	var staying []survivor
	for i := range comparison.Objects {
		o := &comparison.Objects[i]
		compared[objectKey{o.Key, o.Group}] = true
		switch {
		case o.Live == nil, o.Whole && o.Expected != nil:
		case o.Expected == nil && t.of(o) == nil:
			doomed[o.Key] = append(doomed[o.Key], o)
		default:
			staying = append(staying, survivor{t.of(o), o.Mention})
		}
	}
	if len(doomed) == 0 {
		return nil
	}
	err := s.diffs.EachLive(id, func(k qmgr.Key, group bool, d *objdef.Def) {
		if !compared[objectKey{k, group}] {
			staying = append(staying, survivor{def: d})
		}
	})
	slices.SortFunc(staying, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(a.def.Kind, b.def.Kind), cmp.Compare(a.def.Name, b.def.Name))
	})
	for ; len(staying) > 0; staying = staying[1:] {
		h := staying[0]
		for keyword, k := range diff.References(h.def, s.manager.Name()) {
			if _, given := h.Named(keyword); given {
				continue
			}
			for _, o := range doomed[k] {
				note, cause := diff.Note{Place: o.Place, Command: titleOf(o.Live)}, fmt.Sprintf("%s names it in %s", titleOf(h.def), keyword)
				if o.Mentioned() {
					note.Messages = []string{"the files delete it, but " + cause}
					report.Warnings = append(report.Warnings, note)
					continue
				}
				note.Messages = []string{"it is not deleted, because " + cause}
				report.NotRun = append(report.NotRun, note)
				t.named[k], staying = true, append(staying, survivor{def: o.Live})
			}
			delete(doomed, k)
		}
	}
	return err
}

// survivor is an object that stays, with what the scripts say about it.
type survivor struct {
	def *objdef.Def
	diff.Mention
}

func titleOf(d *objdef.Def) string { return changelog.Title(string(d.Kind), changelog.NameOf(d)) }
