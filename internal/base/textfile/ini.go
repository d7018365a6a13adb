package textfile

import (
	"regexp"
	"strings"
)

// INIComment matches a line that is a comment.
var INIComment = regexp.MustCompile(`^\s*[#;].*`)

// INIKind is what a line of an INI file is.
type INIKind int

// The kinds of lines.
const (
	INIOther   INIKind = iota
	INIStanza          // Name:
	INISetting         // Key=Value
)

// INILine is a line that is neither blank nor a comment.
type INILine struct {
	Number     int // from 1
	Raw        string
	Kind       INIKind
	Stanza     string // that it begins or is in
	Key, Value string // of a setting, without surrounding spaces
}

// ScanINI returns the lines of normalized text in the format of MQ's INI files. A line that begins with # or ; is a comment.
// The files differ in comments after a value: trailing matches those, and is nil if there are none.
func ScanINI(text string, trailing *regexp.Regexp) (lines []INILine) {
	trim := func(s string) string { return strings.TrimFunc(s, IsSpace) }
	stanza := ""
	for i, raw := range strings.Split(text, "\n") {
		content := trim(raw)
		if content == "" || content[0] == '#' || content[0] == ';' {
			continue
		}
		if trailing != nil {
			content = trim(trailing.ReplaceAllString(content, ""))
		}
		line := INILine{Number: i + 1, Raw: raw}
		if key, value, ok := strings.Cut(content, "="); ok {
			line.Kind, line.Key, line.Value = INISetting, trim(key), trim(value)
		} else if name, ok := strings.CutSuffix(content, ":"); ok {
			line.Kind, stanza = INIStanza, trim(name)
		}
		line.Stanza = stanza
		lines = append(lines, line)
	}
	return lines
}
