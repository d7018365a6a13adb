package qmgr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/store"
)

// metaSystemObjects is the key in store.TableMeta of the names of the SYSTEM objects that have been created once.
const metaSystemObjects = "system-objects"

// upgradeObjects returns the SYSTEM objects that an older queue manager gains: the queues and namelists that features
// depend on. Channels are left out because operators delete them for security.
func upgradeObjects() []attr.SystemObject {
	return slices.DeleteFunc(slices.Clone(attr.SystemObjects()), func(s attr.SystemObject) bool {
		class := objdef.ClassOf(s.Kind)
		return s.QSG || class != ClassQueue && class != ClassNamelist
	})
}

func recordSystemObjects(tx *store.Tx) {
	var names []string
	for _, s := range upgradeObjects() {
		names = append(names, s.Name)
	}
	tx.Set(store.TableMeta, []byte(metaSystemObjects), []byte(strings.Join(names, " ")))
}

// addSystemObjects creates the SYSTEM objects that data from an earlier version lacks. It does so once per object, so a
// later DELETE lasts.
func (m *Manager) addSystemObjects(ctx context.Context) error {
	record, err := m.opt.Store.Get(store.TableMeta, []byte(metaSystemObjects))
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return err
	}
	known := strings.Fields(string(record))
	fresh := slices.DeleteFunc(upgradeObjects(), func(s attr.SystemObject) bool { return slices.Contains(known, s.Name) })
	if len(fresh) == 0 {
		return nil
	}
	for _, s := range fresh {
		if err := m.addSystemObject(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	var tx store.Tx
	recordSystemObjects(&tx)
	return m.opt.Store.Submit(&tx).Wait(ctx)
}

func (m *Manager) addSystemObject(ctx context.Context, s attr.SystemObject) error {
	class := objdef.ClassOf(s.Kind)
	if m.Lookup(class, s.Name) != nil {
		return nil
	}
	d, err := objdef.SystemDef(s)
	if err != nil {
		return err
	}
	d.StampCreated(m.opt.Clock.Now())
	change := m.catalog.Begin()
	defer change.End()
	objects, err := change.Latch(ctx, Key{Class: class, Name: s.Name})
	if err != nil {
		return err
	}
	m.attribute(ctx, change, auth.Identity{})
	change.Put(objects[0], d)
	if err := change.Commit(ctx); err != nil {
		return err
	}
	m.opt.Log.Info().Str("object", s.Name).Msgf("created the missing object %s", s.Name)
	return nil
}
