package daemon

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

const (
	usersVariable  = "QMGRD_USERS_DIR"
	usersSecret    = "mqUsers"
	groupsSuffix   = ".groups"
	maxSecretUsers = 1000
)

// secretUsers are the users of a mounted secret: a file NAME holds a password, and NAME.groups the user's groups.
// They are never stored, so removing a file removes its user.
type secretUsers struct {
	mu     invariants.Mutex
	hashed map[[sha256.Size]byte]auth.User // by the content of the files, so that an unchanged user keeps its hash and its logins
}

// findSecret returns the path of a container's secret, or "" if it is not mounted.
func findSecret(name string) string {
	for _, dir := range containerSecrets {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// secretUsersDir returns "" if there is none.
func secretUsersDir() string { return cmp.Or(os.Getenv(usersVariable), findSecret(usersSecret)) }

func listSecretUsers(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("users secret: %w", err)
	}
	for _, file := range files {
		if name := file.Name(); name[0] != '.' && !strings.HasSuffix(name, groupsSuffix) { // Kubernetes keeps versions in hidden directories
			names = append(names, name)
		}
	}
	if len(names) > maxSecretUsers {
		return nil, fmt.Errorf("%s has more than %d users", dir, maxSecretUsers)
	}
	return names, nil
}

// addTo adds the users to a table that is not yet in use. They replace stored users of the same name.
func (s *secretUsers) addTo(users *auth.Users, log *changelog.Log) error {
	dir := secretUsersDir()
	if dir == "" {
		s.replace(map[[sha256.Size]byte]auth.User{}, dir, log)
		return nil
	}
	names, err := listSecretUsers(dir)
	if err != nil {
		return err
	}
	previous := s.previous()
	current := map[[sha256.Size]byte]auth.User{}
	for _, name := range names {
		password, groups, err := readSecretUser(filepath.Join(dir, name))
		key := sha256.Sum256(fmt.Appendf(nil, "%q", append([]string{name, password}, groups...)))
		if known, ok := previous[key]; ok && err == nil {
			users.Add(known)
		} else if err == nil {
			err = users.Set(name, password, groups)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
		}
		current[key], _ = users.Find(name)
	}
	s.replace(current, dir, log)
	return nil
}

// replace makes the users the current ones, and records how they differ from the previous ones.
func (s *secretUsers) replace(current map[[sha256.Size]byte]auth.User, dir string, log *changelog.Log) {
	s.mu.Lock()
	previous := s.hashed
	s.hashed = current
	s.mu.Unlock()
	by := changelog.Actor{User: "unknown", Origin: "mounted secret", Application: dir}
	before, after := slices.Collect(maps.Values(previous)), slices.Collect(maps.Values(current))
	if previous == nil { // the queue manager is starting
		before = log.RecordedUsers(by.Origin, after)
	}
	log.Record(by, changelog.OfUsers(before, after)...)
}

func (s *secretUsers) previous() map[[sha256.Size]byte]auth.User {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hashed
}

func readSecretUser(path string) (password string, groups []string, err error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return "", nil, err
	}
	if password, err = textfile.FirstLine([]byte(text)); err != nil {
		return "", nil, err
	}
	if text, err = textfile.ReadFile(path + groupsSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	return password, strings.FieldsFunc(text, func(r rune) bool { return r == ',' || textfile.IsSpace(r) }), nil
}
