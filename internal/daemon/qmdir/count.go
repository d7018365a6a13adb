package qmdir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// countLimit bounds the time for which counting delays the deletion of a large queue manager.
const countLimit = 3 * time.Second

// ownQueues are the name prefixes of the queues that hold a queue manager's own events, commands and state.
var ownQueues = []string{"SYSTEM.ADMIN.", "SYSTEM.CHANNEL.", "SYSTEM.CLUSTER.COMMAND.", "SYSTEM.CLUSTER.REPOSITORY.", "SYSTEM.HIERARCHY.",
	"SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ"}

// CountMessages returns the number of messages that a stopped queue manager stores, apart from those on ownQueues.
// It is meant for a process that deletes the queue manager and exits: after countLimit the store may still be open.
func CountMessages(dataDir, qm string) (count int, err error) {
	err = whileReadable(dataDir, qm, func(dir string) error {
		count, err = countWithin(countLimit, func() (int, error) { return countStored(dir) })
		return err
	})
	return count, err
}

// whileReadable calls read with the directory of a stopped queue manager, if this process may open its store.
func whileReadable(dataDir, qm string, read func(dir string) error) error {
	dir := paths.Dir(dataDir, qm)
	if os.Geteuid() == 0 && (ownedByUser(dir) || ownedByUser(filepath.Join(dir, "state.db"))) {
		return errors.New("root does not read another user's store")
	}
	return WhileStopped(dataDir, qm, func() error {
		if err := RefuseIfStandby(dir, qm); err != nil {
			return err
		}
		return read(dir)
	})
}

// ownedByUser reports whether a file exists and does not belong to root.
func ownedByUser(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	uid, _ := paths.Owner(info)
	return uid != 0
}

// countWithin abandons a count that takes too long, and turns its panic into an error.
func countWithin(limit time.Duration, count func() (int, error)) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var n int
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			cause := recover()
			if cause != nil {
				err = fmt.Errorf("the store is unreadable: %v", cause)
			}
			done <- err
		}()
		debug.SetPanicOnFault(true) // state.db is mapped into memory
		n, err = count()
	}()
	select {
	case err := <-done:
		return n, err
	case <-ctx.Done():
		return 0, fmt.Errorf("counting took more than %v", limit)
	}
}

func countStored(dir string) (int, error) {
	if _, err := os.Stat(filepath.Join(dir, "state.db")); errors.Is(err, os.ErrNotExist) { // an instance that has never started
		return 0, nil
	}
	st, err := store.Open(store.Options{Dir: dir, ReadOnly: true})
	if err != nil {
		return 0, err
	}
	count, err := countIn(st)
	return count, errors.Join(err, st.Close(store.Preempt, nil))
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
	err = st.Live(func(m store.Live) error {
		if counted[m.Q] {
			count++
		}
		return nil
	})
	return count, err
}
