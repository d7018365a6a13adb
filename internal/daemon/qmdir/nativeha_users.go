package qmdir

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/qmgrd/qmgrd/internal/adminsock"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web"
)

// IsReplicated reports whether a queue manager is an instance of a replicated one, or is configured to become one.
func IsReplicated(dir string) bool {
	return hasReplicatedStore(dir) || stoppedInstance(dir) != nil
}

func ReadStoredUsers(file web.UserFile) (*auth.Users, error) {
	text, err := file.Read()
	if err != nil {
		return nil, err
	}
	return auth.ParseUsers(text)
}

func EditStoredUsers(file web.UserFile, edit func(*auth.Users) error) error {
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

// Read implements web.UserFile.
func (u activeUsers) Read() ([]byte, error) { return u.call(http.MethodGet, nil) }

// Replace implements web.UserFile.
func (u activeUsers) Replace(old, next []byte) error {
	body, err := json.Marshal(web.UsersChange{Old: old, New: next})
	if err == nil {
		_, err = u.call(http.MethodPost, body)
	}
	return err
}

func (u activeUsers) call(method string, body []byte) (file []byte, err error) {
	client := adminsock.New(paths.Socket(u.dataDir, u.qm))
	defer client.Close()
	resp, err := client.Do(context.Background(), adminsock.Request{Method: method, Path: "/qmgrd/users", Body: bytes.NewReader(body)})
	if adminsock.NotConnected(err) {
		return nil, fmt.Errorf("%w: %s is replicated; manage its users on the active instance", ErrNotRunning, u.qm)
	} else if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		err = json.NewDecoder(resp.Body).Decode(&file)
		return file, err
	}
	return nil, adminsock.ReadRefusal(resp)
}
