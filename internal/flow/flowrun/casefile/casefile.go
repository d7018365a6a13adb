// Package casefile reads and writes the cases of qmgrd flow test. docs/reference/flow-cases.md describes the format.
package casefile

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

const (
	// Extension ends the name of a case.
	Extension = ".txtar"
	// MaxSize limits a case, and each file that it names.
	MaxSize = 128 << 20

	wantSection  = "want"
	base64Suffix = " (base64)"
)

// Case is a saved qmgrd flow run with its transcript.
type Case struct {
	Comment  string   // only for Format
	Args     []string // paths, and options in the form --name=value
	Sections []Section
	Want     string
}

// Section is a file inside a case.
type Section struct {
	Name string
	Data []byte
}

var (
	option       = regexp.MustCompile(`^(--[^\s=]+)(?:=|\s+)(.*)$`)
	paddedMarker = regexp.MustCompile(`(?m)^(-- .+ --)[ \t]+$`)
)

// parseArchive reads a file as any editor may have saved it.
func parseArchive(data []byte) (*txtar.Archive, error) {
	text := textfile.Normalize(data)
	if err := textfile.CheckLines(text, nil); err != nil {
		return nil, err
	}
	return txtar.Parse([]byte(paddedMarker.ReplaceAllString(text, "$1"))), nil
}

// Parse reads a case.
func Parse(data []byte) (*Case, error) {
	archive, err := parseArchive(data)
	if err != nil {
		return nil, err
	}
	c := &Case{}
	for line := range strings.Lines(string(archive.Comment)) {
		if line = strings.TrimFunc(line, textfile.IsSpace); line != "" && line[0] != '#' {
			c.Args = append(c.Args, option.ReplaceAllString(line, "$1=$2"))
		}
	}
	seen := map[string]bool{}
	for _, f := range archive.Files {
		name, encoded := strings.CutSuffix(f.Name, base64Suffix)
		if seen[name] {
			return nil, fmt.Errorf("there are two sections named %.100s", name)
		}
		seen[name] = true
		content := bytes.TrimSuffix(f.Data, []byte("\n"))
		if encoded {
			if content, err = base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(content), nil)); err != nil {
				return nil, fmt.Errorf("section %.100s: %w", name, err)
			}
		}
		if name == wantSection {
			c.Want = trimLines(string(content))
		} else {
			c.Sections = append(c.Sections, Section{name, append([]byte{}, content...)})
		}
	}
	return c, nil
}

// trimLines removes the white space that no transcript has: at the ends of lines, and blank lines at the end.
func trimLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimRight(text, " \t\n")) {
		b.WriteString(strings.TrimRight(line, " \t\n") + "\n")
	}
	return b.String()
}

// Matches reports whether a transcript is the one that the case wants.
func (c *Case) Matches(transcript string) bool { return c.Want == trimLines(transcript) }

// Format returns the file of a case. A section that would not survive as text is written in base64.
func (c *Case) Format() ([]byte, error) {
	archive := &txtar.Archive{Comment: []byte("# " + c.Comment + "\n")}
	for _, arg := range c.Args {
		line := arg
		if name, value, found := strings.Cut(arg, "="); found && strings.HasPrefix(arg, "--") && value != "" && value[0] != '=' {
			line = name + " " + value
		}
		if back, err := Parse([]byte(line)); err != nil || !slices.Equal(back.Args, []string{arg}) {
			return nil, fmt.Errorf("a case cannot hold the argument %q", arg)
		}
		archive.Comment = append(archive.Comment, line+"\n"...)
	}
	for _, s := range c.Sections {
		archive.Files = append(archive.Files, s.file())
	}
	archive.Files = append(archive.Files, txtar.File{Name: wantSection, Data: []byte(c.Want)})
	if data := txtar.Format(archive); len(data) <= MaxSize {
		return data, nil
	}
	return nil, errors.New("the case would be larger than 128 MiB")
}

func (s Section) file() txtar.File {
	plain := txtar.File{Name: s.Name, Data: append(bytes.Clone(s.Data), '\n')}
	back, err := Parse(txtar.Format(&txtar.Archive{Files: []txtar.File{plain}}))
	printable := textfile.EscapeLines(string(s.Data)) == string(s.Data)
	if printable && err == nil && len(back.Sections) == 1 && bytes.Equal(back.Sections[0].Data, s.Data) {
		return plain
	}
	encoded := txtar.File{Name: s.Name + base64Suffix}
	for chunk := range slices.Chunk(s.Data, 57) { // lines of 76 characters
		encoded.Data = append(base64.StdEncoding.AppendEncode(encoded.Data, chunk), '\n')
	}
	return encoded
}

// Update returns a case with another want section. It keeps the rest, the line ends of Windows and the byte-order mark of UTF-8.
func Update(data []byte, want string) ([]byte, error) {
	archive, err := parseArchive(data)
	if err != nil {
		return nil, err
	}
	section := txtar.File{Name: wantSection, Data: []byte(want)}
	isWant := func(f txtar.File) bool { return strings.TrimSuffix(f.Name, base64Suffix) == wantSection }
	if i := slices.IndexFunc(archive.Files, isWant); i >= 0 {
		archive.Files[i] = section
	} else {
		archive.Files = append(archive.Files, section)
	}
	updated := txtar.Format(archive)
	if bytes.Contains(data, []byte("\r\n")) {
		updated = bytes.ReplaceAll(updated, []byte("\n"), []byte("\r\n"))
	}
	if mark := []byte("\uFEFF"); bytes.HasPrefix(data, mark) {
		updated = append(mark, updated...)
	}
	return updated, nil
}
