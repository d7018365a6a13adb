// Package variables reads the values that replace +NAME+ in MQSC scripts.
package variables

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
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

func (v Values) assign(assignment string) error {
	name, value, found := strings.Cut(assignment, "=")
	if !found {
		name = ""
	}
	return v.Set(name, value)
}

// parse reads a NAME=VALUE from each line that is not blank or a comment.
func (v Values) parse(text string) error {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := v.assign(line); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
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
		if err := f.FromFiles.readFile(name); err != nil {
			return fmt.Errorf("--var-file %s: %w", name, err)
		}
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
