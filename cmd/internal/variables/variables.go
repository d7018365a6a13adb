// Package variables reads the values that replace +NAME+ in MQSC scripts.
package variables

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

const maxFileSize = 1 << 20

// Values has the names in upper case.
type Values map[string]string

// Set checks a variable, and stores it. Its errors show no value, which may be a password.
func (v Values) Set(name, value string) error {
	if words := attr.Inserts("+" + name + "+"); len(words) != 1 || words[0] != name {
		return errors.New("write NAME=VALUE; a name has letters, digits and underscores, and does not begin with a digit")
	}
	if !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
		return fmt.Errorf("the value of %s must be UTF-8 without control characters", name)
	}
	v[strings.ToUpper(name)] = value
	return nil
}

// assign stores a NAME=VALUE, unless the name already has another value.
func (v Values) assign(assignment string) error {
	name, value, found := strings.Cut(assignment, "=")
	if !found {
		name = ""
	}
	if earlier, repeated := v[strings.ToUpper(name)]; repeated && earlier != value {
		return fmt.Errorf("%s is given twice, with different values", name)
	}
	return v.Set(name, value)
}

var commentLine = regexp.MustCompile(`^\s*#`)

// parse reads a NAME=VALUE from each line that is not blank or a comment.
func (v Values) parse(text string) error {
	if err := textfile.CheckLines(text, commentLine); err != nil {
		return err
	}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := cmp.Or(v.assign(line), checkPlain(line)); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

var quoted = regexp.MustCompile(`^["'‘“„].*["'’”“]$`)

// checkPlain refuses a line that a shell or a .env file would read differently, because its writer may mean either.
func checkPlain(line string) error {
	name, value, _ := strings.Cut(line, "=")
	first, _ := utf8.DecodeRuneInString(value)
	var problem string
	switch {
	case strings.Contains(value, " #"):
		problem = `contains " #"; put a comment on a line of its own`
	case textfile.IsSpace(first):
		problem = "begins with a blank; remove it"
	case quoted.MatchString(value):
		problem = "is in quotes; remove them"
	default:
		return nil
	}
	return fmt.Errorf("the value of %s %s, or give the value with --var if it is meant that way", name, problem)
}

func (v Values) readFile(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(data) > maxFileSize {
		return errors.New("it is larger than 1 MiB")
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return err
	}
	return v.parse(string(data))
}

// Flags are --var and --var-file.
type Flags struct {
	Assignments, Files []string

	Assigned, FromFiles Values // set by Load
}

// Load checks the flags, and reads the files.
func (f *Flags) Load() error {
	f.Assigned, f.FromFiles = Values{}, Values{}
	for _, name := range f.Files {
		ofFile := Values{}
		if err := ofFile.readFile(name); err != nil {
			return fmt.Errorf("--var-file %s: %w", name, err)
		}
		maps.Copy(f.FromFiles, ofFile) // a later file overrides an earlier one
	}
	for _, assignment := range f.Assignments {
		if err := f.Assigned.assign(assignment); err != nil {
			return fmt.Errorf("--var: %w", err)
		}
	}
	return nil
}

// With returns the values for one queue manager. Those of its context override the files, and --var overrides both.
func (f *Flags) With(ofContext Values) Values {
	all := Values{}
	for _, values := range []Values{f.FromFiles, ofContext, f.Assigned} {
		maps.Copy(all, values)
	}
	return all
}

// AssignedNames returns the names that --var has given.
func (f *Flags) AssignedNames() []string { return slices.Collect(maps.Keys(f.Assigned)) }
