package standby

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const (
	activeFile  = "active.json"
	standbyFile = "standby.json"
	// recordSize is the size of both files, so that a takeover on a full disk only overwrites them.
	recordSize = 512
)

// Instance describes one process.
type Instance struct {
	Host  string `json:"host"`
	PID   int    `json:"pid"`
	Token string `json:"token"`           // unique to the process
	Final bool   `json:"final,omitempty"` // it is ending, and the standby is to end too
	// NotReady is why a standby could not take over. It is shortened to fit the record.
	NotReady string `json:"notReady,omitempty"`
}

// Host is the name by which instances know this machine.
func Host() string {
	name, _ := os.Hostname()
	return name
}

// Instances returns the running instances that were started to permit a standby. Either may be nil.
func Instances(dir string) (active, standby *Instance) {
	running := func(file string) *Instance {
		if held, _ := vfs.Locked(filepath.Join(dir, file)); held {
			if i, err := read(dir, file); err == nil && i.Token != "" {
				return &i
			}
		}
		return nil
	}
	return running(activeFile), running(standbyFile)
}

// RequireSuccessor returns ErrNoStandby or ErrNotReady unless a standby could take over.
func RequireSuccessor(dir string) error {
	switch _, waiting := Instances(dir); {
	case waiting == nil:
		return ErrNoStandby
	case waiting.NotReady != "":
		return fmt.Errorf("%w on %s: %s", ErrNotReady, waiting.Host, waiting.NotReady)
	}
	return nil
}

func read(dir, file string) (i Instance, err error) {
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err == nil {
		err = json.Unmarshal(text, &i)
	}
	return i, err
}

// write stores a record through the role's lock, so that it fails if the lock has expired. It syncs the file, so that other hosts see
// it. Whoever may enter the directory may read it.
func write(dir string, role io.Closer, i Instance) error {
	text, err := json.Marshal(i)
	for err == nil && len(text) > recordSize && i.NotReady != "" {
		i.NotReady = textwrap.Clip(i.NotReady, len(i.NotReady)-1)
		text, err = json.Marshal(i)
	}
	if err != nil {
		return err
	}
	f, err := vfs.LockedFile(role)
	if err != nil {
		return err
	}
	if info, err := f.Stat(); err == nil {
		_ = f.Chmod(info.Mode() | 0o044) // fails for another user's file
	}
	err = spare.Do(dir, func() error {
		_, err := f.WriteAt(append(text, bytes.Repeat([]byte{' '}, max(recordSize-len(text), 0))...), 0)
		return err
	})
	return errors.Join(err, f.Sync())
}
