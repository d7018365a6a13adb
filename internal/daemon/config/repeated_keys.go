package config

import (
	"fmt"
	"maps"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// settingLines has the latest line of each key of one file, by "stanza.key" in lower case. Another file is meant to override it.
type settingLines map[string]textfile.INILine

// warnOfRepeat warns if the file has already given the line's key another value. It quotes neither, since a URL can hold a password.
func (c *Config) warnOfRepeat(file string, line textfile.INILine, seen settingLines) {
	name := strings.ToLower(line.Stanza + "." + line.Key)
	switch {
	case line.Kind == textfile.INIStanza && isListStanza(line.Stanza):
		maps.DeleteFunc(seen, func(_ string, l textfile.INILine) bool { return strings.EqualFold(l.Stanza, line.Stanza) })
	case line.Kind == textfile.INISetting && (IsKey(line.Stanza, line.Key) || strings.EqualFold(line.Stanza, "Variables")):
		if earlier, repeated := seen[name]; repeated && earlier.Value != line.Value {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s:%d: key %s of stanza %s has another value on line %d, and only one applies; "+
				"keep one line, with commas if the key takes a list", file, line.Number, line.Key, line.Stanza, earlier.Number))
		}
		seen[name] = line
	}
}

// isListStanza reports whether each stanza of this name describes another item.
func isListStanza(name string) bool {
	return IsOneOf(name, "APIEXITCOMMON", "APIEXITLOCAL", "JWKS", "NATIVEHAINSTANCE", "NATIVEHARECOVERYGROUP", "SERVICECOMPONENT")
}
