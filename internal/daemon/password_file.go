package daemon

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/auth"
)

// passwordFile implements web.PasswordFile.
type passwordFile struct{ s *security }

func (f passwordFile) Read() (*auth.Users, error) { return f.s.readUsers() }

// Edit refuses a user of a mounted secret, because the secret would override the change.
func (f passwordFile) Edit(name string, edit func(*auth.Users) error) error {
	for _, user := range f.s.secretUsers.previous() {
		if user.Name == name {
			return errors.New("a mounted secret defines this user; change the secret instead")
		}
	}
	if err := f.s.storeUsers(edit); err != nil {
		return err
	}
	f.s.reloadUsers()
	return nil
}
