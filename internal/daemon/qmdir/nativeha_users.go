package qmdir

import (
	"context"
	"errors"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// IsReplicated reports whether a queue manager is an instance of a replicated one, or is configured to become one.
func IsReplicated(dir string) bool {
	return hasReplicatedStore(dir) || stoppedInstance(dir) != nil
}

func ReadStoredUsers(file api.UserFile) (*auth.Users, error) {
	text, err := file.Read()
	if err != nil {
		return nil, err
	}
	return auth.ParseUsers(text)
}

func EditStoredUsers(file api.UserFile, edit func(*auth.Users) error) error {
	old, err := file.Read()
	if err != nil {
		return err
	}
	users, err := auth.ParseUsers(old)
	if err == nil {
		err = edit(users)
	}
	if err != nil {
		return err
	}
	return file.Replace(old, users.Format())
}

// activeUsers is the password file of a replicated queue manager, reached through the local instance's socket.
type activeUsers struct{ dataDir, qm string }

// Read implements api.UserFile.
func (u activeUsers) Read() ([]byte, error) {
	client := u.client()
	defer client.Close()
	file, err := client.Users(context.Background())
	return file, asFileError(err)
}

// Replace implements api.UserFile.
func (u activeUsers) Replace(old, next []byte) error {
	client := u.client()
	defer client.Close()
	return asFileError(client.ReplaceUsers(context.Background(), api.UsersChange{Old: old, New: next}))
}

func (u activeUsers) client() *api.Client {
	return api.NewClient(u.qm, adminsock.New(paths.Socket(u.dataDir, u.qm)), func(err error) error {
		if adminsock.NotConnected(err) {
			return fmt.Errorf("%w: %s is replicated; manage its users on the active instance", ErrNotRunning, u.qm)
		}
		return err
	})
}

// asFileError hides that a request failed, so that a command has the same exit code as with an unusable password file.
func asFileError(err error) error {
	if failure, ok := errors.AsType[*api.Failure](err); ok {
		return fmt.Errorf("%s%w", failure.ID, failure.Err)
	}
	return err
}
