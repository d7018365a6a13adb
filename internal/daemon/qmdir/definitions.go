package qmdir

import (
	"errors"
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Definitions reads the definitions of a stopped queue manager. A damaged store can make it panic.
func Definitions(dataDir, qm string, classes []objdef.Class) (byClass map[objdef.Class][]*objdef.Def, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // state.db is mapped into memory
	byClass = map[objdef.Class][]*objdef.Def{}
	err = whileReadable(dataDir, qm, func(dir string) error {
		st, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
		if err != nil {
			return err
		}
		for _, class := range classes {
			byClass[class], err = catalog.Read(st, dir, class)
			if err != nil {
				break
			}
		}
		return errors.Join(err, st.Close(store.Preempt, nil))
	})
	return byClass, err
}
