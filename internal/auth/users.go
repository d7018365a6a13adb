package auth

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"

	"golang.org/x/crypto/argon2"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// Cost of a password's hash: the lower of the two settings that OWASP gives for Argon2id, so that many clients can
// connect. maxHashing bounds how many are computed at a time, and with that their memory.
const (
	hashTime    = 2
	hashMemory  = 19 << 10 // KiB
	hashThreads = 1
	hashLen     = 32
	saltLen     = 16
	maxHashing  = 2

	// Bounds of what a users file may ask for.
	maxHashTime   = 16
	maxHashMemory = 1 << 20

	// MaxUser bounds the name of a new user: what MQMD.UserIdentifier holds.
	MaxUser = 12
	// MaxPassword bounds a password, MinPassword a new one.
	MaxPassword = 256
	MinPassword = 8
)

// usersHead is the first line of a users file.
const usersHead = "# qmgrd users: name:hash:groups - managed by qmgrd user; passwords are hashed"

// deletedPrefix begins the line of a deleted user. Earlier releases read it as a comment.
const deletedPrefix = "# deleted: "

// User is one line of the users file.
type User struct {
	Name   string
	Groups []string
	hash   string
}

// Users is the password file of a queue manager. The table does not change once it is in use; Check may be called by many.
type Users struct {
	byName  map[string]*User
	deleted map[string]bool // their authority records may remain, so no client may assert them
	lines   []fileLine      // of the file that was read, without usersHead and the lines of deleted users
	checker *checker
}

// fileLine is what Format keeps of a line of the users file.
type fileLine struct {
	user    string // blank for a comment line or an empty one
	comment string
}

// NewUsers makes an empty table.
func NewUsers() *Users {
	return &Users{byName: map[string]*User{}, deleted: map[string]bool{}, checker: newChecker()}
}

// Succeed prepares a table to replace another: the two share the limit on hashes, and unchanged passwords stay cached.
func (u *Users) Succeed(previous *Users) { u.checker = previous.checker }

// Equal reports whether two tables have the same users, passwords and groups.
func (u *Users) Equal(other *Users) bool {
	return maps.Equal(u.deleted, other.deleted) &&
		maps.EqualFunc(u.byName, other.byName, func(a, b *User) bool { return a.Version() == b.Version() })
}

// ParseUsers reads a users file.
func ParseUsers(file []byte) (*Users, error) {
	u := NewUsers()
	for i, line := range slices.Collect(strings.Lines(textfile.DecodeLegacy(file))) {
		text := trimBlanks(line)
		if name, isDeleted := strings.CutPrefix(text, deletedPrefix); isDeleted {
			u.deleted[name] = true
			continue
		}
		if text == usersHead {
			continue
		}
		if text == "" || text[0] == '#' {
			u.lines = append(u.lines, fileLine{comment: text})
			continue
		}
		f := splitTrimmed(trailingComment.ReplaceAllString(text, ""), ":")
		if len(f) != 3 {
			return nil, fmt.Errorf("line %d is not name:hash:groups", i+1)
		}
		if err := ValidUser(f[0]); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if _, _, err := parseHash(f[1]); err != nil {
			return nil, fmt.Errorf("line %d: user %s: %w", i+1, f[0], err)
		}
		groups := slices.DeleteFunc(splitTrimmed(f[2], ","), func(g string) bool { return g == "" })
		u.byName[f[0]] = &User{Name: f[0], hash: f[1], Groups: groups}
		u.lines = append(u.lines, fileLine{user: f[0], comment: trailingComment.FindString(text)})
	}
	return u, nil
}

var trailingComment = regexp.MustCompile(`[\s\p{Zs}]#.*`)

func trimBlanks(s string) string { return strings.TrimFunc(s, textfile.IsSpace) }

func splitTrimmed(s, separator string) []string {
	parts := strings.Split(s, separator)
	for i, part := range parts {
		parts[i] = trimBlanks(part)
	}
	return parts
}

// Format writes a users file. It keeps the order and the comments of the file that was read, and appends the new users by name.
func (u *Users) Format() []byte {
	var b bytes.Buffer
	fmt.Fprintln(&b, usersHead)
	unwritten := maps.Clone(u.byName)
	write := func(w *User, comment string) {
		fmt.Fprintf(&b, "%s:%s:%s%s\n", w.Name, w.hash, strings.Join(w.Groups, ","), comment)
		delete(unwritten, w.Name)
	}
	for _, line := range u.lines {
		switch w := unwritten[line.user]; {
		case line.user == "":
			fmt.Fprintln(&b, line.comment)
		case w != nil:
			write(w, line.comment)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unwritten)) {
		write(u.byName[name], "")
	}
	for _, name := range slices.Sorted(maps.Keys(u.deleted)) {
		if u.WasDeleted(name) {
			fmt.Fprintln(&b, deletedPrefix+name)
		}
	}
	return b.Bytes()
}

