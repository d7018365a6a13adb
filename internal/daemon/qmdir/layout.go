package qmdir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/version"
)

// Errors that the commands turn into exit codes.
var (
	ErrExists     = errors.New("the queue manager already exists")
	ErrNoSuch     = errors.New("the queue manager does not exist")
	ErrBadName    = errors.New("the name is not allowed")
	ErrRunning    = errors.New("the queue manager is running")
	ErrNotRunning = errors.New("the queue manager is not running")
	// ErrStore: the store refused to accept more work while the manager ran.
	ErrStore = errors.New("the store failed")
)

// NoSuchError is ErrNoSuch for a name and a data directory.
type NoSuchError struct{ Name, Dir string }

func (e *NoSuchError) Error() string { return fmt.Sprintf("%v: %s in %s", ErrNoSuch, e.Name, e.Dir) }
func (e *NoSuchError) Unwrap() error { return ErrNoSuch }

// AdvisedError is an error with advice to create or start the queue manager, which not every command wants to give.
type AdvisedError struct {
	Err    error
	Advice string
}

func (e *AdvisedError) Error() string { return e.Err.Error() + "; " + e.Advice }
func (e *AdvisedError) Unwrap() error { return e.Err }

const (
	LockName  = "lock"
	StateName = "qmstatus.json"
	ErrorsDir = "errors"
)

// State is qmstatus.json: what the last process that held the lock said of itself.
type State struct {
	Status string `json:"status"`
	PID    int    `json:"pid"`
	// Ending is the status from when the process closes its socket. Status stays Running, which every release reads as a crash
	// once the lock is free.
	Ending string `json:"ending,omitempty"`
	// LossAt is when a stop last failed to save NPMCLASS(HIGH) messages, in Unix nanoseconds. WriteState carries it over, because
	// the next process may start before a waiting stop has read it.
	LossAt int64 `json:"lossAt,omitempty"`
	// Discarded is the number of nonpersistent messages that the stop has discarded, as the log reports them.
	Discarded int64 `json:"discarded,omitempty"`
	// Release is the version.Number of the last program that created, restored or ran the queue manager. WriteState carries it over,
	// so that a failed start leaves it. Releases up to 0.9.0 remove it.
	Release int32 `json:"release,omitempty"`
}

// OfThisRelease returns the state with this program as its Release.
func (s State) OfThisRelease() State {
	s.Release = max(1, version.Number(version.Version)) // a build may have a version that is no release number
	return s
}

// AwaitsUpgrade reports whether a release up to 0.9.0 was the last to run a queue manager to its end.
func AwaitsUpgrade(dir string) bool {
	s, err := readState(dir)
	return err == nil && s.Release == 0
}

// DiscardedAtStop returns how many nonpersistent messages the last stop has discarded. It is 0 once the queue manager has started again.
func DiscardedAtStop(dataDir, qm string) int64 {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return 0
	}
	s, _ := readState(dir) // a file that cannot be read records none
	return s.Discarded
}

func readState(dir string) (State, error) {
	var s State
	b, err := os.ReadFile(filepath.Join(dir, StateName))
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(b, &s)
}

// stateSize is what each write of qmstatus.json overwrites, so that a full disk does not keep a manager from saying how it ended.
const stateSize = 128

