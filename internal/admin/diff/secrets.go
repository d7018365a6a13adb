package diff

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// A user who is not an administrator could test guesses by comparing them. So that user's trial gets only redacted definitions, and
// its report leaves out the secrets.

// differences lists the attributes that differ, as far as the user may know.
func (t *trial) differences(before, after *objdef.Def) []Attribute {
	list := differences(before, after)
	if !t.redacted {
		return list
	}
	d := cmp.Or(before, after)
	return slices.DeleteFunc(list, func(a Attribute) bool {
		i, _ := d.Schema.Index(a.Name)
		return executor.IsSecret(&d.Schema.Attrs[i])
	})
}

// uncompared returns a warning for each secret of a command that the trial does not compare.
func (t *trial) uncompared(c *attr.Command) (warnings []string) {
	for _, p := range c.Params {
		if t.redacted && executor.IsSecret(p.Attr) && !objdef.Blank(p.Val) {
			warnings = append(warnings, p.Attr.Name+" is compared only for an administrator")
		}
	}
	return warnings
}
