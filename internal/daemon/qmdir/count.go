package qmdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// countLimit bounds the time for which counting delays the deletion of a large queue manager.
const countLimit = 10 * time.Second

// ownQueues are the name prefixes of the queues that hold a queue manager's own events, commands and state.
var ownQueues = []string{"SYSTEM.ADMIN.", "SYSTEM.CHANNEL.", "SYSTEM.CLUSTER.COMMAND.", "SYSTEM.CLUSTER.REPOSITORY.", "SYSTEM.HIERARCHY.",
	"SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ"}

// CountMessages returns the number of messages that a stopped queue manager stores, apart from those on ownQueues.
func CountMessages(dataDir, qm string) (count int, err error) {
	dir := paths.Dir(dataDir, qm)
	err = WhileStopped(dataDir, qm, func() error {
		if err := RefuseIfStandby(dir, qm); err != nil {
			return err
		}
		if _, err := os.Stat(filepath.Join(dir, "state.db")); errors.Is(err, os.ErrNotExist) { // an instance that has never started
			return nil
		}
		if info, err := os.Stat(filepath.Join(dir, "kept")); err == nil && info.Size() > membudget.Limit()/4 {
			return errors.New("the saved NPMCLASS(HIGH) messages need too much memory") // a read-only store cannot spill them
		}
		st, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
		if err != nil {
			return err
		}
		count, err = countIn(st)
		return errors.Join(err, st.Close(store.Preempt, nil))
	})
	return count, err
}

func countIn(st store.Store) (count int, err error) {
	counted := map[store.QID]bool{}
	err = st.Range(store.TableObjects, nil, nil, func(key, value []byte) error {
		if id, name := (qmgr.StoreNames{}).Queue(key, value); id != 0 {
			counted[id] = !slices.ContainsFunc(ownQueues, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	deadline := clock.Real().Now().Add(countLimit)
	err = st.Live(func(m store.Live) error {
		if counted[m.Q] {
			count++
		}
		if clock.Real().Now().After(deadline) {
			return fmt.Errorf("counting stopped at %d, after %v", count, countLimit)
		}
		return nil
	})
	return count, err
}