// List returns the users by name.
func (u *Users) List() []User {
	out := make([]User, 0, len(u.byName))
	for _, w := range u.byName {
		out = append(out, *w)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// Set adds a user or replaces one. Not on a table in use.
func (u *Users) Set(name, password string, groups []string) error {
	return u.set(name, password, groups, MinPassword)
}

// SetForDevelopment is Set, but accepts a short password.
func (u *Users) SetForDevelopment(name, password string, groups []string) error {
	return u.set(name, password, groups, 1)
}

// Add adds a user of another table. Not on a table in use.
func (u *Users) Add(user User) { u.byName[user.Name] = &user }

func (u *Users) set(name, password string, groups []string, minLength int) error {
	if err := ValidUser(name); err != nil {
		return err
	}
	switch {
	case len(name) > MaxUser:
		return fmt.Errorf("user %s: a user name can have at most %d characters, the limit of the message descriptor", name, MaxUser)
	case name == "UNKNOWN":
		return fmt.Errorf("UNKNOWN is reserved: messages use it in place of user names that are too long")
	}
	for _, g := range groups {
		if err := ValidUser(g); err != nil {
			return fmt.Errorf("group: %w", err)
		}
	}
	switch {
	case len(password) < minLength:
		return fmt.Errorf("a password must have at least %d characters", minLength)
	case len(password) > MaxPassword:
		return fmt.Errorf("a password can have at most %d bytes", MaxPassword)
	}
	hash, err := newHash(password)
	if err != nil {
		return err
	}
	groups = slices.Clone(groups)
	sort.Strings(groups)
	u.byName[name] = &User{Name: name, Groups: slices.Compact(groups), hash: hash}
	return nil
}

// Delete removes a user; false when there is none. Not on a table in use.
func (u *Users) Delete(name string) bool {
	_, ok := u.byName[name]
	if ok {
		delete(u.byName, name)
		u.deleted[name] = true
	}
	return ok
}

// WasDeleted reports whether a user has been deleted, and not added again.
func (u *Users) WasDeleted(name string) bool { return u.deleted[name] && u.byName[name] == nil }

// Find returns a user.
func (u *Users) Find(name string) (User, bool) {
	w, ok := u.byName[name]
	if !ok {
		return User{}, false
	}
	return *w, true
}

// ValidUser checks the characters of a user or group name.
func ValidUser(name string) error {
	if name == "" || len(name) > 64 {
		return fmt.Errorf("a name of 1 to 64 characters is required")
	}
	for _, c := range name {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', strings.ContainsRune("._-@$", c):
		default:
			return fmt.Errorf("name %.64q: only letters, digits and . _ - @ $ are allowed", name)
		}
	}
	return nil
}

// newHash is in the PHC string format.
func newHash(password string) (string, error) {
	salt := make([]byte, saltLen)
	if _, err := rand.Read(salt); err != nil {
		return "", err
	}
	sum := argon2.IDKey([]byte(password), salt, hashTime, hashMemory, hashThreads, hashLen)
	e := base64.RawStdEncoding
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, hashMemory, hashTime, hashThreads,
		e.EncodeToString(salt), e.EncodeToString(sum)), nil
}

type hashCost struct {
	memory, time uint32
	threads      uint8
	salt         []byte
}

func parseHash(s string) (c hashCost, sum []byte, err error) {
	f := strings.Split(s, "$")
	if len(f) != 6 || f[0] != "" || f[1] != "argon2id" || f[2] != fmt.Sprintf("v=%d", argon2.Version) {
		return c, nil, fmt.Errorf("the hash is not of the form $argon2id$v=%d$...; reset the password with qmgrd user add", argon2.Version)
	}
	if _, err := fmt.Sscanf(f[3], "m=%d,t=%d,p=%d", &c.memory, &c.time, &c.threads); err != nil {
		return c, nil, fmt.Errorf("the cost %.40q of the hash cannot be read", f[3])
	}
	if c.memory < 8 || c.memory > maxHashMemory || c.time < 1 || c.time > maxHashTime || c.threads < 1 {
		return c, nil, fmt.Errorf("the cost %s of the hash is out of range", f[3])
	}
	if c.salt, err = base64.RawStdEncoding.DecodeString(f[4]); err == nil {
		sum, err = base64.RawStdEncoding.DecodeString(f[5])
	}
	if err != nil || len(sum) < 16 || len(c.salt) < 8 {
		return c, nil, fmt.Errorf("the hash is damaged")
	}
	return c, sum, nil
}

// SameHash reports whether the password has not been set between two versions of a user.
func (u User) SameHash(other User) bool { return u.hash == other.hash }