// WriteState overwrites qmstatus.json. It is not synced: what it says of a machine that lost power is not asked for,
// and half of it reads as a crash.
func WriteState(dir string, s State) error {
	previous, _ := readState(dir) // a new queue manager has none
	s.LossAt, s.Release = cmp.Or(s.LossAt, previous.LossAt), cmp.Or(s.Release, previous.Release)
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	b = append(b, bytes.Repeat([]byte{' '}, max(0, stateSize-1-len(b)))...)
	b = append(b, '\n')
	f, err := os.OpenFile(filepath.Join(dir, StateName), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(b, 0)
	return errors.Join(err, f.Close())
}

// stateBlock is too long for btrfs to keep in its metadata, where each write needs new space.
const stateBlock = 4096

// ReserveState replaces a short qmstatus.json by one that btrfs too can overwrite on a full volume. After an error the old one stays.
func ReserveState(dir string) error {
	path := filepath.Join(dir, StateName)
	state, err := os.ReadFile(path)
	if err != nil || len(state) >= stateBlock && !vfs.CopiesOnWrite(path) {
		return err
	}
	next := path + ".new"
	_ = os.Remove(next) // left by a crash; otherwise the open fails
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return err
	}
	defer os.Remove(next)
	err = vfs.DisableCopyOnWrite(next)
	if err == nil {
		_, err = f.Write(append(state, bytes.Repeat([]byte{' '}, max(0, stateBlock-len(state)))...))
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(next, path)
}

// Find returns the folder of a manager that exists.
func Find(dataDir, qm string) (string, error) {
	if err := paths.ValidName(qm); err != nil {
		return "", fmt.Errorf("%w: %v", ErrBadName, err)
	}
	if err := checkLink(dataDir, qm); err != nil {
		return "", err
	}
	dir := paths.Dir(dataDir, qm)
	_, err := os.Stat(filepath.Join(dir, config.FileName))
	switch {
	case err == nil:
		return dir, nil
	case errors.Is(err, fs.ErrNotExist):
		return "", &AdvisedError{Err: &NoSuchError{qm, dataDir}, Advice: "create it with qmgrd create " + qm}
	case errors.Is(err, fs.ErrPermission):
		return "", fmt.Errorf("%w: run the command as root, as the user of queue manager %s, or as a member of its administrators' "+
			"group (qm.ini)", err, qm)
	default:
		return "", err
	}
}

// Lock takes the manager's lock for this process.
func Lock(dir, qm string) (io.Closer, error) {
	c, err := spare.Use(dir, func() (io.Closer, error) { return vfs.OS().Lock(filepath.Join(dir, LockName)) })
	if errors.Is(err, vfs.ErrLocked) {
		who := ""
		if s, err := readState(dir); err == nil && s.PID > 0 {
			who = fmt.Sprintf(" (process %d)", s.PID)
		}
		return nil, fmt.Errorf("%w: %s%s holds %s", ErrRunning, qm, who, dir)
	}
	if err == nil && os.Geteuid() == 0 {
		returnToOwner(dir, LockName)
	}
	if err == nil {
		recordCrash(dir)
	}
	return c, err
}

// recordCrash replaces the state of a process that was killed, so that it is not taken for that of the lock's new holder.
func recordCrash(dir string) {
	if left, err := readState(dir); err == nil && left.Status == lifecycle.StatusRunning {
		_ = WriteState(dir, State{Status: lifecycle.StatusEndedCrashed}) // fails on a read-only volume
	}
}

// Locked reports whether some process holds the manager's lock.
func Locked(dir string) (bool, error) { return vfs.Locked(filepath.Join(dir, LockName)) }

// Delete removes a stopped manager and everything it kept.
func Delete(dataDir, qm string) error {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return err
	}
	l, err := Lock(dir, qm)
	if err != nil {
		return err
	}
	defer l.Close()
	if err := RefuseIfStandby(dir, qm); err != nil {
		return err
	}
	socket := paths.LocalSocket(dataDir, qm) // a process that was killed leaves it beside the directory
	if info, err := os.Lstat(socket); err == nil && info.Mode().Type() == os.ModeSocket {
		_ = os.Remove(socket) // it is harmless if it stays
	}
	if paths.DataPath(dataDir, qm) != "" {
		return deleteLinked(dataDir, qm)
	}
	// Under another name first: a removal that is cut short leaves no half manager.
	gone := filepath.Join(dataDir, fmt.Sprintf("%s%s-%d", deletePrefix, paths.Folder(qm), os.Getpid()))
	if err := os.Rename(dir, gone); err != nil {
		return err
	}
	if err := vfs.OS().SyncDir(dataDir); err != nil {
		return err
	}
	sweep(dataDir)
	return os.RemoveAll(gone)
}

// Prefixes of folders under way: a manager that is being made, and one that is being removed.
const (
	createPrefix = ".create-"
	deletePrefix = ".delete-"
	// sweepAfter is the age of a .create- folder that nobody can be working on any more.
	sweepAfter = time.Hour
)

// sweep removes what a creation or removal that was cut short has left. That it cannot is no failure of what calls it.
func sweep(dataDir string) {
	names, err := vfs.OS().List(dataDir)
	if err != nil {
		return
	}
	for _, n := range names {
		dir := filepath.Join(dataDir, n)
		switch {
		case strings.HasPrefix(n, deletePrefix):
		case strings.HasPrefix(n, createPrefix):
			if st, err := os.Lstat(dir); err != nil || clock.Real().Now().Sub(st.ModTime()) < sweepAfter {
				continue
			}
		default:
			continue
		}
		_ = os.RemoveAll(dir)
	}
}

func StoreOptions(dir string, cfg config.Config) store.Options {
	o := store.Options{Dir: dir, FS: vfs.OS(), SegmentSize: cfg.SegmentSize, Namer: qmgr.StoreNames{},
		MemoryLimit: cmp.Or(cfg.MemoryLimit, min(64<<20, membudget.Limit()/4))}
	if !cfg.NoFastPaths {
		o.JoinDelay = 200 * time.Microsecond
	}
	return o
}

// WhileStopped runs do if the queue manager is stopped, and keeps it from starting meanwhile.
func WhileStopped(dataDir, name string, do func() error) error {
	dir, err := Find(dataDir, name)
	if err != nil {
		return err
	}
	held, err := Lock(dir, name)
	if err != nil {
		return err
	}
	defer held.Close()
	return do()
}
