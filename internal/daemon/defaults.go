package daemon

import (
	"bytes"
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// resetDefaults re-creates missing SYSTEM objects and resets the attributes of the others. Messages are kept.
func (up *startup) resetDefaults(ctx context.Context) error {
	var text bytes.Buffer
	for _, o := range attr.SystemObjects() {
		if o.QSG || o.Kind == "CHLAUTH" || o.Kind == "QMGR" || o.Kind == "SUB" {
			continue
		}
		def, err := objdef.SystemDef(o)
		if err != nil {
			return err
		}
		var items []attr.Item
		for i := range def.Schema.Attrs {
			a := &def.Schema.Attrs[i]
			if v := def.Val(i); v != "" || a.Type == attr.TName || a.Type == attr.TString || a.IsList() {
				items = append(items, attr.Item{Key: a.Name, Val: v, Attr: a})
			}
		}
		if err := mqsc.FormatDefine(&text, o.Kind, o.Name, items, mqsc.FormatOptions{Replace: true}); err != nil {
			return err
		}
	}
	s := &script{startup: up, name: "default objects", id: auth.System(up.opt.Name)}
	return s.run(ctx, &text)
}
