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
// If the secret is unusable, it adds those of the last good one, and returns the error.
func (s *secretUsers) addTo(users *auth.Users, log *changelog.Log) error {
	dir := secretUsersDir()
	current, err := s.read(dir)
	if err == nil {
		s.replace(current, dir, log)
	}
	for _, user := range s.previous() {
		users.Add(user)
	}
	return err
}

// read hashes only the passwords that have changed, and only once it has read all files, because such a failure is retried.
func (s *secretUsers) read(dir string) (map[[sha256.Size]byte]auth.User, error) {
	current := map[[sha256.Size]byte]auth.User{}
	if dir == "" {
		return current, nil
	}
	names, err := listSecretUsers(dir)
	if err != nil {
		return nil, err
	}
	passwords, groups := make([]string, len(names)), make([][]string, len(names))
	for i, name := range names {
		passwords[i], groups[i], err = readSecretUser(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
		}
	}
	previous, hashed := s.previous(), auth.NewUsers()
	for i, name := range names {
		key := sha256.Sum256(fmt.Appendf(nil, "%q", append([]string{name, passwords[i]}, groups[i]...)))
		user, known := previous[key]
		if !known {
			if err := hashed.Set(name, passwords[i], groups[i]); err != nil {
				return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
			}
			user, _ = hashed.Find(name)
		}
		current[key] = user
	}
	return current, nil
}

// secretUserFiles lists the files that read would open.
func secretUserFiles() (files []string) {
	dir := secretUsersDir()
	if dir == "" {
		return nil
	}
	names, err := listSecretUsers(dir)
	if err != nil {
		return []string{dir}
	}
	for _, name := range names {
		files = append(files, filepath.Join(dir, name), filepath.Join(dir, name+groupsSuffix))
	}
	return files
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
	text, err := textfile.ReadLegacyFile(path)
	if err != nil {
		return "", nil, err
	}
	if password, err = textfile.FirstLine([]byte(text)); err != nil {
		return "", nil, err
	}
	if text, err = textfile.ReadLegacyFile(path + groupsSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	return password, strings.FieldsFunc(text, func(r rune) bool { return r == ',' || textfile.IsSpace(r) }), nil
}
