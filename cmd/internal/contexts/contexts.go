// Package contexts stores how to reach queue managers on other machines, and connects to them. A context has a file of its own,
// with an HTTPS address and the names of credentials, but no secret. qmgrd and runmqsc select one with @NAME, and in no other way.
package contexts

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
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/variables"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Context is the content of one file. Its members are named after the flags of qmgrd context add.
type Context struct {
	Name         string `json:"-"`
	URL          string `json:"url"`
	QMgr         string `json:"qmgr"`
	User         string `json:"user,omitempty"`
	PasswordFile string `json:"password-file,omitempty"`
	Fingerprint  string `json:"fingerprint,omitempty"`
	TLS
	Vars variables.Values `json:"vars,omitempty"`
}

const (
	extension   = ".json"
	maxFileSize = 64 << 10
)

// Selects reports whether an argument names a context. No queue manager's name has an @.
func Selects(arg string) bool { return strings.HasPrefix(arg, "@") }

var validName = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,47}$`)

func directory() (string, error) {
	base := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(base) {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("contexts are stored in the home directory: %w", err)
		}
		base = filepath.Join(home, ".config")
	}
	return filepath.Join(base, "qmgrd", "contexts"), nil
}

// fileOf returns the file of a context. Here and below, a name may have its @.
func fileOf(name string) (string, error) {
	if SelectsSeveral(name) {
		return "", errors.New("only runmqsc and qmgrd status, diff, apply, log and history take several contexts")
	}
	name = strings.TrimPrefix(name, "@")
	if !validName().MatchString(name) {
		return "", fmt.Errorf("context name %.60q: use up to 48 letters, digits, dots, hyphens and underscores, "+
			"beginning with a letter or digit", name)
	}
	dir, err := directory()
	return filepath.Join(dir, name+extension), err
}

// Names lists the contexts in order.
func Names() (names []string, err error) {
	dir, err := directory()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), extension); ok && validName().MatchString(name) {
			names = append(names, name)
		}
	}
	return names, err
}

// ForgottenAt returns a hint if a context has the name of a queue manager that does not exist. Otherwise it returns "".
func ForgottenAt(name string) string {
	if names, _ := Names(); !slices.Contains(names, name) { // they are only a hint
		return ""
	}
	return fmt.Sprintf("There is a context %s. To use it with qmgrd or runmqsc, write @%[1]s.", name)
}

func unknown(name string) error {
	name = strings.TrimPrefix(name, "@")
	if names, _ := Names(); len(names) > 0 { // they are only a hint
		return fmt.Errorf("there is no context %s; the contexts are %s", name, strings.Join(names, ", "))
	}
	return fmt.Errorf("there is no context %s; create it with qmgrd context add %[1]s --url https://HOST:PORT", name)
}

// Load reads a context. It refuses a file that others can write, because they could have the password sent elsewhere.
func Load(name string) (*Context, error) {
	file, err := fileOf(name)
	if err != nil {
		return nil, err
	}
	in, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, unknown(name)
	} else if err != nil {
		return nil, err
	}
	defer in.Close()
	if info, err := in.Stat(); err != nil {
		return nil, err
	} else if info.Mode().Perm()&0o022 != 0 {
		return nil, fmt.Errorf("other users can change %s; run chmod 600 %[1]s", file)
	}
	data, err := io.ReadAll(io.LimitReader(in, maxFileSize))
	if err != nil {
		return nil, err
	}
	c, err := parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	c.Name = strings.TrimPrefix(name, "@")
	for _, path := range c.files() {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(filepath.Dir(file), *path)
		}
	}
	return c, nil
}

func parse(data []byte) (*Context, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	in := json.NewDecoder(bytes.NewReader(data))
	in.DisallowUnknownFields()
	var c Context
	err = in.Decode(&c)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("line %d: %w", 1+bytes.Count(data[:syntax.Offset], []byte("\n")), err)
	} else if err == io.EOF {
		return nil, errors.New("the file is empty")
	} else if err != nil {
		return nil, fmt.Errorf("not a context: %w", err)
	}
	if len(bytes.TrimSpace(data[in.InputOffset():])) > 0 {
		return nil, errors.New("there is text after the closing brace")
	}
	return &c, cmp.Or(c.normalize(), paths.ValidName(c.QMgr))
}

// files returns the members that name files.
func (c *Context) files() []*string { return []*string{&c.PasswordFile, &c.CA, &c.Cert, &c.Key} }

// normalize checks the members but QMgr, and puts them in their stored form.
func (c *Context) normalize() (err error) {
	switch {
	case c.User == "" && c.Cert == "":
		return errors.New("a context needs --user or --tls-cert, because the HTTPS port admits nobody without credentials")
	case strings.Contains(c.User, ":"):
		return errors.New("--user must not contain a colon; the password belongs in the file of --password-file")
	case c.PasswordFile != "" && c.User == "":
		return errors.New("--password-file needs --user")
	case c.PasswordFile == "-":
		return errors.New("--password-file -: a context needs the name of a file; without one, a terminal asks for the password")
	case c.Key != "" && c.Cert == "":
		return errors.New("--tls-key needs --tls-cert")
	case c.Fingerprint != "" && c.CA != "":
		return errors.New("--fingerprint and --tls-ca are mutually exclusive")
	}
	stored := c.Vars
	c.Vars = variables.Values{}
	for name, value := range stored {
		if err := c.Vars.Set(name, value); err != nil {
			return fmt.Errorf("vars: %w", err)
		}
	}
	if c.URL, err = parseURL(c.URL); err == nil && c.Fingerprint != "" {
		c.Fingerprint, err = parseFingerprint(c.Fingerprint)
	}
	return err
}

// Prepare checks a new context and its files, and makes their names independent of the working directory.
func (c *Context) Prepare() error {
	c.Name = strings.TrimPrefix(c.Name, "@")
	file, err := fileOf(c.Name)
	if err := cmp.Or(err, c.normalize()); err != nil {
		return err
	}
	if _, err := os.Lstat(file); err == nil {
		return fmt.Errorf("context %s exists; to replace it, first run qmgrd context remove %[1]s", c.Name)
	}
	for _, path := range c.files() {
		if *path == "" {
			continue
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return err
		}
	}
	if _, err = c.Config(); err == nil && c.PasswordFile != "" {
		_, err = c.Password()
	}
	return err
}

// Save stores a context that has passed Prepare.
func (c *Context) Save() error {
	file, err := fileOf(c.Name)
	if err := cmp.Or(err, paths.ValidName(c.QMgr)); err != nil {
		return err
	}
	data, err := json.MarshalIndent(c, "", "  ")
	if len(data) >= maxFileSize {
		return fmt.Errorf("a context holds at most %d KiB; give large variables with --var-file when you use it", maxFileSize>>10)
	}
	if err := cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o700)); err != nil {
		return err
	}
	return vfs.ReplaceBytes(file, 0o600, append(data, '\n'))
}

// Remove deletes a context, but not the files that it names.
func Remove(name string) error {
	file, err := fileOf(name)
	if err != nil {
		return err
	}
	if err = os.Remove(file); errors.Is(err, fs.ErrNotExist) {
		return unknown(name)
	}
	return err
}
